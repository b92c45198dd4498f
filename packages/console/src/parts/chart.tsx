import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';

import { numberText, rateText, timeText } from '../format.ts';
import { theme } from '../theme.ts';
import { labelPixels } from './label-width.ts';

interface ChartProps {
  /** Description for screen readers. */
  readonly label: string;
  /** Milliseconds. */
  readonly times: readonly number[];
  readonly lines: readonly { readonly name: string; readonly values: readonly (number | null)[] }[];
}

/** Minimum span of the time axis. A new line starts at its right edge. */
const spanSecondsMin = 60;
const height = 140;
const colours = ['--line-1', '--line-2', '--line-3'];

function colourOf(element: HTMLElement, name: string): string {
  return getComputedStyle(element).getPropertyValue(name);
}

/** uPlot draws on a canvas: colours are looked up, not inherited. */
function optionsOf(
  host: HTMLElement,
  lines: ChartProps['lines'],
  onPoint: (index: number | null) => void,
): uPlot.Options {
  const axis = {
    stroke: colourOf(host, '--quiet'),
    font: '11px system-ui',
    grid: { stroke: colourOf(host, '--line'), width: 1 },
    ticks: { show: false },
  };
  const values = (_: uPlot, splits: readonly number[]): string[] => splits.map(numberText);
  return {
    width: host.clientWidth,
    height,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    hooks: { setCursor: [({ cursor }) => onPoint(cursor.idx ?? null)] },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - spanSecondsMin), max] },
      y: { range: (_, _min, max) => [0, Math.max(4, max * 1.1)] },
    },
    axes: [
      { ...axis, size: 28, space: 64, values: '{HH}:{mm}:{ss}' },
      { ...axis, size: (_: uPlot, labels: readonly string[] | null) => labelPixels(labels ?? []), space: 22, values },
    ],
    series: [
      {},
      ...lines.map(({ name }, i) => ({
        label: name,
        width: 1.5,
        points: { show: false },
        stroke: colourOf(host, colours[i]!),
        ...(i === 0 ? { fill: colourOf(host, '--line-1-below') } : {}),
      })),
    ],
  };
}

const keySteps: Readonly<Record<string, number>> = { ArrowLeft: -1, ArrowRight: 1 };

/** Lines over time. Shows the values under the pointer, or where the arrow keys lead. */
export function Chart({ label, times, lines }: ChartProps): JSX.Element {
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const data = [times.map((ms) => ms / 1000), ...lines.map(({ values }) => [...values])] as uPlot.AlignedData;
  const newest = useRef(data);
  newest.current = data;
  const look = theme.value;
  const [point, setPoint] = useState<number | null>(null);
  useEffect(() => {
    const element = host.current!;
    const draw = (): void => {
      plot.current?.destroy();
      plot.current = new uPlot(optionsOf(element, lines, setPoint), newest.current, element);
    };
    draw();
    const system = matchMedia('(prefers-color-scheme: dark)');
    system.addEventListener('change', draw);
    const size = new ResizeObserver(() => plot.current?.setSize({ width: element.clientWidth, height }));
    size.observe(element);
    return () => {
      system.removeEventListener('change', draw);
      size.disconnect();
      plot.current?.destroy();
      plot.current = null;
    };
  }, [look]);
  useEffect(() => plot.current?.setData(data));
  const move = ({ key }: KeyboardEvent): void => {
    const timeMs = times[(point ?? times.length) + (keySteps[key] ?? NaN)];
    if (timeMs !== undefined) plot.current?.setCursor({ left: plot.current.valToPos(timeMs / 1000, 'x'), top: 0 });
  };
  const leave = (): void => plot.current?.setCursor({ left: -10, top: -10 });
  return (
    <div class="chart-frame">
      <div class="chart" ref={host} role="img" aria-label={label} tabIndex={0} onKeyDown={move} onBlur={leave} />
      <p class="readout">{point !== null && readoutOf(point, times, lines)}</p>
    </div>
  );
}

/** `14:05:10 · in 12 · consumed 3`. */
function readoutOf(point: number, times: ChartProps['times'], lines: ChartProps['lines']): string {
  const timeMs = times[point];
  if (timeMs === undefined) return '';
  const figures = lines.map(({ name, values }) => {
    const value = values[point] ?? null;
    return `${name} ${value === null ? 'unknown' : rateText(value)}`;
  });
  return [timeText(timeMs).slice(11), ...figures].join(' · ');
}

/** Legend of the lines. */
export function Key({ lines }: { readonly lines: readonly string[] }): JSX.Element {
  return (
    <p class="key">
      {lines.map((name, i) => (
        <span key={name} class={`line-${i + 1}`}>
          {name}
        </span>
      ))}
    </p>
  );
}
