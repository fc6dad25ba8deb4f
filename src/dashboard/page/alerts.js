// SPDX-License-Identifier: MIT
// The banner and the alerts.

import {UNKNOWN, find, judge, keep, keepSteps, keepTexts, make, sign, write} from './elements.js';
import {clock, counted, lasting} from './format.js';

function makeMatter() {
  return make('li', {class: 'matter'}, sign(), make('div', {}, make('h3'), make('p', {class: 'since quiet'}), make('div', {class: 'now'}),
    make('ul', {class: 'steps'})));
}

function showMatter(element, matter, nowMs) {
  judge(element, matter.level);
  element.classList.toggle('consequence', matter.consequence);
  write(element.querySelector('h3'), matter.title);
  const since = element.querySelector('.since');
  since.hidden = !matter.since_ms;
  if (matter.since_ms) write(since, `known since ${clock(matter.since_ms)}, for ${lasting(nowMs - matter.since_ms)}`);
  keepTexts(element.querySelector('.now'), matter.now.map(one => one.at_ms ? `${one.text} ${clock(one.at_ms)}.` : one.text), () => make('p'));
  keepSteps(element.querySelector('.steps'), matter.steps);
}

function showBanner({level, headline, reason, survives = '', steps = []}) {
  judge(find('verdict'), level);
  write(find('headline'), headline);
  write(find('reason'), reason);
  write(find('survives'), survives);
  keepSteps(find('remedy'), steps);
}

function showMatters(matters, nowMs) {
  find('attention').hidden = !matters.length;
  keep(find('matters'), matters, matter => matter.title + matter.consequence, makeMatter, (element, matter) => showMatter(element, matter, nowMs));
}

export function showVerdict(state) {
  const {matters, nodes, volumes, more} = state, titles = matters.filter(matter => matter.level).map(matter => matter.title), all = volumes.length + more;
  const reason = titles.length ? titles.slice(0, 2).join('. ') + (titles.length > 2 ? `, and ${titles.length - 2} more.` : '.')
    : `${counted(nodes.length, 'node')} ${nodes.length === 1 ? 'runs' : 'run'}; ${counted(all, 'volume')} ${all === 1 ? 'is' : 'are'} healthy.`;
  showBanner({level: state.level, headline: state.headline, survives: state.survives, reason});
  showMatters(matters, state.at_ms);
  write(find('cell'), state.cell.name);
  document.title = `${['✓', '!', '✕', '?'][state.level]} ${titles[0] || 'healthy'} · ${state.cell.name}`;
}

// In place of the verdict: {headline, reason, steps}.
export function showDoubt(doubt) {
  showBanner({...doubt, level: UNKNOWN});
  showMatters([]);
  document.title = `? ${doubt.headline}`;
}
