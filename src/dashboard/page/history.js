// SPDX-License-Identifier: MIT
// The last hour: graphs and events.

import {Answer} from './answers.js';
import {UNKNOWN, draw, find, keep, keepTexts, make, write} from './elements.js';
import {DASH, bytes, clock, count, short} from './format.js';

const PICTURES = [
  {row: 'calls', name: 'Operations', rate: true, print: n => `${count(n)}/s`},
  {row: 'took_us', name: 'Latency, at most', print: short},
  {row: 'bytes', name: 'Throughput', rate: true, print: n => `${bytes(n)}/s`},
  {row: 'behind', name: 'Replication lag', print: bytes, least: 1 << 20}, // there is always something on its way
];
const HAPPENED = {
  'lost': event => `${event.node} stopped answering`,
  'back': event => `${event.node} answers again`,
  'partitioned': event => event.others ? `${event.node} lost contact with most nodes: ${event.others}` : `${event.node} was partitioned, as requested`,
  'reconnected': event => `${event.node} reaches most nodes again`,
  'primary': event => `${event.node} took over ${event.volume} from ${event.was}`,
  'deleted': event => `The volume ${event.volume} was deleted`,
  'restored': event => `The volume ${event.volume} was restored`,
  'registry-lost': event => `${event.node ?? 'A node'} could not reach the registry`,
  'registry-back': event => `${event.node ?? 'A node'} reaches the registry again`,
};
const MARKED = ['lost', 'partitioned', 'primary']; // in the graphs

export const history = new Answer('history', {everyMs: 10000, maxAgeMs: 30000, timeoutMs: 15000, lane: 'brief'});
let newest = '', drawn = [];

function makePicture(about) {
  return make('figure', {}, make('figcaption', {}, make('span', {}, about.name), make('strong')), draw('svg', {viewBox: '0 0 360 100',
    preserveAspectRatio: 'none', role: 'img'}, draw('g', {class: 'marks'}), draw('path', {class: 'area'}), draw('path', {class: 'line'})),
    make('p', {class: 'quiet'}, make('span'), make('span'), make('span')));
}

// The values as lines, with gaps where nothing is known; `base`: closed down to the axis.
function path(points, base) {
  let text = '', from = null, last = null;
  for (const [x, y] of points) {
    if (y === null || last === null) {
      if (base && from !== null) text += `L${last} 100L${from} 100Z`;
      from = null;
    }
    if (y !== null) text += from === null ? `M${x} ${y.toFixed(1)}h.01` : `L${x} ${y.toFixed(1)}`; // one alone is a dot
    if (y !== null && from === null) from = x;
    last = y === null ? null : x;
  }
  return text + (base && from !== null ? `L${last} 100L${from} 100Z` : '');
}

function showPicture(element, about, hour, isPresent) {
  const seconds = hour.slot_s, values = hour.rows[about.row].map(n => n === null ? null : about.rate ? n / seconds : n);
  const span = Math.min(360, Math.max(30, values.length)), start = hour.first + values.length - span;
  const most = Math.max(...values, 0), at = values.indexOf(most);
  const points = values.map((n, i) => [(hour.first + i - start) * 360 / (span - 1), n === null ? null : 98 - 92 * n / Math.max(most, about.least || 1)]);
  const svg = element.querySelector('svg'), print = about.print;
  const last = values.slice(-2).filter(n => n !== null).pop(); // a node may be a little late
  const now = last === undefined || !isPresent ? DASH : print(last);
  write(element.querySelector('strong'), now);
  const [from, peak, to] = element.querySelectorAll('p span');
  write(from, clock(start * seconds * 1000));
  write(to, isPresent ? 'now' : clock(hour.at_ms));
  write(peak, most ? `peak ${print(most)} at ${clock((hour.first + at) * seconds * 1000)}` : '');
  svg.setAttribute('aria-label', `${about.name}, in the last hour: now ${now}, at most ${print(most)}`);
  svg.querySelector('.area').setAttribute('d', path(points, true));
  svg.querySelector('.line').setAttribute('d', path(points, false));
  svg.querySelector('.marks').replaceChildren(...hour.events.filter(event => MARKED.includes(event.what))
    .map(event => (event.at_ms / 1000 / seconds - start) * 360 / (span - 1)).filter(x => x >= 0).map(x => draw('path', {d: `M${x.toFixed(1)} 0V100`})));
}

function showEvents(hour) {
  const words = event => `${clock(event.at_ms, true)}  ${HAPPENED[event.what]?.(event) ?? event.what}`;
  keepTexts(find('events'), hour.events.map(words), () => make('li'));
  const record = `${hour.events_by ?? hour.source ?? 'A node'} has recorded ${hour.events.length ? 'these' : 'no'} events`;
  const span = `${hour.events_since_ms ? `from ${clock(hour.events_since_ms, true)}` : 'in the hour before'} ${hour.events_since_ms ? 'to ' : ''}${clock(hour.at_ms, true)}`;
  write(find('record'), `${record} ${span}. ${hour.events_since_ms ? 'Earlier ones' : 'Those before its last start'} are unknown.`);
}

export function showHistory(state) {
  const now = `${state.source} ${state.events?.[0]?.at_ms}`;
  if (now !== newest) history.hurry();
  newest = now;
  if (!document.hidden || !history.last) history.poll();
  write(find('hour-seen'), history.caption);
  const hour = history.last, isPresent = !!history.present && state.level !== UNKNOWN;
  if (!hour || (hour === drawn[0] && isPresent === drawn[1])) return;
  drawn = [hour, isPresent];
  const shown = PICTURES.filter(about => about.row !== 'took_us' || (hour.rows.took_us || []).some(n => n !== null));
  keep(find('hour'), shown, about => about.row, makePicture, (element, about) => showPicture(element, about, hour, isPresent));
  showEvents(hour);
}
