import { colour, figure, picture, round, text } from './svg.ts';

export interface Line {
  readonly name: string;
  /** The values at each position of the axis. */
  readonly values: readonly number[];
}

const panelWidth = 350;
const plotHeight = 150;
const [left, top, gap] = [56, 62, 20];

/**
 * Draws panels beside each other. Each vertical axis begins at 0. All panels have the same positions, at equal
 * distances.
 */
export function lineChart(title: string, axis: string, positions: readonly number[], lines: readonly Line[]): string {
  const parts = [text(0, 16, title, 'class="title"')];
  for (const [i, line] of lines.entries()) parts.push(...panel(line, i, axis, positions));
  return picture(lines.length * (panelWidth + gap), top + plotHeight + 48, title, parts);
}

function panel({ name, values }: Line, index: number, axis: string, positions: readonly number[]): readonly string[] {
  const from = index * (panelWidth + gap) + left;
  const most = Math.max(...values, Number.MIN_VALUE) * 1.1;
  const step = (panelWidth - left - 24) / Math.max(1, positions.length - 1);
  const x = (i: number): number => round(from + i * step);
  const y = (value: number): number => round(top + plotHeight * (1 - value / most));
  const parts = [text(from, top - 16, name, 'class="faint"')];
  for (const value of [0, most / 2, most]) {
    parts.push(
      `<line class="grid" x1="${from}" x2="${x(positions.length - 1)}" y1="${y(value)}" y2="${y(value)}"/>`,
      text(from - 8, y(value) + 4, value === 0 ? '0' : figure(value), 'text-anchor="end" class="faint"'),
    );
  }
  const points = values.map((value, i) => `${x(i)},${y(value)}`).join(' ');
  parts.push(`<polyline class="line" stroke="${colour(index)}" points="${points}"/>`);
  for (const [i, position] of positions.entries()) {
    parts.push(
      `<circle cx="${x(i)}" cy="${y(values[i]!)}" r="3" fill="${colour(index)}"/>`,
      text(x(i), top + plotHeight + 18, position.toLocaleString('en'), 'text-anchor="middle" class="faint"'),
    );
  }
  parts.push(text(from, top + plotHeight + 38, axis, 'class="faint"'));
  return parts;
}
