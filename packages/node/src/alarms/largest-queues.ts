import type { StatusReader } from '@lockstep/core';
import { isForwardQueue, runInTurns } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';

import type { AlarmCode, AlarmCondition, QueueSize } from './types.ts';

const searchIntervalMs = 10_000;
const namedMax = 3;

type Measure = 'bytes' | 'messages' | 'streamBytes' | 'forwardBytes';

/** What makes a queue large, for each alarm about space. */
const measures: Readonly<Partial<Record<AlarmCode, Measure>>> = {
  'store-full': 'bytes',
  'disk-full': 'bytes',
  'disk-filling': 'bytes',
  'index-full': 'messages',
  'index-filling': 'messages',
  'streams-full': 'streamBytes',
  'forwards-full': 'forwardBytes',
};

type Ranking = Record<Measure, QueueSize[]>;

/** Adds the largest queues to the alarms about space. It looks at all queues only while there is such an alarm. */
export class LargestQueues {
  readonly #clock: Clock;
  readonly #status: Pick<StatusReader, 'eachSize'>;
  #ranking: Ranking | null = null;
  #dueMs = -Infinity;

  constructor(clock: Clock, status: Pick<StatusReader, 'eachSize'>) {
    this.#clock = clock;
    this.#status = status;
  }

  addTo(findings: readonly AlarmCondition[]): readonly AlarmCondition[] {
    if (!findings.some(({ code }) => code in measures)) {
      this.#ranking = null;
      if (this.#dueMs !== Infinity) this.#dueMs = -Infinity;
      return findings;
    }
    if (this.#clock.monotonicMs() >= this.#dueMs) void runInTurns(this.#clock, this.#search());
    return findings.map((finding) => {
      const measure = measures[finding.code];
      const queues = (measure && this.#ranking?.[measure]) ?? [];
      return queues.length === 0 ? finding : { ...finding, queues };
    });
  }

  *#search(): Steps {
    this.#dueMs = Infinity;
    const ranking: Ranking = { bytes: [], messages: [], streamBytes: [], forwardBytes: [] };
    for (const { isStream, ...queue } of this.#status.eachSize()) {
      insert(ranking.bytes, queue, 'bytes');
      insert(ranking.messages, queue, 'messages');
      if (isStream) insert(ranking.streamBytes, queue, 'bytes');
      if (isForwardQueue(queue.name)) insert(ranking.forwardBytes, queue, 'bytes');
      yield 3;
    }
    this.#ranking = ranking;
    this.#dueMs = this.#clock.monotonicMs() + searchIntervalMs;
  }
}

function insert(largest: QueueSize[], queue: QueueSize, key: 'bytes' | 'messages'): void {
  if (queue[key] <= (largest[namedMax - 1]?.[key] ?? 0)) return;
  largest.push(queue);
  largest.sort((a, b) => b[key] - a[key]).splice(namedMax);
}
