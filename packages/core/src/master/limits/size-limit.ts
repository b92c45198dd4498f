// The limit of a queue or a stream in one form, for the actions of operators that put many messages there at once.
import type { MessageTotals } from '../../model/status.ts';
import type { BrokerOptions } from '../../model/options.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';
import { keepsNewMessagesOut } from './queue-limits.ts';

/** What a queue does while it is over its limit: it keeps new messages out, or removes its oldest in one of two ways. */
export type LimitEffect = 'refuses' | 'destroys' | 'dead-letters';

/** A maximum of Infinity means none. */
export interface SizeLimit extends MessageTotals {
  readonly isOfStream: boolean;
  readonly effect: LimitEffect;
  /** False: the messages that consumers hold do not count. */
  readonly countUnacknowledged: boolean;
}

/** The messages for which a limit has no room. */
export interface LimitExcess {
  readonly queue: string;
  readonly messages: number;
  /** For people, such as `maxMessages: 5`. */
  readonly limit: string;
  readonly effect: LimitEffect;
}

export function sizeLimitOf(state: ReplicatedState, options: BrokerOptions, queue: string): SizeLimit {
  const policy = options.policyOf(queue);
  if (state.messages.streams.isStream(queue) || isStreamByPolicy(options, queue)) {
    const messages = policy.retain || Infinity;
    const bytes = policy.retainBytes || Infinity;
    return { messages, bytes, isOfStream: true, effect: 'destroys', countUnacknowledged: true };
  }
  const { maxMessages, maxBytes, whenFull, deadLetterQueue, countUnacknowledged } = policy;
  const removes = whenFull === 'dead-letter' && (deadLetterQueue ?? queue) !== queue ? 'dead-letters' : 'destroys';
  const effect = keepsNewMessagesOut(policy) ? 'refuses' : removes;
  return { messages: maxMessages, bytes: maxBytes, isOfStream: false, effect, countUnacknowledged };
}

/** Names the key of the policy that a queue with this many messages and bytes exceeds; null: it is within its limit. */
export function nameExceeded(limit: SizeLimit, messages: number, bytes: number): string | null {
  if (messages > limit.messages) return `${limit.isOfStream ? 'retain' : 'maxMessages'}: ${limit.messages}`;
  return bytes > limit.bytes ? `${limit.isOfStream ? 'retainBytes' : 'maxBytes'}: ${limit.bytes}` : null;
}
