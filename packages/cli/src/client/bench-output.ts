import type { Histogram } from 'hdr-histogram-js';

import { isNamedTopic } from '@lockstep/kernel';
import { jsonText, textTable } from '@lockstep/platform/program';

import { formatCount } from '../offline/texts.ts';
import { LoadFigures } from './bench-load.ts';
import type { Load, LoadPlan } from './bench-load.ts';

const intervalMs = 1000;
/** Number of seconds shown. */
const barsMax = 40;
const heights = '▁▂▃▄▅▆▇█';

/** Shows progress on a terminal: a line with the figures of the last second and a chart of the last forty rates. */
export class LivePicture {
  readonly #load: Load;
  readonly #isShown: boolean;
  readonly #rates: number[] = [];
  #timer: NodeJS.Timeout | null = null;
  #second: LoadFigures = new LoadFigures();

  constructor(load: Load, isWanted: boolean) {
    this.#load = load;
    this.#isShown = isWanted && process.stderr.isTTY === true;
  }

  /**
   * Starts the measurement: the load records its figures in `measured`, and on a terminal the progress line appears.
   */
  begin(measured: LoadFigures): void {
    this.#load.figures = [measured];
    if (!this.#isShown) return;
    this.#load.figures = [measured, this.#second];
    this.#timer = setInterval(() => {
      const last = this.#second;
      this.#second = new LoadFigures();
      this.#load.figures = [measured, this.#second];
      this.#rates.push(Math.max(last.sent, last.received));
      process.stderr.write(`\r\u001B[K${secondText(last)} ${barsText(this.#rates.slice(-barsMax))}`);
    }, intervalMs);
  }

  /** Removes the line. */
  end(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    process.stderr.write('\r\u001B[K');
  }
}

function secondText({ sent, received, receipt, endToEnd }: LoadFigures): string {
  const counts = `${sent.toLocaleString('en')} sent, ${received.toLocaleString('en')} received`;
  const latency = receipt.totalCount > 0 ? `receipts ${shortText(receipt)}` : `messages ${shortText(endToEnd)}`;
  return `${counts}; ${latency}`;
}

function shortText(histogram: Histogram): string {
  const ms = (percentile: number): string => (histogram.getValueAtPercentile(percentile) / 1000).toFixed(1);
  return `${ms(50)} ms, 99 % ${ms(99)}`;
}

/** Returns a bar for each rate, with a height relative to the highest rate. */
function barsText(rates: readonly number[]): string {
  const highest = Math.max(1, ...rates);
  return rates.map((rate) => heights[Math.round((rate / highest) * (heights.length - 1))]).join('');
}

export interface LoadResult {
  readonly plan: LoadPlan;
  /** Duration of the measurement. */
  readonly seconds: number;
  /** Figures of the measurement. */
  readonly figures: LoadFigures;
  /** Totals, including messages before and after the measurement. */
  readonly sent: number;
  readonly received: number;
}

const percentiles = [50, 75, 90, 99, 99.9, 99.99, 100];

/** Formats the result as text or as one line of JSON. */
export function resultText({ plan, seconds, figures, sent, received }: LoadResult, asJson: boolean): string {
  const sentPerSecond = Math.round(figures.sent / seconds);
  const receivedPerSecond = Math.round(figures.received / seconds);
  const histograms = { receipt: figures.receipt, endToEnd: figures.endToEnd };
  if (asJson) {
    const [receiptMs, endToEndMs] = Object.values(histograms).map(percentilesOf);
    const all = { ...plan, seconds, sentPerSecond, receivedPerSecond, sent, received, receiptMs, endToEndMs };
    return jsonText(all);
  }
  const rate = (perSecond: number): string => {
    const megabytes = ((perSecond * plan.bodyBytes) / 1e6).toFixed(1);
    return `${perSecond.toLocaleString('en')} messages/s (${megabytes} MB/s)`;
  };
  const rows = percentiles.map((percentile) => [
    percentile === 100 ? 'longest' : `${percentile} %`,
    ...Object.values(histograms).map((histogram) => milliseconds(histogram, percentile)),
  ]);
  return [
    `sent ${rate(sentPerSecond)}, received ${rate(receivedPerSecond)}, for ${seconds.toFixed(1)} s`,
    ...missingLines(plan, sent, received),
    '',
    textTable(['of them within', 'until the receipt, ms', 'until received, ms'], rows),
  ].join('\n');
}

function missingLines({ consumers, destinations }: LoadPlan, sent: number, received: number): readonly string[] {
  if (consumers === 0 || isNamedTopic(destinations[0]!) || received >= sent) return [];
  return [`${formatCount(sent - received, 'message')} did not arrive: other consumers may have received them`];
}

/** Returns milliseconds by percentile name, or null when nothing was measured. */
function percentilesOf(histogram: Histogram): Readonly<Record<string, number>> | null {
  if (histogram.totalCount === 0) return null;
  return Object.fromEntries(
    percentiles.map((percentile) => [`p${percentile}`, histogram.getValueAtPercentile(percentile) / 1000]),
  );
}

function milliseconds(histogram: Histogram, percentile: number): string {
  return histogram.totalCount === 0 ? '–' : (histogram.getValueAtPercentile(percentile) / 1000).toFixed(2);
}
