// SPDX-License-Identifier: MIT
// All volumes, of which one page is in the document.

import {Answer} from './answers.js';
import {UNKNOWN, find, keep, make, write} from './elements.js';
import {DASH, byName, bytes, count, counted} from './format.js';
import {standing} from './volumes.js';

const PAGE_ROWS = 25;
export const inventory = new Answer('inventory', {everyMs: 10000, maxAgeMs: 150000, timeoutMs: 120000, lane: 'inventory'});
let all = [], firstRow = 0, standings = '', madeOf = [];

const HEALTHS = ['unavailable', 'unknown', 'degraded', 'healthy', 'deleted'];
const known = (value, print) => value === undefined ? '' : print(value);
const share = row => row.limit && 'bytes' in row ? row.bytes / row.limit : undefined;

function useWords(row) {
  if (!row.limit) return known(row.bytes, bytes);
  return 'bytes' in row ? `${bytes(row.bytes)} of ${bytes(row.limit)}` : `limit ${bytes(row.limit)}`;
}

const COLUMNS = [
  {title: 'Volume', kind: 'name', print: row => row.name},
  {title: 'Claim', kind: 'claim', print: row => row.claim || ''},
  {title: 'State', kind: 'health', print: row => row.health},
  {title: 'Used', kind: 'use number', print: useWords},
  {title: 'Clients', kind: 'number', print: row => known(row.clients, count)},
  {title: 'Snapshots', kind: 'number', print: row => known(row.snapshots, count)},
  {title: 'Tolerated failures', kind: 'number', print: row => known(row.failures, count)},
];
// `sign` -1: the largest first. Rows without the value come last.
const ORDERS = [
  {name: 'state', sign: 1, value: row => HEALTHS.indexOf(row.health)},
  {name: 'name', sign: 1, value: row => row.name},
  {name: 'claim', sign: 1, value: row => row.claim},
  {name: 'bytes used', sign: -1, value: row => row.bytes},
  {name: 'share of the limit', sign: -1, value: share},
  {name: 'clients', sign: -1, value: row => row.clients},
  {name: 'snapshots', sign: -1, value: row => row.snapshots},
  {name: 'tolerated failures', sign: 1, value: row => row.failures},
];

function sort() {
  const {sign, value} = ORDERS[find('order').selectedIndex];
  const compare = (x, y) => x === undefined || y === undefined ? (x === undefined) - (y === undefined)
    : sign * (typeof x === 'string' ? byName(x, y) : x - y);
  all.sort((a, b) => compare(value(a), value(b)) || byName(a.name, b.name));
}

// The state is newer, so the health is that of `volume`, which is its row there, if any.
function updated(row, volume, isKnown) {
  const {uuid, name, claim, preset, limit, labels} = row;
  if (!isKnown) return {uuid, name, claim, preset, limit, labels, health: row.health === 'deleted' ? 'deleted' : 'unknown'};
  return volume ? {...row, health: volume.health, failures: volume.tolerance?.failures} : row;
}

function take(state) {
  const volumes = new Map(state.volumes.map(volume => [volume.uuid, volume]));
  const isKnown = !!inventory.present && state.level !== UNKNOWN;
  const labels = row => Object.entries(row.labels || {}).map(([key, value]) => `${key}=${value}`);
  const parts = [inventory.last, isKnown, standings];
  if (parts.every((part, i) => part === madeOf[i])) return; // sorting thousands of rows takes time
  madeOf = parts;
  all = (inventory.last?.volumes ?? []).map(row => updated(row, volumes.get(row.uuid), isKnown))
    .map(row => ({...row, words: [row.name, row.uuid, row.claim, row.health, row.preset, ...labels(row)].join(' ').toLowerCase()}));
  sort();
}

function makeRow() {
  return make('tr', {}, ...COLUMNS.map((column, i) => i ? make('td', {class: column.kind, 'data-title': column.title})
    : make('th', {class: column.kind, scope: 'row'})));
}

function showRow(element, row) {
  element.dataset.health = row.health;
  element.dataset.full = share(row) >= 0.9;
  COLUMNS.forEach((column, i) => {
    const text = column.print(row);
    write(element.children[i], text || DASH);
    element.children[i].classList.toggle('none', !text);
  });
}

function showPage() {
  const doubt = inventory.error ? ` It is not up to date: ${inventory.error}` : '';
  find('inventory').hidden = !inventory.last;
  if (!inventory.last) return write(find('found'), inventory.error ? `The inventory is unknown: ${inventory.error}` : DASH);
  const sought = find('sought').value.toLowerCase().split(/\s+/), rows = all.filter(row => sought.every(word => row.words.includes(word)));
  firstRow = Math.max(0, Math.min(firstRow, Math.floor((rows.length - 1) / PAGE_ROWS) * PAGE_ROWS));
  const page = rows.slice(firstRow, firstRow + PAGE_ROWS), paged = rows.length > PAGE_ROWS;
  keep(find('rows'), page, row => row.uuid, makeRow, showRow);
  find('inventory').hidden = !rows.length;
  find('pages').hidden = !paged;
  find('previous').disabled = !firstRow;
  find('next').disabled = firstRow + PAGE_ROWS >= rows.length;
  const found = `${rows.length === all.length ? '' : `${count(rows.length)} of `}${counted(all.length, 'volume')}`;
  write(find('found'), `${found}${paged ? `; showing ${count(firstRow + 1)} to ${count(firstRow + page.length)}` : ''}.${doubt}`);
}

// The rows mix two answers, which may come from different nodes.
function captionOf(state, stateCaption) {
  if (!inventory.last) return '';
  if (!inventory.present || state.level === UNKNOWN) return `Names ${inventory.caption}; the rest is unknown`;
  const which = state.more ? ` of ${counted(state.volumes.length, 'volume')}` : '';
  return `State and tolerated failures${which} ${stateCaption}; the rest ${inventory.caption}`;
}

export function showInventory(state, stateCaption) {
  const now = state.source + state.volumes.map(volume => standing(volume) + volume.tolerance?.failures).sort().join();
  if (now !== standings && !state.more) inventory.hurry();
  standings = now;
  if (!document.hidden || !inventory.last) inventory.poll();
  take(state);
  showPage();
  write(find('inventory-seen'), captionOf(state, stateCaption));
}

function turnTo(row) {
  firstRow = row;
  showPage();
}

export function beginInventory() {
  const turn = by => {
    turnTo(firstRow + by);
    find('inventory').scrollIntoView();
  };
  find('columns').append(...COLUMNS.map(column => make('th', {class: column.kind, scope: 'col'}, column.title)));
  find('order').append(...ORDERS.map(order => make('option', {}, order.name)));
  find('order').addEventListener('change', () => {
    sort();
    turnTo(0);
  });
  find('sought').addEventListener('input', () => turnTo(0));
  find('previous').addEventListener('click', () => turn(-PAGE_ROWS));
  find('next').addEventListener('click', () => turn(PAGE_ROWS));
}
