import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import type { Figures } from '../measure.ts';
import type { CurveResult, FlowResult, Report } from '../results.ts';
import { drawCharts } from './draw.ts';

const none = { p50: 0, p99: 0, p999: 0 };

function run(messagesPerSecond: number, cpuMicrosPerMessage: number): Figures {
  return { messagesPerSecond, cpuMicrosPerMessage, cores: [1], receiptMs: none, endToEndMs: none, loadCores: 1 };
}

function flow(system: string, ...runs: readonly Figures[]): FlowResult {
  return { kind: 'flow', system, nodes: 1, scenario: 'work-queue', bodyBytes: 256, runs };
}

function curve(at: number, rate: number): CurveResult {
  const scenario = { scenario: `queues-${at}`, axis: 'queues', at, bodyBytes: 256 };
  return { kind: 'curve', system: 'Lockstep, one node', nodes: 1, ...scenario, runs: [run(rate, 20)] };
}

t.test('bar charts show medians, line charts show points, and scenarios without results have no chart', (t) => {
  const directory = t.testdir();
  const results = [
    flow('Lockstep, one node', run(1000, 1), run(4000, 3), run(2000, 2)),
    flow('a <peer> & co', run(1000, 9)),
    curve(1, 900),
    curve(10, 800),
  ];
  const report: Report = { date: '', machine: '', runs: 3, seconds: 1, results };
  t.same(drawCharts(directory, [report]), ['messages-per-second.svg', 'cpu-per-message.svg', 'queues.svg']);
  const bars = readFileSync(join(directory, 'messages-per-second.svg'), 'utf8');
  const widths = [...bars.matchAll(/<rect [^>]*width="(\d+)"/gu)].map(([, width]) => Number(width));
  t.equal(widths[0], widths[1]! * 2, 'the bar for a median of 2,000 is twice as long as the bar for 1,000');
  t.match(bars, 'a &lt;peer> &amp; co');
  const line = /points="([^"]*)"/u.exec(readFileSync(join(directory, 'queues.svg'), 'utf8'))![1]!;
  t.equal(line.split(' ').length, 2);
  t.end();
});
