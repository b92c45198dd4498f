// What a request does with its key (ADR 0057). In all functions, `queue` is undefined if the queue has no messages.
import type { KeyNames, KeyResult, MessageKey } from '../../model/message-key.ts';
import type { Queue } from '../queues/queue.ts';
import type { MessageKeys } from './message-keys.ts';

/** Lets the queue's list find a current message that has one of the names. */
function findCurrent({ keys, list, isStream }: Queue, { name, alias }: KeyNames): boolean {
  if (keys === null || isStream) return false;
  const position = keys.positionOf(name) ?? (alias === '' ? undefined : keys.positionOf(alias));
  return position !== undefined && list.find(position);
}

export function askKey(queue: Queue | undefined, name: string): KeyResult {
  if (queue?.keys?.positionOf(name) !== undefined) return { outcome: 'present' };
  return { outcome: queue?.keys?.hasSuperseded(name) === true ? 'outdated' : 'absent' };
}

/** Returns the result of a SEND that would change nothing; null: it would change the queue. */
export function findUnchanged(keys: MessageKeys, queue: Queue | undefined, key: MessageKey): KeyResult | null {
  if (queue === undefined || !findCurrent(queue, key)) return key.action === 'remove' ? { outcome: 'absent' } : null;
  if (key.action !== 'keep' || queue.list.position < keys.doubtfulBelow) return null;
  return { outcome: 'kept', alias: queue.list.found.key!.alias };
}

/** Takes the key's name and alias from the messages that have them, before a SEND changes the queue. */
export function freeKey(keys: MessageKeys, queue: Queue | undefined, key: MessageKey): void {
  if (queue === undefined) return;
  while (findCurrent(queue, key)) {
    const { name, alias } = queue.list.found.key!;
    // With `keep`, the old message only loses its key. `keep` gets here only if a lost entry may have removed that
    // message (`MessageKeys.doubtfulBelow`), and must never remove one itself.
    keys.setFound(queue, key.action === 'keep' ? undefined : { name, alias, isSuperseded: true });
  }
}

/**
 * Gives the key to a new message, if the message has entered the queue, the queue is not a stream, and no current
 * message has the key.
 */
export function giveKey(keys: MessageKeys, queue: Queue | undefined, position: number, key: MessageKey): void {
  if (queue === undefined || queue.isStream) return;
  const { name, alias, action } = key;
  const isSuperseded = action === 'outdated';
  if (!isSuperseded && findCurrent(queue, key)) return;
  if (queue.list.find(position)) keys.setFound(queue, { name, alias, isSuperseded });
}
