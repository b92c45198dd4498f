import { build, encodeIntoCompressedBase64 } from 'hdr-histogram-js';

import type { Second, Span } from '../plan.ts';
import { noteEvent } from '../trace/trace-file.ts';

/** Longer latencies, as in a deep queue, count as this. */
const latencyMaxMicros = 120_000_000;

/** Latencies within the measured span. */
export class Latencies {
  readonly #histogram = build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: latencyMaxMicros,
    numberOfSignificantValueDigits: 3,
  });
  readonly #span: Span;
  count = 0;
  readonly seconds: Second[] = [];

  constructor(span: Span) {
    this.#span = span;
  }

  record(kind: 'receipt' | 'delivery', now: number, sentAtMicros: number): void {
    if (now < this.#span.measureFromMs || now >= this.#span.measureToMs) return;
    this.count++;
    const index = Math.floor((now - this.#span.measureFromMs) / 1000);
    while (this.seconds.length <= index) this.seconds.push({ count: 0, slowestMs: 0 });
    const second = this.seconds[index]!;
    second.count++;
    second.slowestMs = Math.max(second.slowestMs, now - sentAtMicros / 1000);
    noteEvent(kind, sentAtMicros / 1000, now);
    this.#histogram.recordValue(Math.min(latencyMaxMicros, Math.max(1, Math.round(now * 1000 - sentAtMicros))));
  }

  encoded(): string {
    return encodeIntoCompressedBase64(this.#histogram);
  }
}
