// A JMS client with one consumer, for tests.
import { ackTypes } from '../src/codec/layouts.ts';
import { TranslationBench } from './bench.ts';
import { firstConsumer, ordersQueue } from './commands.ts';
import type { Draft } from '../src/codec/layouts.ts';

const waits = { commandId: 5, responseRequired: true };

export function consumerInfo(prefetch: number): Draft<'ConsumerInfo'> {
  return { kind: 'ConsumerInfo', ...waits, consumerId: firstConsumer, destination: ordersQueue, prefetch };
}

export async function consuming(
  prefetch: number,
  ...more: Parameters<typeof TranslationBench.loggedIn>
): Promise<TranslationBench> {
  const bench = await TranslationBench.loggedIn(...more);
  bench.client(consumerInfo(prefetch));
  await bench.frames();
  bench.answer();
  bench.commands();
  return bench;
}

/** Acknowledges the range from the first to the last of these ids. */
export function ack(type: keyof typeof ackTypes, ids: readonly Draft<'MessageId'>[]): Draft<'MessageAck'> {
  const range = { firstMessageId: ids[0]!, lastMessageId: ids.at(-1)!, messageCount: ids.length };
  return { kind: 'MessageAck', consumerId: firstConsumer, ackType: ackTypes[type], ...range };
}
