import { describeValue } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import type { KeyOptions } from './api/sending.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList } from './connection/client-connection.ts';

export const KEY_HEADER = 'lockstep-key';
export const ALIAS_HEADER = 'lockstep-key-alias';

/** What the RECEIPT of a SEND says about its key. */
export interface KeyReceipt {
  readonly result: 'stored' | 'kept' | 'removed' | 'present' | 'outdated' | 'absent';
  /** The alias of the message that the queue has kept. */
  readonly alias: string | undefined;
}

/** @throws StompClientError */
export function headersOfKey(call: string, key: unknown, action: string, broker: BrokerAbilities): HeaderList {
  if (typeof key !== 'string' || key === '')
    throw new StompClientError('misuse', `${call}: the key must be a string, not ${describeValue(key)}`);
  if (!broker.isLockstep) throw lacksKeys(call, broker);
  const name = [KEY_HEADER, key] as const;
  return action === 'keep' ? [name] : [name, ['lockstep-key-action', action]];
}

/** The headers for options with `key` or `ifExists`. @throws StompClientError */
export function keyOptionHeaders(
  call: string,
  { key, ifExists = 'keep' }: KeyOptions,
  broker: BrokerAbilities,
): HeaderList {
  if (ifExists !== 'keep' && ifExists !== 'replace')
    throw new StompClientError('misuse', `${call}: ifExists must be 'keep' or 'replace', not ${String(ifExists)}`);
  return headersOfKey(call, key, ifExists, broker);
}

export function lacksKeys(call: string, broker: BrokerAbilities): StompClientError {
  return broker.lacks(call, 'know a message by its key', 'Use Lockstep 0.10 or newer.');
}
