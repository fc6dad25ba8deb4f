// SPDX-License-Identifier: MIT
// The volumes that need attention most, each with its details.

import {Answer, news, session} from './answers.js';
import {UNKNOWN, find, judge, keep, keepTexts, make, sign, write} from './elements.js';
import {DASH, byName, bytes, count, counted, lasting} from './format.js';
import {Usage} from './usage.js';

const FEW = 6, MANY = 12;
const URGENCY = [0, 1, 3, 2]; // of each level

// Why a node cannot play the role that the volume's last view gives it; or ''.
const absenceOf = node => !node ? '' : node.isolated ? 'partitioned' : node.answers ? '' : 'does not answer';

function replicaWords(replica, absence) {
  if (replica.part === 'unknown') return DASH;
  if (replica.part !== 'away' && absence) return `${replica.part === 'primary' ? 'was primary, ' : ''}${absence}`;
  const left = replica.repair ? replica.repair.left_ms : -1;
  if (replica.part === 'joining') return `catching up${left >= 0 ? `, ${lasting(left)} left` : ''}`;
  if (replica.part === 'away') return replica.away_ms >= 1000 ? `away for ${lasting(replica.away_ms)}` : 'away';
  if (replica.part === 'backup') return replica.lag_ms >= 1000 ? `lags by ${lasting(replica.lag_ms)}` : 'backup';
  return replica.part;
}

// Changes when the volume's health, its primary or one of its replicas does.
export const standing = volume => [volume.uuid, volume.name, volume.health, ...volume.replicas.map(replica => `${replica.node} ${replica.part}`)].join();

// A node that may be partitioned cannot tell whose fault a missing answer is.
function withoutBlame(usage, state) {
  const {source, unasked} = usage, node = state.nodes.find(one => one.name === source);
  const mayBePartitioned = node && (node.isolated || source !== state.source || state.level === UNKNOWN);
  return mayBePartitioned && unasked.length ? {...usage, unasked: [`${source}, which was asked, may be partitioned`]} : usage;
}

// What "more" shows.
class Details {
  #usageView = new Usage();
  #usageCaption = make('span');
  #promiseCaption = make('p', {class: 'quiet'});
  #promiseView = make('div', {class: 'promise'});
  #standing = '';

  constructor(uuid, element) {
    const refresh = make('button', {type: 'button'}, 'Refresh');
    // The lists make the nodes ask all clients, so they are not polled.
    this.usage = new Answer(`usage/${uuid}`, {everyMs: Infinity, maxAgeMs: Infinity, timeoutMs: 45000, lane: 'usage'});
    this.promise = new Answer(`volume/${uuid}`, {everyMs: 10000, maxAgeMs: 30000, timeoutMs: 15000, lane: 'brief'});
    element.append(make('p', {class: 'quiet'}, this.#usageCaption, ' ', refresh), this.#usageView.element, this.#promiseCaption, this.#promiseView);
    refresh.addEventListener('click', () => this.#renew());
    element.addEventListener('toggle', () => this.#renew());
  }

  #renew() {
    this.#standing = '';
    news.dispatchEvent(new Event('change'));
  }

  show(volume, state) {
    const answers = [this.usage, this.promise], isKnown = state.ok, now = `${state.source} ${standing(volume)}`;
    if (this.#standing !== now) answers.forEach(answer => answer.outdate());
    this.#standing = now;
    if (isKnown) answers.forEach(answer => answer.poll());
    const [usage, promise] = answers.map(answer => isKnown ? answer.present : null);
    const [usageError, promiseError] = answers.map(answer => isKnown ? answer.error : 'the page is not up to date.');
    write(this.#usageCaption, usage ? `Clients and locks ${this.usage.caption}` : usageError ? '' : 'Asking for clients and locks …');
    this.#usageView.show(usage && withoutBlame(usage, state), usageError);
    write(this.#promiseCaption, promise ? `Guarantees ${this.promise.caption}` : promiseError ? `The guarantees are unknown: ${promiseError}` : '');
    const summary = promise?.summary ? [{heading: 'Summary', sentences: promise.summary.map(line => `${line.label}: ${line.text}`)}] : [];
    keep(this.#promiseView, [...summary, ...promise?.topics ?? []], topic => topic.heading, topic => make('section', {}, make('h3', {}, topic.heading), make('div')),
      (section, topic) => keepTexts(section.lastElementChild, topic.sentences, () => make('p')));
  }
}

const detailsOf = new WeakMap();

function makeVolume(volume) {
  const details = make('details', {}, make('summary', {}, sign(), make('span', {class: 'name'}), make('span', {class: 'state'}),
    make('span', {class: 'copies'})), make('p', {class: 'facts'}));
  detailsOf.set(details, new Details(volume.uuid, details));
  return make('article', {class: 'volume'}, details, make('p', {class: 'brief'}));
}

function factsOf(volume) {
  const used = 'used_bytes' in volume && bytes(volume.used_bytes);
  const facts = [`Contract: ${volume.preset || 'of a newer version'}`,
    !used ? `used: ${DASH}` : volume.size_bytes ? `${used} of ${bytes(volume.size_bytes)} used` : `${used} of files`,
    'mounts' in volume ? counted(volume.mounts, 'mount') : `mounts: ${DASH}`];
  if (volume.tolerance && volume.writes) {
    const {failures} = volume.tolerance;
    facts.push(failures ? `survives ${counted(failures, 'more node failure')}` : 'survives no further failure');
  }
  if ('last_backup' in volume) facts.push(volume.last_backup ? `backed up ${lasting(1000 * volume.last_backup_age_s)} ago` : 'no backup recorded');
  return facts;
}

function showVolume(element, volume, state) {
  const details = element.firstElementChild;
  judge(element, volume.level);
  write(element.querySelector('.name'), volume.name);
  write(element.querySelector('.state'), volume.state);
  keep(element.querySelector('.copies'), volume.replicas, replica => replica.node, () => make('span', {}, make('b'), ' ', make('span')), (item, replica) => {
    const absence = absenceOf(state.nodes.find(node => node.number === replica.node));
    item.dataset.part = absence && replica.part !== 'unknown' ? 'away' : replica.part;
    write(item.firstElementChild, replica.name || `node ${replica.node}`);
    write(item.lastElementChild, replicaWords(replica, absence));
  });
  write(element.querySelector('.facts'), factsOf(volume).join(' · '));
  write(element.querySelector('.brief'), state.volumes.length <= FEW ? (volume.promise || []).join(' ') : '');
  if (details.open) detailsOf.get(details).show(volume, state);
}

// The default contract needs two nodes to write.
const createCommand = nodes => `${session.commands.create}${nodes.length === 1 ? ' replicas=1' : ''}`;

export function showVolumes(state) {
  const {volumes, more, more_well} = state;
  find('search').hidden = volumes.length <= MANY;
  if (find('search').hidden) find('wanted').value = '';
  const wanted = find('wanted').value.trim().toLowerCase(), rows = volumes.filter(volume => volume.name.toLowerCase().includes(wanted));
  rows.sort((a, b) => URGENCY[b.level] - URGENCY[a.level] || byName(a.name, b.name));
  const left = Math.max(0, rows.length - MANY) + (wanted ? 0 : more), well = (more_well || !more) && rows.slice(MANY).every(volume => !volume.level);
  keep(find('volumes'), rows.slice(0, MANY), volume => volume.uuid, makeVolume, (element, volume) => showVolume(element, volume, state));
  write(find('more'), !volumes.length ? (state.ok ? `There are no volumes yet. To create one: ${createCommand(state.nodes)}` : '')
    : !rows.length ? `No volume${more ? ' here' : ''} has that name.${more ? ' The inventory below has all volumes.' : ''}`
    : left ? `${count(left)} more ${left === 1 ? 'is' : 'are'} in the inventory below${well ? ', and healthy' : ''}.` : '');
}
