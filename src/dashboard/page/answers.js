// SPDX-License-Identifier: MIT
// All that the page knows, each with its source and age. A view draws `Answer.present`, and if that is null it draws "unknown".

import {clock, lasting} from './format.js';

const EVERY_MS = 1000, SESSION_MS = 5000, RETRY_MS = 10000;
export const NO_ANSWER = 'pactfs web has not answered.';
const ENDINGS = {
  stopped: ['pactfs web has stopped, or is unreachable', 'The state of the cell is unknown.'],
  foreign: ['pactfs web was stopped', 'It runs again, but its sessions ended when it stopped.'],
  revoked: ['This session was revoked', 'An administrator has ended all sessions.'],
  expired: ['This session has expired', 'A session lasts twelve hours, or until 32 newer ones have begun.'],
  none: ['This page needs a link', 'A link works once, within 10 minutes.'],
};

// An event 'change' follows each answer.
export const news = new EventTarget();
const tell = () => news.dispatchEvent(new Event('change'));

// A browser opens six connections to a server, for all of its tabs. The questions in a lane share one, so that
// some are always free for the state and the session, which have no lane.
function get(path, timeoutMs, lane) {
  const headers = {Authorization: `Bearer ${localStorage.getItem('session')}`};
  const ask = async () => (await fetch(path, {headers, signal: AbortSignal.timeout(timeoutMs)})).json();
  return lane && navigator.locks ? navigator.locks.request(lane, ask) : ask();
}

// The connection to pactfs web. It has its own question, which a slow cell does not delay.
export const session = {
  state: 'asking', // or 'open', or a key of ENDINGS
  commands: {link: 'pactfs web', start: 'pactfs web', doctor: 'pactfs doctor', create: 'pactfs volume create NAME'},

  // Null unless it has ended.
  get ending() {
    if (!ENDINGS[this.state]) return null;
    const [headline, reason] = ENDINGS[this.state], runs = this.state !== 'stopped' && this.state !== 'revoked';
    return {headline, reason, steps: [{text: 'For a new link, on the machine of this dashboard:', command: this.commands[runs ? 'link' : 'start']}]};
  },

  async watch() {
    const secret = localStorage.getItem('session');
    // pactfs web exits once a page has learned of a revocation, so the other tabs learn it from the storage.
    const isRevoked = () => secret && localStorage.getItem('revoked') === secret;
    const answer = await get('session', SESSION_MS).catch(() => ({state: 'stopped'}));
    if (answer.state === 'revoked') localStorage.setItem('revoked', secret);
    this.state = isRevoked() ? 'revoked' : !secret && answer.state !== 'open' ? 'none' : answer.state;
    this.commands = answer.commands ?? this.commands;
    setTimeout(() => this.watch(), EVERY_MS);
    tell();
  },
};

export class Answer {
  last = null; // the newest good one, however old
  error = ''; // why the question after it has failed
  refusal = null; // the answer with that error
  #askedAt = 0; // for `last`: it is at least as new as that
  #heardAt = 0; // when `last` arrived
  #triedAt = 0; // when the last question ended
  #outdated = false;
  #busy = false;

  // `limits`: everyMs, the pause between questions; maxAgeMs; timeoutMs. The first two may be Infinity.
  // Optional: maxSilenceMs, for which an answer counts after its arrival; lane.
  constructor(path, limits) {
    this.path = path;
    this.limits = limits;
  }

  get present() {
    return session.state === 'open' && !this.error && !this.#outdated && !this.overdue ? this.last : null;
  }

  // Is it late, and not only on its way?
  get overdue() {
    const {maxAgeMs, maxSilenceMs = Infinity} = this.limits;
    return !!this.last && (Date.now() - this.#askedAt > maxAgeMs || Date.now() - this.#heardAt > maxSilenceMs);
  }

  // The source and the age of `last`.
  get caption() {
    if (!this.last) return '';
    const age = Date.now() - this.#askedAt, source = this.last.source ?? 'an unidentified node';
    return `as ${source} saw it at ${clock(this.#askedAt, true)}${age >= 5000 ? `, ${lasting(age)} ago` : ''}`;
  }

  // Something has happened that `last`, or an answer on its way, may not show.
  outdate() {
    this.#outdated = true;
    this.hurry();
  }

  hurry() {
    this.#triedAt = 0;
  }

  // Asks if that is due. The pause counts from the answer, so a large cell is never asked twice at once.
  async poll() {
    const pauseMs = this.error ? Math.min(this.limits.everyMs, RETRY_MS) : this.limits.everyMs; // an error ages too
    if (this.#busy || session.state !== 'open' || (this.#triedAt && Date.now() - this.#triedAt < pauseMs)) return;
    const askedAt = this.#triedAt = Date.now();
    this.#busy = true;
    const answer = await get(this.path, this.limits.timeoutMs, this.limits.lane).catch(() => ({error: NO_ANSWER}));
    this.#busy = false;
    this.error = answer.ok ? '' : answer.error;
    this.refusal = answer.ok ? null : answer;
    if (answer.ok) [this.last, this.#askedAt, this.#heardAt] = [answer, askedAt, Date.now()];
    if (this.#triedAt) [this.#triedAt, this.#outdated] = [Date.now(), false];
    tell();
  }
}
