import { readMessage } from '@lockstep/core';
import type { LiveMessage } from '@lockstep/core';
import { isNamedTopic, isRetainedQueue } from '@lockstep/kernel';
import type { BrokerAnswers } from '@lockstep/node';

import type { BrokerView } from './broker-view.ts';
import { entryIdAt, KnownLog, sharedEnd } from './compare-logs.ts';
import type { EntryId, Lineage } from './compare-logs.ts';
import type { OldLog } from './old-log.ts';

/** A log from which the broker has entries, and the position at which it has got them. */
type Source = readonly [log: KnownLog, since: number];

/**
 * The broker repeats the runs of the jobs that it has from an old log. Such a run of a topic misses the subscriptions that
 * the old log has made later.
 */
export class MissedRuns {
  readonly #broker: BrokerView;
  readonly #log: OldLog;
  readonly #shared: number;
  readonly #sources: readonly Source[];
  readonly #declared = new Map<string, BrokerAnswers['topics'][number]>();

  /** `own`: the broker's log, which has the entries of `log` up to `shared`. */
  constructor(broker: BrokerView, log: OldLog, cluster: Lineage, own: KnownLog, shared: number) {
    this.#broker = broker;
    this.#log = log;
    this.#shared = shared;
    const reconciled = broker.basis.reconciliations.flatMap(({ logs, position }) =>
      logs.flatMap((extent): Source[] => {
        const end = sharedEnd(extent, cluster);
        return end === null ? [] : [[new KnownLog(end, extent, [extent.lacking]), position]];
      }),
    );
    this.#sources = [[own, shared], ...reconciled];
  }

  /** Returns the position of the message's job if the broker's own run has missed the message's queue; else 0. */
  async findJob(live: LiveMessage, record: Uint8Array, lineage: readonly EntryId[]): Promise<number> {
    if (lineage.length === 1) return 0;
    const queue = live.deadLetter?.originalDestination ?? live.destination;
    const message = readMessage(record, { position: live.position, destination: queue, deadLetter: null });
    const topic = message.topic ?? message.destination;
    const job = lineage.find(({ position }) => position === message.job);
    const source = job && this.#sources.find(([known]) => known.has(job));
    // The broker binds the stream of a topic whenever that gets a message.
    if (job === undefined || source === undefined || !isNamedTopic(topic) || isRetainedQueue(queue)) return 0;
    const [known, since] = source;
    const { head, replica } = this.#log;
    const old = [...replica.state.declarations.matching(topic)].filter((one) => one.queue === queue);
    if (old.length === 0 || old.some(({ position }) => known.has(entryIdAt(head, position)))) return 0;
    if (!this.#declared.has(topic))
      this.#declared.set(topic, (await this.#broker.ask(this.#shared, 'topics', [topic]))[0]!);
    // The broker runs a job as soon as it has it, but not before its time.
    const isReached = this.#declared
      .get(topic)!
      .some((one) => one.declaration.queue === queue && (one.position <= since || one.usedMs < message.timestampMs));
    return isReached ? 0 : job.position;
  }
}
