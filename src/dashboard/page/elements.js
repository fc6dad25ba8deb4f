// SPDX-License-Identifier: MIT
// Makes and updates elements. Whatever comes from the cell is put into the page as text, never as HTML.

const SVG = 'http://www.w3.org/2000/svg';
const SIGNS = ['healthy', 'degraded', 'unavailable', 'unknown'];
export const UNKNOWN = 3; // the level of state.h

export const find = id => document.getElementById(id);

export function make(name, about, ...inside) {
  const element = document.createElement(name);
  for (const key in about) element.setAttribute(key, about[key]);
  element.append(...inside);
  return element;
}

export function draw(name, about, ...inside) {
  const element = document.createElementNS(SVG, name);
  for (const key in about) element.setAttribute(key, about[key]);
  element.append(...inside);
  return element;
}

export function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

export function sign() {
  return draw('svg', {class: 'sign', role: 'img'}, draw('use', {}));
}

export function judge(element, level) {
  if (element.dataset.level === String(level)) return;
  element.dataset.level = level;
  const svg = element.querySelector('.sign');
  svg.firstElementChild.setAttribute('href', `#level-${level}`);
  if (svg.getAttribute('role')) svg.setAttribute('aria-label', SIGNS[level]);
}

// One child for each row, in their order. What stays is left in its place, so that nobody loses the focus or a selection.
export function keep(list, rows, key, create, update) {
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

export function keepTexts(list, texts, create) {
  keep(list, texts.map((text, i) => ({text, i})), row => row.i, create, (child, row) => write(child, row.text));
}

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

// Commands to copy: [{text, command}].
export function keepSteps(list, steps) {
  keep(list, steps, step => step.text + step.command, makeStep, (item, step) => {
    write(item.firstElementChild, step.text);
    write(item.querySelector('code'), step.command);
  });
}
