/** Formats figures: short, and comparable in columns. */
const whole = new Intl.NumberFormat('en');
const spaced = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

export function numberText(value: number): string {
  return whole.format(value);
}

/** `1 message`, `3,412 messages`. */
export function countText(count: number, one: string, many: string = `${one}s`): string {
  return `${numberText(count)} ${count === 1 ? one : many}`;
}

const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** `0 B`, `12.4 MiB`. */
export function bytesText(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 || value >= 100 ? whole.format(Math.round(value)) : spaced.format(value)} ${units[unit]}`;
}

/** Per second: `0`, `3.4`, `1,204`. Signed where a fall means something. */
export function rateText(perSecond: number): string {
  const size = Math.abs(perSecond);
  return size >= 10 || size === 0 ? whole.format(Math.round(perSecond)) : spaced.format(perSecond);
}

/** `+12`, `−3.5`, `0`. */
export function changeText(perSecond: number): string {
  const text = rateText(Math.abs(perSecond));
  if (text === '0') return text;
  return perSecond > 0 ? `+${text}` : `−${text}`;
}

/** `12 s`, `5 min`, `3 h`, `2 d`. */
export function durationText(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${numberText(Math.floor(seconds / 86_400))} d`;
}

/** By this machine's clock and zone: `2026-12-18 17:05:30`. */
export function timeText(ms: number): string {
  const at = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  return at.toISOString().slice(0, 19).replace('T', ' ');
}

/** `a`, `a and b`, `a, b and c`. */
export function listText(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}
