// SPDX-License-Identifier: MIT
// Asks /state once a second and shows what has changed. Whatever comes from the cell is put into the page as text, never as HTML.
'use strict';

const EVERY_MS = 1000, UNSEEN_MS = 15000, HOUR_MS = 10000, INVENTORY_MS = 10000;
const FEW = 6, MANY = 12, PAGE_ROWS = 25, SVG = 'http://www.w3.org/2000/svg';
const SIGNS = ['healthy', 'degraded', 'programs wait'];
const PICTURES = [
  {row: 'calls', name: 'Operations', rate: true, print: n => `${count(n)}/s`},
  {row: 'took_us', name: 'Latency, at most', print: short},
  {row: 'bytes', name: 'Throughput', rate: true, print: n => `${bytes(n)}/s`},
  {row: 'behind', name: 'Replication lag', print: bytes, least: 1 << 20}, // there is always something on its way
];
const HAPPENED = {
  'lost': event => `${event.node} was lost`,
  'back': event => `${event.node} is back`,
  'primary': event => `${event.node} took over ${event.volume} from ${event.was}`,
  'registry-lost': () => 'The registry was unreachable',
  'registry-back': () => 'The registry is back',
};

const byName = new Intl.Collator('en', {numeric: true}).compare;

let state = null, hour = null, hourAt = 0, heardAt = Date.now(), timer = 0;
let inventory = null, inventoryAt = 0, inventoryDoubt = '', firstRow = 0;

// --- numbers and times ---

function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  for (; n >= 1000 && unit < units.length - 1; unit++) n /= 1024;
  return `${n < 10 && unit ? n.toFixed(1) : Math.round(n)} ${units[unit]}`;
}

function count(n) {
  return n > 0 && n < 10 ? String(Number(n.toFixed(1))) : Math.round(n).toLocaleString('en');
}

function short(us) {
  return us < 1000 ? `${Math.round(us)} µs` : us < 1e6 ? `${count(us / 1000)} ms` : `${count(us / 1e6)} s`;
}

function lasting(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  return s < 100 ? `${s} s` : s < 6000 ? `${Math.round(s / 60)} min` : s < 172800 ? `${Math.round(s / 3600)} h` : `${Math.round(s / 86400)} days`;
}

function clock(ms, seconds) {
  const at = new Date(ms), today = at.toDateString() === new Date().toDateString();
  const time = at.toLocaleTimeString('en-GB', {hour: '2-digit', minute: '2-digit', second: seconds ? '2-digit' : undefined});
  return today ? time : `${at.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})}, ${time}`;
}

// --- elements ---

const find = id => document.getElementById(id);

function make(name, about, ...inside) {
  const element = document.createElement(name);
  for (const key in about) element.setAttribute(key, about[key]);
  element.append(...inside);
  return element;
}

function draw(name, about, ...inside) {
  const element = document.createElementNS(SVG, name);
  for (const key in about) element.setAttribute(key, about[key]);
  element.append(...inside);
  return element;
}

function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function sign() {
  return draw('svg', {class: 'sign', role: 'img'}, draw('use', {}));
}

function judge(element, level) {
  if (element.dataset.level === String(level)) return;
  element.dataset.level = level;
  const svg = element.querySelector('.sign');
  svg.firstElementChild.setAttribute('href', `#level-${level}`);
  if (svg.getAttribute('role')) svg.setAttribute('aria-label', SIGNS[level]);
}

// One child for each row, in their order. What stays is left in its place, so that nobody loses the focus or a selection.
function keep(list, rows, key, create, update) {
  const wanted = new Map(rows.map(row => [String(key(row)), row])), there = new Map();
  for (const child of [...list.children])
    if (wanted.has(child.dataset.key)) there.set(child.dataset.key, child); else child.remove();
  let next = list.firstElementChild;
  for (const [name, row] of wanted) {
    const child = there.get(name) || create(row);
    child.dataset.key = name;
    if (child === next) next = next.nextElementSibling; else list.insertBefore(child, next);
    update(child, row);
  }
}

function keepTexts(list, texts, create) {
  keep(list, texts.map((text, i) => ({text, i})), row => row.i, create, (child, row) => write(child, row.text));
}

// --- what to know ---

function makeStep() {
  const code = make('code'), button = make('button', {type: 'button'}, 'Copy');
  button.addEventListener('click', async () => {
    try {
      await navigator.clipboard.writeText(code.textContent);
      button.textContent = 'Copied';
    } catch {
      getSelection().selectAllChildren(code);
      button.textContent = 'Selected';
    }
    setTimeout(() => { button.textContent = 'Copy'; }, 2000);
  });
  return make('li', {}, make('span'), make('div', {class: 'command'}, code, button));
}

function makeMatter() {
  return make('li', {class: 'matter'}, sign(), make('div', {}, make('h3'), make('p', {class: 'since quiet'}), make('div', {class: 'now'}),
    make('ul', {class: 'steps'})));
}

function showMatter(element, matter) {
  judge(element, matter.level);
  element.classList.toggle('consequence', matter.consequence);
  write(element.querySelector('h3'), matter.title);
  const since = element.querySelector('.since');
  since.hidden = !matter.since_ms;
  if (matter.since_ms) write(since, `since ${clock(matter.since_ms)}, for ${lasting(state.at_ms - matter.since_ms)}`);
  keepTexts(element.querySelector('.now'), matter.now.map(one => one.at_ms ? `${one.text} ${clock(one.at_ms)}.` : one.text), () => make('p'));
  keep(element.querySelector('.steps'), matter.steps, step => step.text + step.command, makeStep, (item, step) => {
    write(item.firstElementChild, step.text);
    write(item.querySelector('code'), step.command);
  });
}

function showVerdict() {
  const {matters, nodes, volumes, more} = state, titles = matters.filter(matter => matter.level).map(matter => matter.title), all = volumes.length + more;
  judge(find('verdict'), state.level);
  write(find('headline'), state.headline);
  write(find('reason'), titles.length ? titles.slice(0, 2).join('. ') + (titles.length > 2 ? `, and ${titles.length - 2} more.` : '.')
    : `${nodes.length} ${nodes.length === 1 ? 'node runs' : 'nodes run'}; ${all} ${all === 1 ? 'volume is' : 'volumes are'} healthy.`);
  write(find('survives'), state.survives || '');
  write(find('cell'), state.cell.name);
  document.title = `${['✓', '!', '✕'][state.level]} ${titles[0] || 'healthy'} · ${state.cell.name}`;
  find('attention').hidden = !matters.length;
  keep(find('matters'), matters, matter => matter.title, makeMatter, showMatter);
}

// --- volumes ---

function isSilent(number) {
  const node = state.nodes.find(one => one.number === number);
  return node && !node.answers;
}

function copyWords(copy) {
  if (copy.part !== 'away' && isSilent(copy.node)) return `${copy.part === 'primary' ? 'primary, ' : ''}does not answer`;
  const left = copy.repair ? copy.repair.left_ms : -1;
  if (copy.part === 'joining') return `catching up${left >= 0 ? `, ${lasting(left)} left` : ''}`;
  if (copy.part === 'away') return copy.away_ms >= 1000 ? `away for ${lasting(copy.away_ms)}` : 'away';
  if (copy.part === 'backup') return copy.lag_ms >= 1000 ? `lags by ${lasting(copy.lag_ms)}` : 'backup';
  return copy.part;
}

function makeVolume(volume) {
  const details = make('details', {}, make('summary', {}, sign(), make('span', {class: 'name'}), make('span', {class: 'state'}),
    make('span', {class: 'copies'})), make('p', {class: 'facts'}), make('div', {class: 'usage'}), make('div', {class: 'promise'}));
  details.addEventListener('toggle', () => {
    if (!details.open) return;
    showPromise(details.querySelector('.promise'), volume.uuid);
    showUsage(details.querySelector('.usage'), volume.uuid);
  });
  return make('article', {class: 'volume'}, details, make('p', {class: 'brief'}));
}

function makeList(title, heads, rows, omitted) {
  const line = (cell, texts) => make('tr', {}, ...texts.map(text => make(cell, {}, text ?? '–')));
  const table = make('table', {'aria-label': title}, make('thead', {}, line('th', heads)), make('tbody', {}, ...rows.map(row => line('td', row))));
  return make('section', {}, make('h3', {}, title), rows.length ? table : make('p', {}, 'None.'),
    ...omitted ? [make('p', {}, `And at least ${count(omitted)} more.`)] : []);
}

function clientCells(client) {
  return [client.machine, client.version, client.mounted === false ? '(a program)' : client.mount_point,
    'idle_ms' in client ? lasting(client.idle_ms) : null, client.state === 'active' ? 'active' : `${client.state}, heard ${lasting(client.heard_ms)} ago`];
}

function lockCells(lock) {
  const range = 'end' in lock ? `${lock.start}–${lock.end}` : lock.start ? `${lock.start}–end` : 'start' in lock ? 'all' : null;
  return [lock.path ?? `(${lock.removed ? 'removed, ' : ''}inode ${lock.inode})`, lock.kind, 'exclusive' in lock ? (lock.exclusive ? 'exclusive' : 'shared') : null,
    range, lock.waiting ? 'waiting' : 'held', lock.machine, lock.pid];
}

// Each list makes the nodes ask all clients, so it is fetched only on demand.
async function showUsage(place, uuid) {
  const usage = await ask(`usage/${uuid}`).catch(() => null), again = make('button', {type: 'button'}, 'Refresh');
  again.addEventListener('click', () => showUsage(place, uuid));
  const lists = !usage || !usage.ok ? [make('p', {}, `Clients and locks cannot be listed. ${usage ? usage.error : 'The request failed.'}`)] : [
    makeList('Clients', ['Machine', 'Version', 'Mount point', 'Idle', 'State'], usage.clients.map(clientCells), usage.omitted_clients),
    makeList('Locks', ['Path', 'Kind', 'Mode', 'Bytes', 'State', 'Machine', 'Process'], usage.locks.map(lockCells), usage.omitted_locks),
    ...usage.stateless ? [make('p', {}, 'The servers are stateless, so a client without locks is listed only while it is connected.')] : [],
    ...usage.clients.filter(client => client.unlisted_locks).map(client => make('p', {}, `${client.machine ?? client.session} may hold further locks.`)),
    ...usage.unasked.map(why => make('p', {}, `Clients and locks may be missing: ${why}.`))];
  place.replaceChildren(...lists, make('p', {class: 'quiet'}, `As of ${clock(Date.now(), true)} `, again));
}

async function showPromise(place, uuid) {
  let promise;
  try {
    promise = await ask(`volume/${uuid}`) ?? {error: 'This session has ended.'};
  } catch {
    promise = {error: 'The request failed. Close and open this to try again.'};
  }
  const topics = promise.ok ? promise.topics : [{heading: 'Guarantees', sentences: [promise.error]}];
  const summary = promise.summary ? [{heading: 'Summary', sentences: promise.summary.map(line => `${line.label}: ${line.text}`)}] : [];
  place.replaceChildren(...[...summary, ...topics].map(topic => make('section', {}, make('h3', {}, topic.heading),
    ...topic.sentences.map(sentence => make('p', {}, sentence)))));
}

function showVolume(element, volume) {
  judge(element, volume.level);
  write(element.querySelector('.name'), volume.name);
  write(element.querySelector('.state'), volume.state);
  keep(element.querySelector('.copies'), volume.replicas, copy => copy.node, () => make('span', {}, make('b'), ' ', make('span')), (item, copy) => {
    item.dataset.part = isSilent(copy.node) ? 'away' : copy.part;
    write(item.firstElementChild, copy.name || `node ${copy.node}`);
    write(item.lastElementChild, copyWords(copy));
  });
  const facts = [`Contract: ${volume.preset || 'of a newer version'}`];
  if ('live_bytes' in volume) {
    const used = bytes(volume.live_bytes + (volume.chunks ? volume.chunks.bytes : 0));
    facts.push(volume.size_bytes ? `${used} of ${bytes(volume.size_bytes)} used` : `${used} of files`,
      `${count(volume.sessions)} ${volume.sessions === 1 ? 'mount' : 'mounts'}`);
  }
  if (volume.tolerance && volume.writes) {
    const {failures} = volume.tolerance;
    facts.push(failures ? `survives ${failures} more node failure${failures === 1 ? '' : 's'}` : 'survives no further failure');
  }
  if ('last_backup' in volume) facts.push(volume.last_backup ? `backed up ${lasting(1000 * volume.last_backup_age_s)} ago` : 'no backup recorded');
  write(element.querySelector('.facts'), facts.join(' · '));
  write(element.querySelector('.brief'), state.volumes.length <= FEW ? (volume.promise || []).join(' ') : '');
}

function showVolumes() {
  const wanted = find('wanted').value.trim().toLowerCase(), {volumes, more, more_well} = state;
  const rows = volumes.filter(volume => volume.name.toLowerCase().includes(wanted));
  rows.sort((a, b) => b.level - a.level || byName(a.name, b.name));
  const left = Math.max(0, rows.length - MANY) + (wanted ? 0 : more), well = (more_well || !more) && rows.slice(MANY).every(volume => !volume.level);
  find('search').hidden = volumes.length <= MANY;
  keep(find('volumes'), rows.slice(0, MANY), volume => volume.uuid, makeVolume, showVolume);
  write(find('more'), !volumes.length ? 'There are no volumes yet. To create one: pactfs volume create NAME'
    : !rows.length ? `No volume${more ? ' here' : ''} has that name.${more ? ' The inventory below has all volumes.' : ''}`
    : left ? `${count(left)} more ${left === 1 ? 'is' : 'are'} in the inventory below${well ? ', and healthy' : ''}.` : '');
}

// --- the inventory: all volumes, of which one page is in the document ---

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

function sortInventory() {
  const {sign, value} = ORDERS[find('order').selectedIndex];
  const compare = (x, y) => x === undefined || y === undefined ? (x === undefined) - (y === undefined)
    : sign * (typeof x === 'string' ? byName(x, y) : x - y);
  inventory.sort((a, b) => compare(value(a), value(b)) || byName(a.name, b.name));
}

function takeInventory(rows) {
  const labels = row => Object.entries(row.labels || {}).map(([key, value]) => `${key}=${value}`);
  inventory = rows.map(row => ({...row, words: [row.name, row.uuid, row.claim, row.health, row.preset, ...labels(row)].join(' ').toLowerCase()}));
  sortInventory();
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
    write(element.children[i], text || '–');
    element.children[i].classList.toggle('none', !text);
  });
}

function showInventory() {
  if (!inventory) return write(find('found'), inventoryDoubt || 'Asking the cell …');
  const sought = find('sought').value.toLowerCase().split(/\s+/), rows = inventory.filter(row => sought.every(word => row.words.includes(word)));
  firstRow = Math.max(0, Math.min(firstRow, Math.floor((rows.length - 1) / PAGE_ROWS) * PAGE_ROWS));
  const page = rows.slice(firstRow, firstRow + PAGE_ROWS), paged = rows.length > PAGE_ROWS;
  keep(find('rows'), page, row => row.uuid, makeRow, showRow);
  find('inventory').hidden = !rows.length;
  find('pages').hidden = !paged;
  find('previous').disabled = !firstRow;
  find('next').disabled = firstRow + PAGE_ROWS >= rows.length;
  const all = `${count(inventory.length)} ${inventory.length === 1 ? 'volume' : 'volumes'}`;
  const found = rows.length === inventory.length ? all : `${count(rows.length)} of ${all}`;
  write(find('found'), `${found}${paged ? `; showing ${count(firstRow + 1)} to ${count(firstRow + page.length)}` : ''}. ${inventoryDoubt}`);
}

function turnTo(row) {
  firstRow = row;
  showInventory();
}

function beginInventory() {
  const turn = by => {
    turnTo(firstRow + by);
    find('inventory').scrollIntoView();
  };
  find('columns').append(...COLUMNS.map(column => make('th', {class: column.kind, scope: 'col'}, column.title)));
  find('order').append(...ORDERS.map(order => make('option', {}, order.name)));
  find('order').addEventListener('change', () => {
    if (inventory) sortInventory();
    turnTo(0);
  });
  find('sought').addEventListener('input', () => turnTo(0));
  find('previous').addEventListener('click', () => turn(-PAGE_ROWS));
  find('next').addEventListener('click', () => turn(PAGE_ROWS));
}

// --- nodes ---

function makeNode() {
  return make('li', {class: 'node'}, sign(), make('div', {}, make('h3'), make('p', {class: 'state'}), make('p', {class: 'disk quiet'}),
    make('div', {class: 'bar', 'aria-hidden': 'true'}, make('i')), make('p', {class: 'facts quiet'})));
}

function showNode(element, node) {
  const disks = node.disks && node.disks.length > 1 ? node.disks : [{total: node.disk_total, available: node.disk_available}];
  const size = disks.reduce((sum, disk) => sum + disk.total, 0), free = disks.reduce((sum, disk) => sum + disk.available, 0);
  const used = size ? 1 - free / size : 0, load = node.load;
  judge(element, node.level);
  write(element.querySelector('h3'), node.name);
  write(element.querySelector('.state'), node.leaving ? 'is leaving the cell' : node.answers ? `up for ${lasting(node.up_seconds * 1000)}`
    : `does not answer${node.gone_ms ? ` since ${clock(node.gone_ms)}` : ''}`);
  write(element.querySelector('.disk'), size ? `${bytes(free)} of ${bytes(size)} free${disks.length > 1 ? ` on ${disks.length} disks` : ''}`
    : 'Disk usage is unknown');
  element.querySelector('.bar i').style.width = `${Math.round(used * 100)}%`;
  const facts = [`${node.replicas} ${node.replicas === 1 ? 'replica' : 'replicas'}`];
  if (node.registry) facts.push('registry member');
  const total = key => node.workers.reduce((sum, worker) => sum + worker[key], 0);
  if (node.workers && node.workers.length) facts.push(`${total('running')} of ${total('slots')} job slots in use`);
  if (load) facts.push(`${count(load.calls)} operations/s`);
  if (load && load.took_us) facts.push(`${short(load.took_us)} each${load.waits_for ? `, waiting for ${load.waits_for}` : ''}`);
  write(element.querySelector('.facts'), facts.join(' · '));
}

// --- the last hour ---

function makePicture(about) {
  return make('figure', {}, make('figcaption', {}, make('span', {}, about.name), make('strong')), draw('svg', {viewBox: '0 0 360 100',
    preserveAspectRatio: 'none', role: 'img'}, draw('g', {class: 'marks'}), draw('path', {class: 'area'}), draw('path', {class: 'line'})),
    make('p', {class: 'quiet'}, make('span'), make('span'), make('span', {}, 'now')));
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

function showPicture(element, about) {
  const seconds = hour.slot_s, values = hour.rows[about.row].map(n => n === null ? null : about.rate ? n / seconds : n);
  const span = Math.min(360, Math.max(30, values.length)), start = hour.first + values.length - span;
  const most = Math.max(...values, 0), at = values.indexOf(most);
  const points = values.map((n, i) => [(hour.first + i - start) * 360 / (span - 1), n === null ? null : 98 - 92 * n / Math.max(most, about.least || 1)]);
  const svg = element.querySelector('svg'), print = about.print;
  const last = values.slice(-2).filter(n => n !== null).pop(); // a node may be a little late
  const now = last === undefined ? 'none now' : print(last);
  write(element.querySelector('strong'), now);
  const [from, peak] = element.querySelectorAll('p span');
  write(from, clock(start * seconds * 1000));
  write(peak, most ? `peak ${print(most)} at ${clock((hour.first + at) * seconds * 1000)}` : '');
  svg.setAttribute('aria-label', `${about.name}, in the last hour: now ${now}, at most ${print(most)}`);
  svg.querySelector('.area').setAttribute('d', path(points, true));
  svg.querySelector('.line').setAttribute('d', path(points, false));
  svg.querySelector('.marks').replaceChildren(...hour.events.filter(event => event.what === 'lost' || event.what === 'primary')
    .map(event => (event.at_ms / 1000 / seconds - start) * 360 / (span - 1)).filter(x => x >= 0).map(x => draw('path', {d: `M${x.toFixed(1)} 0V100`})));
}

function showHour() {
  const shown = PICTURES.filter(about => about.row !== 'took_us' || (hour.rows.took_us || []).some(n => n !== null));
  keep(find('hour'), shown, about => about.row, makePicture, showPicture);
}

function showEvents() {
  const events = [...state.events.filter(event => !hour || event.at_ms > hour.at_ms), ...(hour ? hour.events : [])];
  keepTexts(find('events'), events.length ? events.map(event => `${clock(event.at_ms, true)}  ${(HAPPENED[event.what] || (() => event.what))(event)}`)
    : ['Nothing: no node was lost, and no volume changed its primary.'], () => make('li'));
}

// --- asking ---

// The page says so when it is not up to date.
function doubt(headline, reason) {
  document.body.classList.add('stale');
  judge(find('verdict'), 1);
  write(find('headline'), headline);
  write(find('survives'), '');
  write(find('reason'), reason);
  document.title = `? ${headline}`;
}

async function ask(path, timeoutMs = 15000) {
  const headers = {Authorization: `Bearer ${localStorage.getItem('session')}`};
  const answer = await fetch(path, {headers, signal: AbortSignal.timeout && AbortSignal.timeout(timeoutMs)});
  if (answer.status === 401) return null;
  return answer.json();
}

// The pause counts from the answer, so a large cell is never asked twice at once.
async function lookAtInventory() {
  if (Date.now() - inventoryAt < INVENTORY_MS || (document.hidden && inventory)) return;
  inventoryAt = Infinity;
  const answer = await ask('inventory', 120000).catch(() => null);
  inventoryAt = Date.now();
  inventoryDoubt = answer && answer.ok ? '' : `The inventory is not up to date. ${answer ? answer.error : ''}`;
  if (!inventoryDoubt) takeInventory(answer.volumes);
  showInventory();
}

async function look() {
  const now = await ask('state');
  if (!now) {
    doubt('This page needs a new link', 'A session ends after twelve hours, or when it is revoked. For a link: pactfs web');
    return false;
  }
  if (!now.ok) {
    doubt('The cell does not answer', `${now.error} Last answer at ${clock(heardAt, true)}.`);
    return true;
  }
  state = now;
  heardAt = Date.now();
  document.body.classList.remove('stale');
  write(find('seen'), `as ${(state.nodes.find(node => node.number === state.node) || {}).name} sees it at ${clock(state.at_ms, true)}`);
  showVerdict();
  showVolumes();
  keep(find('nodes'), state.nodes, node => node.number, makeNode, showNode);
  showEvents();
  lookAtInventory();
  if (Date.now() - hourAt >= HOUR_MS) {
    hourAt = Date.now();
    ask('history').then(answer => {
      if (!answer || !answer.ok) return;
      hour = answer;
      showHour();
      showEvents();
    }).catch(() => {});
  }
  return true;
}

async function go() {
  let again = true;
  clearTimeout(timer);
  try {
    again = await look();
  } catch {
    doubt('This page is not up to date', `No update since ${clock(heardAt, true)}: pactfs web has stopped, or is unreachable.`);
  }
  clearTimeout(timer);
  if (again) timer = setTimeout(go, document.hidden ? UNSEEN_MS : EVERY_MS);
}

find('wanted').addEventListener('input', () => { if (state) showVolumes(); });
document.addEventListener('visibilitychange', () => { if (!document.hidden) go(); });
beginInventory();
go();
