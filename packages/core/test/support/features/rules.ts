import { defaultPolicy } from '../../../src/index.ts';
import type { DestinationPolicy } from '../../../src/index.ts';

export const dead = '/queue/ActiveMQ.DLQ';

/** Policies by destination. Others have the defaults, with 3 deliveries. */
const policies: Readonly<Record<string, Partial<DestinationPolicy>>> = {
  '/queue/b': { redeliveryDelay: 100, redeliveryBackoff: 2, redeliveryDelayMax: 300, expired: 'dead-letter' },
  '/queue/short': { maxMessages: 3, whenFull: 'reject', deadLetterQueue: null },
  '/queue/last': { maxMessages: 3, whenFull: 'drop-oldest', maxDeliveries: Infinity },
};

export function policyOf(destination: string): DestinationPolicy {
  return { ...defaultPolicy, maxDeliveries: 3, ...policies[destination] };
}

/** A selector is a letter that the body must contain. An empty one selects all messages. */
export function selects(selector: string, body: string): boolean {
  return body.includes(selector);
}

/** `*` matches one level, and `>` all further ones, even if there are none. */
export function isMatch(pattern: string, destination: string): boolean {
  const wanted = pattern.split(/[./]/);
  const actual = destination.split(/[./]/);
  for (const [i, level] of wanted.entries()) {
    if (level === '>') return true;
    if (level !== actual[i] && (level !== '*' || actual[i] === undefined)) return false;
  }
  return wanted.length === actual.length;
}

export function isTopic(destination: string): boolean {
  return destination.startsWith('/topic/');
}
