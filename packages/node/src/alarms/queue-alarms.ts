import type { QueueCounters, QueueFeed } from '@lockstep/core';
import { hostOf, runInTurns } from '@lockstep/kernel';
import type { Clock, Steps } from '@lockstep/kernel';

import { formatCommand, formatQuantity } from '../explain/wording.ts';
import type { AlarmCondition } from './types.ts';

const checkIntervalMs = 10_000;
/** To check a queue, in the units of `Steps`. */
const queueCost = 5;
/** Fewer messages may wait for a consumer that is about to connect. */
const depthMin = 1000;
/** How long the alarm lasts after the latest dead letter. */
const deadLetterMs = 600_000;
/** Maximum for each kind of alarm; the deepest queues are reported. */
const alarmsMax = 20;

export interface QueueAlarmsPorts {
  readonly clock: Clock;
  /** Whether this node is the master. Other nodes know no consumers. */
  readonly isMaster: () => boolean;
  readonly followQueues: () => QueueFeed;
  readonly isForDeadLetters: (queue: string) => boolean;
}

/** A queue that has grown since it was first observed. */
interface GrownQueue extends QueueCounters {
  readonly name: string;
  /** Monotonic time. */
  readonly grewAtMs: number;
}

/**
 * Detects queues that grow without a consumer, and growing dead letter queues. Every ten seconds, it checks the queues that
 * have changed.
 */
export class QueueAlarms {
  readonly #ports: QueueAlarmsPorts;
  #feed: QueueFeed | null = null;
  /** The depths of the queues that may cause an alarm. */
  readonly #depths = new Map<string, number>();
  readonly #grown = new Map<string, GrownQueue>();
  #findings: readonly AlarmCondition[] = [];
  #checkedAtMs = -Infinity;
  #isChecking = false;

  constructor(ports: QueueAlarmsPorts) {
    this.#ports = ports;
  }

  /** Returns the result of the latest check, and starts the next one when it is due. */
  check(): readonly AlarmCondition[] {
    const { clock, isMaster } = this.#ports;
    if (this.#isChecking) return this.#findings;
    if (!isMaster() || this.#feed?.isOpen() === false) {
      this.#feed = null;
      this.#depths.clear();
      this.#grown.clear();
      this.#findings = [];
    } else if (clock.monotonicMs() - this.#checkedAtMs >= checkIntervalMs) {
      this.#checkedAtMs = clock.monotonicMs();
      this.#isChecking = true;
      void runInTurns(clock, this.#check());
    }
    return this.#findings;
  }

  *#check(): Steps {
    const { clock, followQueues, isForDeadLetters } = this.#ports;
    const now = clock.monotonicMs();
    const isFirst = this.#feed === null;
    for (const [name, queue] of (this.#feed ??= followQueues()).read()) {
      this.#observe(name, queue, isFirst, now);
      yield queueCost;
    }
    const [withoutConsumer, withDeadLetters]: [GrownQueue[], GrownQueue[]] = [[], []];
    for (const queue of this.#grown.values()) {
      const holdsDeadLetters = isForDeadLetters(queue.name);
      if (holdsDeadLetters ? now - queue.grewAtMs >= deadLetterMs : !isAbandoned(queue)) this.#grown.delete(queue.name);
      else (holdsDeadLetters ? withDeadLetters : withoutConsumer).push(queue);
      yield queueCost;
    }
    this.#findings = [
      ...deepest(withoutConsumer).map(noConsumerAlarm),
      ...deepest(withDeadLetters).map(deadLetterAlarm),
    ];
    this.#isChecking = false;
  }

  #observe(name: string, queue: QueueCounters | undefined, isFirst: boolean, now: number): void {
    const holdsDeadLetters = this.#ports.isForDeadLetters(name);
    if (queue === undefined || queue.depth === 0 || !(holdsDeadLetters || isAbandoned(queue))) {
      this.#depths.delete(name);
      return void this.#grown.delete(name);
    }
    // Queues of dead letters are observed as long as they hold any, so an unknown one was empty.
    const before = this.#depths.get(name) ?? (holdsDeadLetters && !isFirst ? 0 : Infinity);
    const grewAtMs = queue.depth > before ? now : this.#grown.get(name)?.grewAtMs;
    this.#depths.set(name, queue.depth);
    if (grewAtMs !== undefined) this.#grown.set(name, { name, grewAtMs, ...queue });
  }
}

function isAbandoned({ depth, consumers, isStream }: QueueCounters): boolean {
  return consumers === 0 && depth >= depthMin && !isStream;
}

/** The limit applies to each virtual host, so that none displaces the alarms of another. */
function deepest(queues: readonly GrownQueue[]): readonly GrownQueue[] {
  const counts = new Map<string, number>();
  return queues
    .toSorted((a, b) => b.depth - a.depth)
    .filter(({ name }) => {
      const host = hostOf(name);
      return counts.set(host, (counts.get(host) ?? 0) + 1).get(host)! <= alarmsMax;
    });
}

function noConsumerAlarm({ name, depth }: GrownQueue): AlarmCondition {
  return {
    code: 'no-consumer',
    severity: 'warning',
    about: name,
    reason: `${name} grows and has no consumer: ${formatQuantity(depth, 'message')} ${depth === 1 ? 'waits' : 'wait'}`,
    remedy: 'start a consumer, or stop the senders and purge or delete the queue',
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
