import type { LawCheck, QueueState, Scene } from '../law-check.ts';
import type { BrokerName } from '../run.ts';
import { policyOf } from './reference.ts';

interface Excess {
  readonly id: string;
  readonly queue: QueueState;
  readonly key: string;
}

/** A drawn limit in messages, bytes or milliseconds. */
function amountOf(value: unknown): number {
  if (typeof value !== 'string') return Number(value ?? Infinity);
  return parseInt(value) * (value.endsWith('KiB') ? 1024 : /\ds$/.test(value) ? 1000 : 1);
}

/**
 * Whether a reader gets around the policy of a topic with a stream of its own. The broker removes messages with a
 * delay, so the run goes on while a stream is too large. Streams of patterns are not checked.
 */
export function checkTopicLimits(scene: Scene): LawCheck {
  const findExceeded = (broker: BrokerName, { host, name, limits, topic, depth, bytes }: QueueState): string[] => {
    if (!name.startsWith('/dsub/') || limits === null) return [];
    const settings = scene.settingsSince(broker, scene.step).at(-1)!;
    const count = Math.max(limits.retain || Infinity, depth);
    // The newest message stays, whatever its size.
    const size = Math.max(limits.retainBytes || Infinity, depth > 1 ? bytes : 0);
    const retainFor = limits.retainForMs || Infinity;
    const amounts = Object.entries({ retain: count, maxMessages: count, retainBytes: size, maxBytes: size, retainFor });
    return (topic?.split(',') ?? []).flatMap((one) => {
      const policy = /[*>]/.test(one) ? undefined : policyOf(settings, host, one);
      return amounts.flatMap(([key, amount]) => (amount > (amountOf(policy?.[key]) || Infinity) ? key : []));
    });
  };

  const findAll = (): readonly Excess[] =>
    scene.brokers.flatMap((broker) =>
      [...(scene.queues(broker).after ?? [])].flatMap(([name, queue]) =>
        findExceeded(broker, queue).map((key) => ({ id: `${broker} ${name} ${key}`, queue, key })),
      ),
    );

  /**
   * The streams that exceed their limits. After the last step, a stream stays in this list only if every check finds
   * it, because the runs of schedules can keep one stream or another too large.
   */
  let lasting: readonly Excess[] = [];
  return {
    stepEnded() {
      const isOver = scene.step === scene.run.steps.length;
      lasting = findAll().filter(({ id }) => !isOver || lasting.some((earlier) => earlier.id === id));
    },
    isWaiting: () => lasting.length > 0,
    runEnded() {
      for (const { queue, key } of lasting) {
        const detail = `\`${key}\` of the topic's policy does not apply to ${JSON.stringify(queue)}`;
        scene.report({ rule: "the limits of a topic apply to its subscribers' streams", shape: key, detail });
      }
    },
  };
}
