import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';

import { useResource } from '../api/polled-resource.ts';
import { timeText } from '../format.ts';
import { Chart, Key } from './chart.tsx';
import { Loaded } from './loaded.tsx';

interface Sample {
  readonly atMs: number;
  readonly spanMs: number;
}

interface ChartPlan<Figures> {
  readonly title: string;
  /** Returns the value of each line, by its name. */
  readonly lines: Readonly<Record<string, (figures: Figures) => number>>;
}

interface HistoryChartsProps<Figures> {
  /** A route of the API that answers with samples. */
  readonly path: string;
  /** The current figures continue the lines until the next sample; null: they are unknown. */
  readonly now: (Figures & { readonly atMs: number }) | null;
  readonly charts: readonly ChartPlan<Figures>[];
}

const ranges = { 1: 'Last hour', 24: 'Last day' } as const;
const recentMax = 120;
/** A longer time without a sample interrupts the lines. */
const gapMs = 14_000;

/** Charts of the history that the node keeps. */
export function HistoryCharts<Figures>({ path, now, charts }: HistoryChartsProps<Figures>): JSX.Element {
  const [hours, setHours] = useState('1');
  const resource = useResource<readonly (Figures & Sample)[]>(`${path}?hours=${hours}`, 10_000);
  const recent = useRef<readonly (Figures & Sample)[]>([]);
  if (now !== null && now.atMs > (recent.current.at(-1)?.atMs ?? 0))
    recent.current = [...recent.current.slice(-recentMax), { ...now, spanMs: 0 }];
  return (
    <section>
      <div class="head">
        <h2>History</h2>
        <select aria-label="Time span" value={hours} onChange={(event) => setHours(event.currentTarget.value)}>
          {Object.entries(ranges).map(([value, title]) => (
            <option key={value} value={value}>
              {title}
            </option>
          ))}
        </select>
      </div>
      <Loaded resource={resource} what="the history">
        {(past) => {
          const samples = [...past, ...recent.current.filter(({ atMs }) => atMs > (past.at(-1)?.atMs ?? 0))];
          if (samples.length < 2) return <p class="none">There is no history yet.</p>;
          return (
            <div class="charts">
              {charts.map((plan) => (
                <HistoryChart key={plan.title} {...plan} samples={samples} />
              ))}
            </div>
          );
        }}
      </Loaded>
    </section>
  );
}

function HistoryChart<Figures>(
  props: ChartPlan<Figures> & { readonly samples: readonly (Figures & Sample)[] },
): JSX.Element {
  const { title, lines, samples } = props;
  const points = samples.flatMap((sample, i) => {
    const previousMs = samples[i - 1]?.atMs ?? sample.atMs;
    const point = { atMs: sample.atMs, sample };
    return sample.atMs - sample.spanMs - previousMs > gapMs
      ? [{ atMs: (previousMs + sample.atMs) / 2, sample: null }, point]
      : [point];
  });
  const current = Object.entries(lines).map(([name, valueOf]) => `${name} ${valueOf(samples.at(-1)!)}`);
  return (
    <div>
      <div class="head">
        <h3>{title}</h3>
        {current.length > 1 && <Key lines={Object.keys(lines)} />}
      </div>
      <Chart
        label={`${title} since ${timeText(samples[0]!.atMs).slice(11)}; now: ${current.join(', ')}`}
        times={points.map(({ atMs }) => atMs)}
        lines={Object.entries(lines).map(([name, valueOf]) => ({
          name,
          values: points.map(({ sample }) => (sample === null ? null : valueOf(sample))),
        }))}
      />
    </div>
  );
}
