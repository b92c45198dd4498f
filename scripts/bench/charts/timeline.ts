import type { Line } from './lines.ts';
import { colour, figure, picture, round, text } from './svg.ts';

export interface TimelinePanel {
  readonly name: string;
  /** One for each system, with a value for each second. */
  readonly lines: readonly Line[];
}

const left = 64;
const top = 70;
const plotWidth = 660;
const plotHeight = 140;
const panelHeight = plotHeight + 60;
const legendWidth = 330;

/** Draws panels below each other, over the same seconds. Each vertical axis begins at 0. */
export function timelineChart(title: string, panels: readonly TimelinePanel[]): string {
  const parts = [text(0, 16, title, 'class="title"')];
  for (const [i, { name }] of panels[0]!.lines.entries()) {
    const x = left + i * legendWidth;
    parts.push(`<rect x="${x}" y="27" width="10" height="10" fill="${colour(i)}"/>`, text(x + 16, 36, name));
  }
  for (const [i, panel] of panels.entries()) parts.push(...drawPanel(panel, top + i * panelHeight));
  return picture(left + plotWidth + 24, top + panels.length * panelHeight - 30, title, parts);
}

function drawPanel({ name, lines }: TimelinePanel, panelTop: number): readonly string[] {
  const seconds = Math.max(...lines.map(({ values }) => values.length));
  const most = Math.max(...lines.flatMap(({ values }) => values), Number.MIN_VALUE);
  const x = (second: number): number => round(left + (plotWidth * second) / seconds);
  const y = (value: number): number => round(panelTop + plotHeight * (1 - value / most));
  const parts = [text(left, panelTop - 10, name, 'class="faint"')];
  for (const value of [0, most / 2, most]) {
    parts.push(
      `<line class="grid" x1="${left}" x2="${x(seconds)}" y1="${y(value)}" y2="${y(value)}"/>`,
      text(left - 8, y(value) + 4, value === 0 ? '0' : figure(value), 'text-anchor="end" class="faint"'),
    );
  }
  for (let second = 0; second <= seconds; second += 60 * Math.ceil(seconds / 600))
    parts.push(text(x(second), y(0) + 18, `${second / 60} min`, 'text-anchor="middle" class="faint"'));
  for (const [i, { values }] of lines.entries()) {
    const points = values.map((value, second) => `${x(second + 1)},${y(value)}`).join(' ');
    parts.push(`<polyline fill="none" stroke="${colour(i)}" points="${points}"/>`);
  }
  return parts;
}
