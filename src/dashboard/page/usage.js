// SPDX-License-Identifier: MIT
// A volume's clients and locks.

import {keep, keepSteps, keepTexts, make, write} from './elements.js';
import {DASH, count, lasting, visible} from './format.js';

const ROWS = 25, LONG = 40;

function clientCells(client) {
  return [client.machine, client.version, client.mounted === false ? '(a program)' : client.mount_point,
    'idle_ms' in client ? lasting(client.idle_ms) : null, client.state === 'active' ? 'active' : `${client.state}, heard ${lasting(client.heard_ms)} ago`];
}

function blocks(held, waiter) {
  const endsBefore = (one, other) => 'end' in one && one.end < other.start;
  return !held.waiting && held.inode === waiter.inode && (held.kind === 'delegation'
    || (held.kind === waiter.kind && (held.exclusive || waiter.exclusive) && !endsBefore(held, waiter) && !endsBefore(waiter, held)));
}

function lockCells(lock, holder) {
  const range = 'end' in lock ? `${lock.start}–${lock.end}` : lock.start ? `${lock.start}–end` : 'start' in lock ? 'all' : null;
  const waits = `waiting${holder?.machine ? ` for ${holder.machine}${holder.pid ? `, process ${holder.pid}` : ''}` : ''}`;
  return [lock.path ?? `(${lock.removed ? 'removed, ' : ''}inode ${lock.inode})`, lock.waiting ? waits : 'held', lock.machine, lock.pid,
    lock.kind, 'exclusive' in lock ? (lock.exclusive ? 'exclusive' : 'shared') : null, range];
}

// Waiters, then the locks that they wait for, then the others. A node of release 0.6 sorts by path alone.
function lockRows(locks) {
  const holders = new Map(locks.filter(lock => lock.waiting).map(waiter => [waiter, locks.find(held => blocks(held, waiter))]));
  return [...new Set([...holders.keys(), ...holders.values(), ...locks])].filter(Boolean).map(lock => lockCells(lock, holders.get(lock)));
}

// A long name takes several lines, so it is written out only where it differs from the row above.
function abridged(cells, above) {
  const [name, ...rest] = cells;
  return name?.length > LONG && name === above?.[0] ? [`…${name.slice(-LONG / 2)}`, ...rest] : cells;
}

// A table that has a filter, and shows its first rows, when there are many.
class List {
  #rows = [];
  #limit = ROWS;
  #empty = '';
  #omitted = 0;

  constructor(title, heads) {
    this.heads = heads;
    this.filter = make('input', {type: 'search', autocomplete: 'off', spellcheck: 'false'});
    this.table = make('table', {'aria-label': title}, make('thead', {}, make('tr', {}, ...heads.map(head => make('th', {}, head)))), make('tbody'));
    this.rest = make('span');
    this.more = make('button', {type: 'button'}, 'Show more');
    this.element = make('section', {class: title.toLowerCase()}, make('h3', {}, title), make('label', {}, 'Filter ', this.filter), this.table,
      make('p', {}, this.rest, ' ', this.more));
    this.filter.addEventListener('input', () => this.#show(ROWS));
    this.more.addEventListener('click', () => this.#show(4 * this.#limit));
  }

  take(rows, omitted, empty) {
    [this.#rows, this.#omitted, this.#empty] = [rows, omitted, empty];
    this.filter.parentElement.hidden = rows.length <= ROWS && !this.filter.value;
    this.#show(this.#limit);
  }

  #show(limit) {
    const sought = this.filter.value.toLowerCase().split(/\s+/);
    const found = this.#rows.filter(row => sought.every(word => row.join(' ').toLowerCase().includes(word)));
    this.#limit = limit;
    this.table.hidden = !found.length;
    this.more.hidden = found.length <= limit;
    keep(this.table.tBodies[0], found.slice(0, limit).map((cells, i) => ({cells: abridged(cells, found[i - 1]), i})), row => row.i,
      () => make('tr', {}, ...this.heads.map(head => make('td', {'data-title': head}))),
      (line, row) => row.cells.forEach((cell, i) => write(line.children[i], visible(String(cell ?? DASH)))));
    const shown = !this.#rows.length ? this.#empty : !found.length ? 'None matches.' : found.length > limit ? `${limit} of ${count(found.length)}.` : '';
    write(this.rest, `${shown}${this.#omitted ? ` The nodes have left out at least ${count(this.#omitted)} more.` : ''}`);
  }
}

function notesOf(usage) {
  return [...usage.unasked.map(why => `Clients and locks may be missing: ${why}.`),
    ...usage.stateless ? ['The servers are stateless, so a client without locks is listed only while it is connected.'] : [],
    ...usage.clients.filter(client => client.unlisted_locks).map(client => `${client.machine ?? client.session} may hold further locks.`)];
}

export class Usage {
  #clients = new List('Clients', ['Machine', 'Version', 'Mount point', 'Idle', 'State']);
  #locks = new List('Locks', ['Path', 'State', 'Machine', 'Process', 'Kind', 'Mode', 'Bytes']);
  #notes = make('div');
  #steps = make('ul', {class: 'steps'});
  #shown = null;
  element = make('div', {class: 'usage'}, this.#notes, this.#steps, this.#clients.element, this.#locks.element);

  // Without `usage`, `error` may say why. A command at its end becomes a step.
  show(usage, error) {
    const [, why, command] = /^(.*?)(?:: (pactfs .*))?$/s.exec(error);
    keepTexts(this.#notes, usage ? notesOf(usage) : why && !command ? [`Clients and locks are unknown: ${why}`] : [], () => make('p'));
    keepSteps(this.#steps, command ? [{text: `Clients and locks are unknown: ${why}:`, command}] : []);
    this.#clients.element.hidden = this.#locks.element.hidden = !usage;
    if (!usage || usage.locks === this.#shown) return;
    const empty = usage.unasked.length ? 'Unknown.' : 'None.';
    this.#clients.take(usage.clients.map(clientCells), usage.omitted_clients, empty);
    this.#locks.take(lockRows(usage.locks), usage.omitted_locks, empty);
    this.#shown = usage.locks;
  }
}
