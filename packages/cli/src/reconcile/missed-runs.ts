import { readMessage } from '@lockstep/core';
import type { LiveMessage, RemoteInterest } from '@lockstep/core';
import { isNamedTopic, isRetainedQueue } from '@lockstep/kernel';
import { topicMatcher } from '@lockstep/node';
import type { BrokerAnswers } from '@lockstep/node';

import type { BrokerView } from './broker-view.ts';
import { entryIdAt, KnownLog, sharedEnd } from './compare-logs.ts';
import type { EntryId, Lineage } from './compare-logs.ts';
import type { OldLog } from './old-log.ts';

/** A log whose messages the broker has had, and the position in the broker's log from which it has had them. */
type Source = readonly [log: KnownLog, since: number];

interface MissedRun {
  /** The position of the schedule that has made this run. */
  readonly schedulePosition: number;
  /** The message of the run. Its `forLinks` names only the linked brokers that lack it. */
  readonly live: LiveMessage;
}

/**
 * The broker runs the schedules that it has from an old log itself, so the old log's runs are usually not imported.
 * This class finds the exceptions: runs to a topic that have reached a subscription which the broker lacked at its own
 * run. The subscription can also be at a linked broker.
 *
 * For example, a schedule at entry 12 sends to `/topic/news`, and the takeover keeps the entries up to 13. At the lost
 * site, a client makes a subscription at entry 15, and the schedule runs at entry 18. The broker runs the schedule too,
 * but without that subscription. So the run at 18 is imported for the subscription.
 */
export class MissedRuns {
  readonly #broker: BrokerView;
  readonly #log: OldLog;
  readonly #shared: number;
  readonly #sources: readonly Source[];
  readonly #declared = new Map<string, BrokerAnswers['topics'][number]>();
  /** What linked brokers asked for at the shared entry; null if the old log does not have the state at that entry. */
  readonly #interests: readonly RemoteInterest[] | null;

  /** `own`: the broker's log, which has the entries of `log` up to `shared`. */
  constructor(
    broker: BrokerView,
    log: OldLog,
    cluster: Lineage,
    own: KnownLog,
    shared: number,
    interests: readonly RemoteInterest[] | null,
  ) {
    this.#interests = interests;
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

  /**
   * Null: the message is not a run of a schedule, or the broker's own run has reached its queue or its linked brokers.
   */
  async find(live: LiveMessage, record: Uint8Array, lineage: readonly EntryId[]): Promise<MissedRun | null> {
    if (lineage.length === 1) return null;
    const queue = live.deadLetter?.originalDestination ?? live.destination;
    const message = readMessage(record, { position: live.position, destination: queue, deadLetter: null });
    const topic = message.topic ?? message.destination;
    const scheduleEntry = lineage.find(({ position }) => position === message.schedulePosition);
    const source = scheduleEntry && this.#sources.find(([known]) => known.has(scheduleEntry));
    // A run cannot miss the stream of a topic: the broker binds that stream whenever the topic gets a message.
    if (scheduleEntry === undefined || source === undefined || !isNamedTopic(topic) || isRetainedQueue(queue))
      return null;
    const [known, since] = source;
    if (live.forLinks !== undefined) {
      if (this.#interests === null || since !== this.#shared) return null;
      const asking = this.#interests.filter(({ destination }) => topicMatcher(destination)(topic));
      const forLinks = live.forLinks.filter((name) => asking.every(({ broker }) => broker !== name));
      return forLinks.length === 0 ? null : { schedulePosition: scheduleEntry.position, live: { ...live, forLinks } };
    }
    const { head, replica } = this.#log;
    const old = [...replica.state.declarations.matching(topic)].filter((one) => one.queue === queue);
    if (old.length === 0 || old.some(({ position }) => known.has(entryIdAt(head, position)))) return null;
    if (!this.#declared.has(topic))
      this.#declared.set(topic, (await this.#broker.ask(this.#shared, 'topics', [topic]))[0]!);
    // The broker has had the schedule from the position `since` on, and runs it when it is due. So the broker's own run
    // has reached a subscription that existed at `since`, or before the time of the run.
    const isReached = this.#declared
      .get(topic)!
      .some((one) => one.declaration.queue === queue && (one.position <= since || one.usedMs < message.timestampMs));
    return isReached ? null : { schedulePosition: scheduleEntry.position, live };
  }
}
