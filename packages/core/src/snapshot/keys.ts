import { assert } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

import type { ByteWriter } from '../model/commands/byte-writer.ts';
import type { StoredKey } from '../model/message-key.ts';
import type { MessageKeys } from '../state/keys/message-keys.ts';
import type { MessageChunk } from '../state/messages/message-chunk.ts';
import type { Queue } from '../state/queues/queue.ts';

type PlacedKey = readonly [position: number, key: StoredKey];

export function* listKeys(chunks: readonly MessageChunk[]): Generator<PlacedKey, void> {
  for (const { keys, positions, used } of chunks) {
    if (keys === null) continue;
    for (let slot = 0; slot < used; slot++) {
      const key = keys[slot];
      if (key !== undefined) yield [positions[slot]!, key];
    }
  }
}

export function writeKey(out: ByteWriter, [position, { name, alias, isSuperseded }]: PlacedKey): void {
  out.number(position);
  out.text(name);
  out.text(alias);
  out.byte(isSuperseded ? 1 : 0);
}

/** Reads the rest of a section into a queue that has the messages already. */
export function readKeys(input: ByteReader, keys: MessageKeys, queue: Queue | null): void {
  while (input.at < input.end) {
    assert(queue?.list.find(input.number()) === true, 'the snapshot has a key without a message');
    keys.setFound(queue, { name: input.text(), alias: input.text(), isSuperseded: input.byte() === 1 });
  }
}
