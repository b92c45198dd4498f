import { hostOf } from '@lockstep/kernel';
import type { QueueStatus } from '@lockstep/core';
import type { Clock } from '@lockstep/kernel';

import { formatCommand, formatQuantity } from '../explain/wording.ts';
import type { AlarmCondition } from './types.ts';

const checkIntervalMs = 10_000;
/** Number of queues checked before messages get a turn; takes a millisecond or two. */
const queuesPerTurn = 2000;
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
  readonly eachQueue: () => Iterable<QueueStatus>;
  readonly isForDeadLetters: (queue: string) => boolean;
}

interface QueueObservation {
  readonly depth: number;
  /** Monotonic time; null if the queue has not grown since it was first observed. */
  readonly grewAtMs: number | null;
}

/**
 * Detects queues that grow without a consumer, and growing dead letter queues. Checks all queues every ten seconds, in
 * batches.
 */
export class QueueAlarms {
  readonly #ports: QueueAlarmsPorts;
  /** Queues that may cause an alarm; null before this master's first check. */
  #observations: ReadonlyMap<string, QueueObservation> | null = null;
  #findings: readonly AlarmCondition[] = [];
  #checkedAtMs = -Infinity;

  constructor(ports: QueueAlarmsPorts) {
    this.#ports = ports;
  }

  /** Returns the result of the latest check, and starts the next one when it is due. */
  check(): readonly AlarmCondition[] {
    const { clock, isMaster } = this.#ports;
    if (!isMaster()) {
      this.#observations = null;
      this.#findings = [];
    } else if (clock.monotonicMs() - this.#checkedAtMs >= checkIntervalMs) {
      this.#checkedAtMs = clock.monotonicMs();
      void this.#check();
    }
    return this.#findings;
  }

  async #check(): Promise<void> {
    const { clock, eachQueue, isForDeadLetters } = this.#ports;
    const now = clock.monotonicMs();
    const observations = new Map<string, QueueObservation>();
    const [withoutConsumer, withDeadLetters]: [QueueStatus[], QueueStatus[]] = [[], []];
    let checkedCount = 0;
    for (const queue of eachQueue()) {
      if (++checkedCount % queuesPerTurn === 0) await new Promise<void>((resolve) => void clock.setTimer(0, resolve));
      const { name, depth, consumers } = queue;
      const holdsDeadLetters = isForDeadLetters(name);
      if (depth === 0 || (!holdsDeadLetters && (consumers > 0 || depth < depthMin || queue.stream !== undefined)))
        continue;
      const previous = this.#observations?.get(name);
      // Queues of dead letters are observed as long as they hold any, so this one was empty.
      const isNew = previous === undefined && holdsDeadLetters && this.#observations !== null;
      const hasGrown = isNew || (previous !== undefined && depth > previous.depth);
      const grewAtMs = hasGrown ? now : (previous?.grewAtMs ?? null);
      observations.set(name, { depth, grewAtMs });
      if (grewAtMs === null) continue;
      if (!holdsDeadLetters) withoutConsumer.push(queue);
      else if (now - grewAtMs < deadLetterMs) withDeadLetters.push(queue);
    }
    this.#observations = observations;
    this.#findings = [
      ...deepest(withoutConsumer).map(noConsumerAlarm),
      ...deepest(withDeadLetters).map(deadLetterAlarm),
    ];
  }
}

/** The limit applies to each virtual host, so that none displaces the alarms of another. */
function deepest(queues: readonly QueueStatus[]): readonly QueueStatus[] {
  const counts = new Map<string, number>();
  return queues
    .toSorted((a, b) => b.depth - a.depth)
    .filter(({ name }) => {
      const host = hostOf(name);
      return counts.set(host, (counts.get(host) ?? 0) + 1).get(host)! <= alarmsMax;
    });
}

function noConsumerAlarm({ name, depth }: QueueStatus): AlarmCondition {
  return {
    code: 'no-consumer',
    severity: 'warning',
    about: name,
    reason: `${name} grows and has no consumer: ${formatQuantity(depth, 'message')} ${depth === 1 ? 'waits' : 'wait'}`,
    remedy: 'start a consumer, or stop the senders and purge or delete the queue',
  };
}

function deadLetterAlarm({ name, depth }: QueueStatus): AlarmCondition {
  return {
    code: 'dead-letters',
    severity: 'warning',
    about: name,
    reason: `messages become dead letters: ${formatQuantity(depth, 'message')} in ${name}`,
    remedy: `their header \`dead-letter-reason\` names the cause; when it is fixed, return them with ${formatCommand('retry', name, '')}`,
  };
}
