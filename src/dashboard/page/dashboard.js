// SPDX-License-Identifier: MIT
// Asks for the state once a second, and has each part of the page show it.

import {showDoubt, showVerdict} from './alerts.js';
import {Answer, NO_ANSWER, news, session} from './answers.js';
import {UNKNOWN, find, write} from './elements.js';
import {showHistory} from './history.js';
import {beginInventory, showInventory} from './inventory.js';
import {showNodes} from './nodes.js';
import {showVolumes} from './volumes.js';

const TICK_MS = 250;
// In a partition, an answer takes up to 5.5 s.
const SEEN = {everyMs: 750, maxSilenceMs: 6500, maxAgeMs: 13000, timeoutMs: 20000};
const UNSEEN = {...SEEN, everyMs: 15000, maxSilenceMs: Infinity, maxAgeMs: 150000}; // a browser may wake a hidden tab only once a minute

export const state = new Answer('state', SEEN);

// Of an old state only the names and contracts are left, so that no part can draw the rest as present.
function skeleton(old) {
  const replica = ({node, name}) => ({node, name, part: 'unknown'});
  const volume = ({uuid, name, preset, promise, replicas}) => ({uuid, name, preset, promise, replicas: replicas.map(replica), level: UNKNOWN,
    health: 'unknown', state: 'Unknown'});
  return {ok: false, level: UNKNOWN, more: old?.more ?? 0, volumes: (old?.volumes ?? []).map(volume),
    nodes: (old?.nodes ?? []).map(({number, name}) => ({number, name, level: UNKNOWN}))};
}

function doubt() {
  const steps = [{text: 'On the machine of this dashboard:', command: session.commands.doctor}];
  if (session.ending) return session.ending;
  if (state.refusal?.stopped_node) return {
    headline: 'The cell does not answer', reason: `${state.refusal.stopped_node}, the node on this machine, is not running, and no other node answers.`,
    steps: [{text: 'On the machine of this dashboard, to start it:', command: session.commands.up}, ...steps]};
  if (state.error && state.error !== NO_ANSWER) return {headline: 'The cell does not answer', reason: state.error, steps};
  if (state.error || state.overdue) return {headline: 'This page is not up to date', reason: 'It is waiting for an answer.', steps};
  return {headline: 'Asking the cell …', reason: ''};
}

function show() {
  state.limits = document.hidden ? UNSEEN : SEEN;
  state.poll();
  const present = state.present, shown = present ?? skeleton(state.last);
  document.body.classList.toggle('stale', !present);
  write(find('seen'), present || !state.last ? state.caption : `last known ${state.caption}`);
  if (present) showVerdict(present); else showDoubt(doubt());
  showVolumes(shown);
  showInventory(shown, state.caption);
  showNodes(shown);
  showHistory(shown);
}

beginInventory();
news.addEventListener('change', show);
find('wanted').addEventListener('input', show);
document.addEventListener('visibilitychange', show);
setInterval(() => state.poll(), TICK_MS);
setInterval(show, 4 * TICK_MS); // answers age without news
session.watch();
