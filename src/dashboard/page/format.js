// SPDX-License-Identifier: MIT
// Numbers, times and names in words.

export const DASH = '–'; // an unknown value
export const byName = new Intl.Collator('en', {numeric: true}).compare;
export const counted = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;

// A name may hold characters that look like a space or like nothing, or that reorder the text.
export function visible(name) {
  const escapes = {'\n': '\\n', '\r': '\\r', '\t': '\\t'};
  return name.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, one => escapes[one] ?? `\\u{${one.codePointAt(0).toString(16)}}`);
}

export function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  for (; n >= 1000 && unit < units.length - 1; unit++) n /= 1024;
  return `${n < 10 && unit ? n.toFixed(1) : Math.round(n)} ${units[unit]}`;
}

export function count(n) {
  return n > 0 && n < 10 ? String(Number(n.toFixed(1))) : Math.round(n).toLocaleString('en');
}

export function short(us) {
  return us < 1000 ? `${Math.round(us)} µs` : us < 1e6 ? `${count(us / 1000)} ms` : `${count(us / 1e6)} s`;
}

export function lasting(ms) {
  const s = Math.max(0, Math.round(ms / 1000));
  return s < 100 ? `${s} s` : s < 6000 ? `${Math.round(s / 60)} min` : s < 172800 ? `${Math.round(s / 3600)} h` : `${Math.round(s / 86400)} days`;
}

export function clock(ms, seconds) {
  const at = new Date(ms), today = at.toDateString() === new Date().toDateString();
  const time = at.toLocaleTimeString('en-GB', {hour: '2-digit', minute: '2-digit', second: seconds ? '2-digit' : undefined});
  return today ? time : `${at.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'})}, ${time}`;
}
