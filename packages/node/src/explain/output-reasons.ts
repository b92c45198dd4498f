import { formatClient } from './consumer-text.ts';
import type { ConsumerDescription } from './consumer-text.ts';
import type { Reason, SubscriptionsInput } from './types.ts';
import { formatDuration, formatQuantity } from './wording.ts';

/** A shorter wait for the output pool is not reported: it also occurs in a busy node whose clients all read. */
const noticeableMs = 250;

/** These reasons say that a consumer holds messages, although those messages may not have left the node yet. */
const holderCodes: ReadonlySet<Reason['code']> = new Set(['windows-full', 'all-held', 'held']);

/**
 * Adds a reason for each node whose output pool keeps messages from clients that would read them. The added reason
 * replaces those that blame these clients for holding messages.
 */
export function withOutputReasons(reasons: readonly Reason[], { nodes }: SubscriptionsInput): readonly Reason[] {
  const starved = new Set<string | null>();
  const added = nodes.flatMap(({ node, subscriptions }): readonly Reason[] => {
    const waiting = subscriptions
      .filter((one) => (one.outputWaitMs ?? 0) >= noticeableMs)
      .toSorted((one, other) => other.outputWaitMs! - one.outputWaitMs!);
    const [longest] = waiting;
    if (longest === undefined) return [];
    for (const one of waiting) starved.add(one.session);
    const count = new Set(waiting.map((one) => one.session)).size;
    const forMs = longest.outputWaitMs!;
    const others = count === 1 ? '' : `, and so do those for ${formatQuantity(count - 1, 'other client')}`;
    const text = `the next message for ${formatClient({ ...longest, node })} has waited for ${formatDuration(forMs)} in the node${others}: output that clients have not read fills the node's buffers. Find those clients with \`lockstep connections\` and lower their prefetch-count, or give the node more memory (limits.processBytes)`;
    return [{ code: 'output-full', text, node, session: longest.session, client: longest.client, count, forMs }];
  });
  if (added.length === 0) return reasons;
  const blamesStarved = (reason: Reason): boolean => {
    const named = (reason['consumers'] ?? [reason['consumer']]) as readonly (ConsumerDescription | undefined)[];
    return named.every((consumer) => consumer !== undefined && starved.has(consumer.session));
  };
  const isWrong = (reason: Reason): boolean =>
    reason.code === 'moving' || (holderCodes.has(reason.code) && blamesStarved(reason));
  return [...added, ...reasons.filter((reason) => !isWrong(reason))];
}
