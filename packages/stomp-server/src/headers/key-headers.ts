import { headerRule, optionalHeader } from './header-rule.ts';
import type { HeaderTable } from './header-rule.ts';
import { choiceType, textType } from './header-type.ts';
import type { HeaderType } from './header-type.ts';

const shortText = textType(255);

/** A key must be valid UTF-8. Decoding turns every invalid byte into U+FFFD, so different keys would become equal. */
const keyType: HeaderType<string> = {
  allowed: `${shortText.allowed} in UTF-8`,
  parse: (value) => (value.includes('\ufffd') ? undefined : shortText.parse(value)),
};

export interface KeyHeaders {
  readonly name: string;
  readonly action: 'keep' | 'replace' | 'remove' | 'ask' | null;
  readonly alias: string;
}

/** Headers of a SEND with a key. */
export const keyHeaders: HeaderTable<KeyHeaders> = {
  name: headerRule(
    'lockstep-key',
    keyType,
    '',
    'The [key](../clients/keys.md#keys-in-stomp) by which one queue knows the message, as long as it is there.',
  ),
  action: optionalHeader(
    'lockstep-key-action',
    choiceType(['keep', 'replace', 'remove', 'ask']),
    'With `lockstep-key`: keep (the default) or replace the message that has the key. `remove` and `ask` send no message.',
  ),
  alias: headerRule(
    'lockstep-key-alias',
    keyType,
    '',
    'With `lockstep-key`: a second key of the message. If a later SEND keeps this message, the RECEIPT of that SEND has this second key.',
  ),
};

/**
 * Lockstep's client adds this header to a job of `submit`. It names the queue to which the job was submitted, and the
 * worker writes the job's states to the stream `QUEUE.job-states`.
 */
export const jobQueueHeader = 'job-handle-queue';
