import { decodeText, encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

import type { ByteWriter } from '../model/commands/byte-writer.ts';

const states = ['kept', 'ended', 'deleted'] as const;

/**
 * A durable subscription that a link has at another product. The log records it before it is made there, so that each
 * later master can resume or delete it.
 */
export interface KeptSubscription {
  /** Its name at the other broker. No name is used twice. */
  readonly name: string;
  readonly link: string;
  /** A topic or a pattern, without the `@host` that names a virtual host. */
  readonly topic: string;
  /**
   * - `kept`: the link wants the subscription.
   * - `ended`: the link does not want it any more, and must delete it at the other broker.
   * - `deleted`: only in a log entry, which then removes the record.
   */
  readonly state: (typeof states)[number];
}

export function writeKeptSubscription(out: ByteWriter, { name, link, topic, state }: KeptSubscription): void {
  out.byte(states.indexOf(state));
  for (const text of [name, link, topic]) out.prefixed(encodeText(text));
}

export function readKeptSubscription(input: ByteReader): KeptSubscription {
  const state = states[input.byte()]!;
  const name = decodeText(input.prefixed());
  const link = decodeText(input.prefixed());
  return { name, link, topic: decodeText(input.prefixed()), state };
}
