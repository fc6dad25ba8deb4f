// SPDX-License-Identifier: MIT
// A card for each node.

import {UNKNOWN, find, judge, keep, make, sign, write} from './elements.js';
import {DASH, bytes, clock, count, counted, lasting, short} from './format.js';

function makeNode() {
  return make('li', {class: 'node'}, sign(), make('div', {}, make('h3'), make('p', {class: 'state'}), make('p', {class: 'disk quiet'}),
    make('div', {class: 'bar', 'aria-hidden': 'true'}, make('i')), make('p', {class: 'facts quiet'})));
}

function stateWords(node) {
  if (node.level === UNKNOWN) return node.unreached ? 'unknown: it is unreachable' : 'unknown';
  if (node.isolated) return 'is partitioned, as requested';
  if (!node.answers) return `does not answer${node.gone_ms ? `, known since ${clock(node.gone_ms)}` : ''}`;
  return node.leaving ? 'is leaving the cell' : 'up_seconds' in node ? `up for ${lasting(node.up_seconds * 1000)}` : 'runs';
}

function factsOf(node) {
  const facts = 'replicas' in node ? [counted(node.replicas, 'replica')] : [], load = node.load;
  const total = key => node.workers.reduce((sum, worker) => sum + worker[key], 0);
  if (node.registry) facts.push('registry member');
  if (node.workers?.length) facts.push(`${total('running')} of ${total('slots')} job slots in use`);
  if (load) facts.push(`${count(load.calls)} operations/s`);
  if (load?.took_us) facts.push(`${short(load.took_us)} each${load.waits_for ? `, waiting for ${load.waits_for}` : ''}`);
  return facts;
}

// Only the node's own answer tells the state of its disks: the registry's numbers may be old.
function showNode(element, node) {
  const disks = (node.disks ?? []).filter(disk => disk.total);
  const size = disks.reduce((sum, disk) => sum + disk.total, 0), free = disks.reduce((sum, disk) => sum + disk.available, 0);
  judge(element, node.level);
  write(element.querySelector('h3'), node.name);
  write(element.querySelector('.state'), stateWords(node));
  write(element.querySelector('.disk'), size ? `${bytes(free)} of ${bytes(size)} free${disks.length > 1 ? ` on ${disks.length} disks` : ''}`
    : `free space: ${DASH}`);
  element.querySelector('.bar').hidden = !size;
  element.querySelector('.bar i').style.width = `${size ? Math.round(100 - 100 * free / size) : 0}%`;
  write(element.querySelector('.facts'), factsOf(node).join(' · '));
}

export function showNodes(state) {
  keep(find('nodes'), state.nodes, node => node.number, makeNode, showNode);
}
