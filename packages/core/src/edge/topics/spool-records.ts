import { ByteReader } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { readAttributes, writeAttributes } from '../../model/commands/attributes.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { copyBytes } from '../../model/copy-bytes.ts';
import type { Message } from '../../model/effects.ts';
import type { SessionKey } from '../../protocol/messages.ts';

/** A topic message with all that decides which subscribers get it: see `TopicFanOut.publish`. */
export interface SpoolRecord {
  readonly message: Message;
  readonly ownNumber: number;
  readonly from: SessionKey;
}

/** The records of a block. Null: no subscriber needs that one any more. */
export type SpoolRecords = (SpoolRecord | null)[];

/** Only the process that writes a block reads it, so the format has no version. `bytes`: about the result's size. */
export function encodeRecords(records: Readonly<SpoolRecords>, bytes: number): Uint8Array {
  const out = new ByteWriter(0);
  out.into(new Uint8Array(bytes), 0);
  for (const record of records) {
    out.byte(record === null ? 0 : 1);
    if (record === null) continue;
    const { message, ownNumber, from } = record;
    out.number(ownNumber === Infinity ? 0 : ownNumber + 1);
    out.number(from);
    out.number(message.position);
    out.text(message.volatileId ?? '');
    out.text(message.destination);
    out.number(message.timestampMs);
    out.byte(message.envelope);
    out.prefixed(message.headerBlock);
    out.prefixed(message.body);
    writeAttributes(out, message.attributes);
    out.number(message.schedulePosition ?? 0);
    out.byte(message.isRepeated === true ? 1 : 0);
  }
  return out.view(0, out.length);
}

/** The messages have copies of their bytes, so that one of them does not keep the whole block alive. */
export function decodeRecords(block: Uint8Array): SpoolRecords {
  const input = new ByteReader(block);
  const records: SpoolRecords = [];
  while (input.at < input.end) {
    if (input.byte() === 0) {
      records.push(null);
      continue;
    }
    const ownNumber = (input.number() || Infinity) - 1;
    const from = input.number();
    const message: Message = {
      position: input.number() as LogPosition | 0,
      volatileId: input.text() || null,
      destination: input.text(),
      timestampMs: input.number(),
      envelope: input.byte(),
      headerBlock: copyBytes(input.prefixed()),
      body: copyBytes(input.prefixed()),
      attributes: readAttributes(input),
      deadLetter: null,
      schedulePosition: input.number(),
      isRepeated: input.byte() === 1,
    };
    records.push({ message, ownNumber, from });
  }
  return records;
}
