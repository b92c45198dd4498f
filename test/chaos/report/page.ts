import type { Span, Timeline } from './series.ts';
import { listCounts } from './summary.ts';
import type { RunSummary } from './summary.ts';

const width = 1000;
const colours = ['#3b6fb6', '#c06c2b', '#4c9a57', '#8a5bb0', '#b04a63'];

/** Names, messages and ERRORs come from brokers and their users, and may contain markup. */
export function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.codePointAt(0)};`);
}

function bars(spans: readonly Span[], { lengthMs }: Timeline, colourOf: (span: Span) => string): string {
  return spans
    .map((span) => {
      const x = (span.fromMs / lengthMs) * width;
      const wide = Math.max(2, ((span.toMs - span.fromMs) / lengthMs) * width);
      const title = `<title>${escapeHtml(span.what)}, ${(span.fromMs / 1000).toFixed(1)} s</title>`;
      return `<rect x="${x.toFixed(1)}" width="${wide.toFixed(1)}" height="24" fill="${colourOf(span)}">${title}</rect>`;
    })
    .join('');
}

/** `null` leaves a gap. */
function curve(values: readonly (number | null)[], max: number, colour: string): string {
  const step = width / Math.max(1, values.length);
  let path = '';
  let isOpen = false;
  for (const [i, value] of values.entries()) {
    if (value !== null)
      path += `${isOpen ? 'L' : 'M'}${((i + 0.5) * step).toFixed(1)} ${(78 - (value / max) * 76).toFixed(1)}`;
    isOpen = value !== null;
  }
  return `<path d="${path}" fill="none" stroke="${colour}" stroke-width="1.5"/>`;
}

const row = (name: string, height: number, content: string): string =>
  `<tr><th>${name}</th><td><svg viewBox="0 0 ${width} ${height}" preserveAspectRatio="none" height="${height}">${content}</svg></td></tr>`;

function charts(timeline: Timeline): string {
  const { seconds, faults, masters } = timeline;
  const nodes = [...new Set(masters.map(({ what }) => what))].filter((name) => name !== '').toSorted();
  const colourOf = ({ what }: Span): string => (what === '' ? '#ddd' : colours[nodes.indexOf(what) % colours.length]!);
  const busiest = Math.max(1, ...seconds.map(({ deliveries }) => deliveries));
  const slowest = Math.max(1, ...seconds.map(({ worstMs }) => worstMs ?? 0));
  const legend = nodes.map(
    (name) => `<b style="color:${colourOf({ what: name, fromMs: 0, toMs: 0 })}">${escapeHtml(name)}</b>`,
  );
  return `<table class="charts">
${row(
  'Faults',
  24,
  bars(faults, timeline, () => '#c23b3b'),
)}
${row(`Master ${legend.join(' ')}`, 24, bars(masters, timeline, colourOf))}
${row(
  `Deliveries<br>up to ${busiest} a second`,
  80,
  curve(
    seconds.map(({ deliveries }) => deliveries),
    busiest,
    '#3b6fb6',
  ),
)}
${row(
  `Receipt: median, worst<br>up to ${Math.round(slowest)} ms`,
  80,
  curve(
    seconds.map(({ medianMs }) => medianMs),
    slowest,
    '#4c9a57',
  ) +
    curve(
      seconds.map(({ worstMs }) => worstMs),
      slowest,
      '#c06c2b',
    ),
)}
</table>`;
}

function section({ system, seed, isClean, counts, broken, examples, timeline }: RunSummary): string {
  const rows = Object.entries(broken).map(([rule, count]) => {
    const details = (examples[rule] ?? []).map((text) => `<li>${escapeHtml(text)}</li>`);
    const list = count === 0 ? '' : `<details><summary>which</summary><ul>${details.join('')}</ul></details>`;
    return `<tr class="${count === 0 ? 'good' : 'bad'}"><th>${rule}</th><td>${count}</td><td>${list}</td></tr>`;
  });
  const faults = timeline.faults.map(
    ({ fromMs, what }) => `<li>${(fromMs / 1000).toFixed(1)} s: ${escapeHtml(what)}</li>`,
  );
  return `<section><h2>${escapeHtml(system)}, seed ${seed}: ${isClean ? 'passed' : 'FAILED'}</h2>
<p>${listCounts(counts)}, faults ${faults.length}, seconds ${Math.round(timeline.lengthMs / 1000)}</p>
${charts(timeline)}<table>${rows.join('')}</table>
<details><summary>All faults</summary><ol>${faults.join('')}</ol></details></section>`;
}

/** The result of all runs as one page that needs nothing else. */
export function renderPage(runs: readonly RunSummary[]): string {
  const failed = runs.filter(({ isClean }) => !isClean).length;
  const verdict = runs.length === 0 ? 'no run was completed' : failed === 0 ? 'passed' : 'FAILED';
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><title>Chaos: ${verdict}</title>
<meta http-equiv="content-security-policy" content="default-src 'none'; style-src 'unsafe-inline'">
<style>
body { font: 15px/1.5 system-ui, sans-serif; max-width: 75rem; margin: 2rem auto; padding: 0 1rem; color: #222; background: #fff }
table { border-collapse: collapse } th { text-align: left; font-weight: 500; padding: .2rem 1rem .2rem 0; white-space: nowrap }
.charts, .charts td, svg { width: 100% } svg { background: #f6f6f6; display: block } .bad { color: #b00 } .good { color: #286a35 }
</style></head><body>
<h1>${runs.length === 0 ? 'No run was completed' : `${runs.length} ${runs.length === 1 ? 'run' : 'runs'}, ${failed} failed`}</h1>
${runs.map(section).join('\n')}
</body></html>
`;
}
