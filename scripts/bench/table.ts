import { median, medianOf } from '../harness/statistics.ts';
import { Table } from '../harness/table.ts';
import { medianOfJobs } from './jobs/job-ratios.ts';
import { pooledP99, relayName } from './results.ts';
import type {
  BacklogResult,
  CurveResult,
  DiskResult,
  FlowResult,
  IdleResult,
  JobsResult,
  Report,
  Result,
} from './results.ts';

const flowColumns = new Table(
  [
    ['system', 27],
    ['scenario', 19],
    ['msg/s', 8],
    ['MB/s', 7],
    ['CPU µs/msg', 10],
    ['receipt p50 / p99 ms', 0],
    ['end-to-end p50 / p99 ms', 0],
    ['load cores', 10],
  ],
  2,
);
const backlogColumns = new Table(
  [
    ['system', 27],
    ['waiting', 19],
    ['filled msg/s', 0],
    ['drained msg/s', 0],
    ['MB before', 9],
    ['filled', 9],
    ['most', 9],
  ],
  2,
);
const idleColumns = new Table(
  [
    ['system', 27],
    ['idle connections', 19],
    ['KB each', 8],
    ['% of a core', 0],
  ],
  2,
);

const streamColumns = new Table(
  [
    ['system', 27],
    ['in the stream', 19],
    ['written msg/s', 0],
    ['replayed msg/s', 0],
    ['bytes each', 0],
    ['other queue p99 ms, quiet / replay', 0],
    ['replayed beside it', 0],
    ['master µs/msg, 0 / 100 readers', 0],
    ['its reads and writes', 0],
    ['their bytes', 0],
  ],
  2,
);
const jobColumns = new Table(
  [
    ['system', 27],
    ['duplicate-id', 0],
    ['jobs/s', 8],
    ['server CPU µs/job', 0],
    ['client CPU µs/job', 0],
  ],
  2,
);
const heads = {
  jobs: jobColumns,
  stream: streamColumns,
  flow: flowColumns,
  curve: flowColumns,
  backlog: backlogColumns,
  idle: idleColumns,
};

/** Prints each result as a row, with a new heading wherever another kind of result begins. */
export class ResultPrinter {
  readonly #print: (line: string) => void;
  #columns: Table | null = null;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  add(result: Result): void {
    if (result.kind === 'disk') return;
    const columns = heads[result.kind];
    if (columns !== this.#columns) this.#print(`\n${columns.head()}`);
    this.#columns = columns;
    this.#print(columns.row(cellsOf(result)));
  }
}

function cellsOf(result: Exclude<Result, DiskResult>): readonly string[] {
  switch (result.kind) {
    case 'flow':
    case 'curve':
      return flowCells(result);
    case 'jobs':
      return jobCells(result);
    case 'backlog':
      return backlogCells(result);
    case 'stream':
      return streamCells(result);
    case 'idle':
      return idleCells(result);
  }
}

function flowCells({ system, scenario, bodyBytes, runs }: FlowResult | CurveResult): readonly string[] {
  const rate = medianOf(runs, (run) => run.messagesPerSecond);
  const pair = (of: 'receiptMs' | 'endToEndMs'): string =>
    `${medianOf(runs, (run) => run[of].p50).toFixed(2)} / ${pooledP99(runs, of).toFixed(2)}`;
  return [
    system,
    scenario,
    rate.toLocaleString('en'),
    ((rate * bodyBytes) / 1e6).toFixed(1),
    medianOf(runs, (run) => run.cpuMicrosPerMessage).toFixed(1),
    runs.some((run) => run.receiptMs.p50 > 0) ? pair('receiptMs') : '',
    pair('endToEndMs'),
    medianOf(runs, (run) => run.loadCores).toFixed(2),
  ];
}

function jobCells(result: JobsResult): readonly string[] {
  const { system, nodes, hasIds } = result;
  return [
    `${system}, ${nodes === 1 ? 'one node' : `${nodes} nodes`}`,
    hasIds === null ? '' : hasIds ? 'with' : 'without',
    Math.round(medianOfJobs(result, 'jobsPerSecond')).toLocaleString('en'),
    medianOfJobs(result, 'serverMicros').toFixed(1),
    medianOfJobs(result, 'clientMicros').toFixed(1),
  ];
}

function backlogCells(result: BacklogResult): readonly string[] {
  const { before, filled, most } = result.memoryMB;
  const figures = [result.messages, result.fillPerSecond, result.drainPerSecond].map((each) =>
    each.toLocaleString('en'),
  );
  return [result.system, ...figures, ...[before, filled, most].map((nodes) => nodes.join(', '))];
}

function streamCells(result: Extract<Result, { kind: 'stream' }>): readonly string[] {
  const { system, messages, writePerSecond, readPerSecond, bytesEach, receiptP99Ms, masterWork } = result;
  const whole = [messages, writePerSecond, readPerSecond, bytesEach].map((each) =>
    Math.round(each).toLocaleString('en'),
  );
  return [
    system,
    ...whole,
    receiptP99Ms.map((ms) => ms.toFixed(2)).join(' / '),
    Math.round(result.besidePerSecond).toLocaleString('en'),
    masterWork?.map(({ micros }) => micros.toFixed(0)).join(' / ') ?? '',
    masterWork?.map(({ calls }) => calls.toFixed(1)).join(' / ') ?? '',
    masterWork?.map(({ bytes }) => bytes.toFixed(0)).join(' / ') ?? '',
  ];
}

function idleCells({ system, connections, kilobytesEach, cpuPercent }: IdleResult): readonly string[] {
  return [system, connections.toLocaleString('en'), kilobytesEach.toFixed(1), cpuPercent.toFixed(1)];
}

/** Compares each system with those that took turns with it: the bare relay, the disk, and its own plain set-up. */
export function compareWithMachine({ results }: Report): readonly string[] {
  return results.flatMap((flow, i) => {
    if (flow.kind !== 'flow' || flow.system === relayName) return [];
    const { system, scenario, bodyBytes } = flow;
    const beside = results.slice(i).filter((one) => 'scenario' in one && one.scenario === scenario);
    const relay = beside.find((one) => one.kind === 'flow' && one.system === relayName);
    const disk = beside.find((one) => one.kind === 'disk');
    const plain = results.find(
      (one) => one.kind === 'flow' && one.scenario === scenario && system.startsWith(`${one.system}, `),
    );
    const lines: string[] = [];
    if (plain?.kind === 'flow') lines.push(`${percent(rateOf(flow) / rateOf(plain))} of the plain set-up`);
    if (relay?.kind === 'flow') lines.push(`${percent(rateOf(flow) / rateOf(relay))} of the bare relay`);
    if (disk?.kind === 'disk') {
      const speed = median(disk.megabytesPerSecond);
      lines.push(`${percent((rateOf(flow) * bodyBytes) / 1e6 / speed)} of the disk's ${speed} MB/s`);
    }
    return lines.map((line) => `${system}, ${scenario}: ${line}`);
  });
}

function rateOf({ runs }: FlowResult): number {
  return medianOf(runs, (run) => run.messagesPerSecond);
}

function percent(share: number): string {
  return `${Math.round(share * 100)} %`;
}
