import type { QueueCounters, QueueFeed } from '@lockstep/core';
import { runInTurns } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';

import { formatCommand, formatQuantity } from '../explain/wording.ts';
import { countBacklog } from '../history/backlog-growth.ts';
import { backlogMin, faultAlarmMs, formatLongerWait } from './alarm-policy.ts';
import { keepLargest } from './keep-largest.ts';
import { StalledQueues } from './stalled-queues.ts';
import type { StalledQueuesPorts } from './stalled-queues.ts';
import type { AlarmCondition } from './types.ts';

const checkIntervalMs = 10_000;
/** The cost of checking a queue, in the units of `Steps`. */
const queueCost = 5;
/** How long an alarm lasts after its queue has grown. */
const growthAlarmMs = 600_000;

export interface QueueAlarmsPorts extends StalledQueuesPorts {
  /** Whether this node is the master. Other nodes know no consumers. */
  readonly isMaster: () => boolean;
  /** Whether a link takes messages of the queue. The queue's backlog then raises `link-stuck`. */
  readonly hasRemoteDemand: (queue: string) => boolean;
  readonly followQueues: () => QueueFeed;
}

/** A queue that has grown since it was first observed. */
interface GrownQueue extends QueueCounters {
  readonly name: string;
  /** Monotonic time. */
  readonly grewAtMs: number;
}

/**
 * Raises the alarms about queues, on the master. Every ten seconds, it reads the queues that have changed. It reports
 * backlogs that grow without a consumer, and new dead letters. `StalledQueues` finds all other alarms. If both classes
 * have an alarm for a queue, only that of `StalledQueues` is raised.
 */
export class QueueAlarms {
  readonly #ports: QueueAlarmsPorts;
  #feed: QueueFeed | null = null;
  /** The backlogs of the queues that may cause an alarm. All dead letters count, also delayed ones. */
  readonly #backlogs = new Map<string, number>();
  readonly #grown = new Map<string, GrownQueue>();
  #stalled: StalledQueues;
  #findings: readonly AlarmCondition[] = [];
  #checkedAtMs = -Infinity;
  #isChecking = false;

  constructor(ports: QueueAlarmsPorts) {
    this.#ports = ports;
    this.#stalled = new StalledQueues(ports);
  }

  /** Returns the result of the latest check, and starts the next one when it is due. */
  check(): readonly AlarmCondition[] {
    const { clock, isMaster } = this.#ports;
    if (this.#isChecking) return this.#findings;
    if (!isMaster() || this.#feed?.isOpen() === false) {
      if (this.#feed !== null) this.#stalled = new StalledQueues(this.#ports);
      this.#feed = null;
      this.#backlogs.clear();
      this.#grown.clear();
      this.#findings = [];
    } else if (clock.monotonicMs() - this.#checkedAtMs >= checkIntervalMs) {
      this.#checkedAtMs = clock.monotonicMs();
      this.#isChecking = true;
      void this.#update();
    }
    return this.#findings;
  }

  async #update(): Promise<void> {
    const grown = await runInTurns(this.#ports.clock, this.#check());
    await this.#stalled.nameClients();
    const stalled = this.#stalled.findings;
    const explained = new Set(stalled.map(({ about }) => about));
    this.#findings = [...stalled, ...grown.filter(({ about }) => !explained.has(about))];
    this.#isChecking = false;
  }

  /** Returns the alarms for growth. */
  *#check(): Steps<readonly AlarmCondition[]> {
    const { clock, followQueues, hasRemoteDemand, isForDeadLetters, alarmAfterMs } = this.#ports;
    const now = clock.monotonicMs();
    const isFirst = this.#feed === null;
    for (const [name, queue] of (this.#feed ??= followQueues()).read()) {
      this.#observe(name, queue, isFirst, now);
      this.#stalled.observe(name, queue);
      yield queueCost;
    }
    const [withoutConsumer, withDeadLetters]: [GrownQueue[], GrownQueue[]] = [[], []];
    for (const queue of this.#grown.values()) {
      const afterMs = alarmAfterMs(queue.name) ?? faultAlarmMs;
      if (now - queue.grewAtMs >= growthAlarmMs || afterMs === Infinity) this.#grown.delete(queue.name);
      else if (isForDeadLetters(queue.name)) withDeadLetters.push(queue);
      // An `alarmAfter` above a minute says that the queue is meant to fill while no consumer runs.
      else if (afterMs <= faultAlarmMs && isAbandoned(queue) && !hasRemoteDemand(queue.name))
        withoutConsumer.push(queue);
      yield queueCost;
    }
    yield* this.#stalled.check();
    return [
      ...keepLargest(withoutConsumer).map((queue) => noConsumerAlarm(queue, this.#ports)),
      ...keepLargest(withDeadLetters).map(deadLetterAlarm),
    ];
  }

  #observe(name: string, queue: QueueCounters | undefined, isFirst: boolean, now: number): void {
    const holdsDeadLetters = this.#ports.isForDeadLetters(name);
    if (queue === undefined || queue.depth === 0 || !(holdsDeadLetters || isAbandoned(queue))) {
      this.#backlogs.delete(name);
      return void this.#grown.delete(name);
    }
    // A dead letter queue is observed as long as it holds messages, so a queue that is not in `#backlogs` was empty,
    // and its dead letters are new. The exception is the first check of a mastership, at which the dead letters may be
    // old.
    const before = this.#backlogs.get(name) ?? (holdsDeadLetters && !isFirst ? 0 : Infinity);
    const backlog = holdsDeadLetters ? queue.depth : countBacklog(queue);
    const grewAtMs = backlog > before ? now : this.#grown.get(name)?.grewAtMs;
    this.#backlogs.set(name, backlog);
    if (grewAtMs !== undefined) this.#grown.set(name, { name, grewAtMs, ...queue });
  }
}

function isAbandoned(queue: QueueCounters): boolean {
  return queue.consumers === 0 && countBacklog(queue) >= backlogMin && !queue.isStream;
}

function noConsumerAlarm(queue: GrownQueue, ports: QueueAlarmsPorts): AlarmCondition {
  const { name } = queue;
  const longerWait = formatLongerWait(ports, name, ports.oldestDueOf(name)?.ageMs ?? 0);
  return {
    code: 'no-consumer',
    severity: 'warning',
    about: name,
    reason: `${name} grows and has no consumer: ${formatQuantity(countBacklog(queue), 'message')} wait`,
    remedy: `start a consumer, or stop the senders and purge or delete the queue${longerWait}`,
  };
}

function deadLetterAlarm({ name, depth }: GrownQueue): AlarmCondition {
  return {
    code: 'dead-letters',
    severity: 'warning',
    about: name,
    reason: `messages become dead letters: ${formatQuantity(depth, 'message')} in ${name}`,
    remedy: `their header \`dead-letter-reason\` names the cause; when it is fixed, return them with ${formatCommand('retry', name, '')}`,
  };
}
