import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { medianOf } from '../../harness/statistics.ts';
import type { Figures } from '../measure.ts';
import type { FlowResult, Report, Result } from '../results.ts';
import { curves, hasFixedRate } from '../scenarios.ts';
import { barChart } from './bars.ts';
import { lineChart } from './lines.ts';

const messagesPerSecond = (run: Figures): number => run.messagesPerSecond;
const cpuMicros = (run: Figures): number => run.cpuMicrosPerMessage;

/**
 * Draws the charts for which the reports have figures, as SVG files in the directory. Returns the names of the files.
 */
export function drawCharts(directory: string, reports: readonly Report[]): readonly string[] {
  const results = reports.flatMap((report) => report.results);
  const charts = new Map([...bars(results), ...lines(results)]);
  mkdirSync(directory, { recursive: true });
  for (const [name, svg] of charts) writeFileSync(join(directory, name), svg);
  return [...charts.keys()];
}

function bars(results: readonly Result[]): readonly (readonly [string, string])[] {
  const flows = results.filter((result) => result.kind === 'flow');
  if (flows.length === 0) return [];
  const groups = (by: (run: Figures) => number, of: readonly FlowResult[]): Parameters<typeof barChart>[1] =>
    [...new Set(of.map(({ scenario }) => scenario))].map((name) => ({
      name,
      // A system that several runs measured appears once.
      bars: of
        .filter(({ scenario }) => scenario === name)
        .filter(({ system }, i, all) => all.findIndex((one) => one.system === system) === i)
        .map(({ system, runs }) => ({ name: system, value: medianOf(runs, by) })),
    }));

  const free = flows.filter(({ scenario }) => !hasFixedRate(scenario));
  const latencies = flows.filter(({ scenario }) => scenario === 'latency');
  const p99 = (run: Figures): number => run.receiptMs.p99;
  return [
    ['messages-per-second.svg', barChart('Messages a second (more is better)', groups(messagesPerSecond, free))],
    ['cpu-per-message.svg', barChart('CPU of all nodes for a message, µs (less is better)', groups(cpuMicros, flows))],
    ...(latencies.length === 0
      ? []
      : [
          [
            'latency.svg',
            barChart('SEND to RECEIPT at 1,000 msg/s, p99, ms (less is better)', groups(p99, latencies)),
          ] as const,
        ]),
  ];
}

function lines(results: readonly Result[]): readonly (readonly [string, string])[] {
  return curves.flatMap(({ name, what, axis, points }) => {
    const measured = points.flatMap(({ at, scenario }) => {
      const found = results.find((result) => result.kind === 'curve' && result.scenario === scenario.name);
      return found?.kind === 'curve' ? [{ at, runs: found.runs }] : [];
    });
    if (measured.length === 0) return [];
    const of = (by: (run: Figures) => number): number[] => measured.map(({ runs }) => medianOf(runs, by));
    const positions = measured.map(({ at }) => at);
    const panels = [
      { name: 'CPU for a message, µs', values: of(cpuMicros) },
      { name: 'messages a second', values: of(messagesPerSecond) },
    ];
    return [[`${name}.svg`, lineChart(what, axis, positions, panels)]];
  });
}
