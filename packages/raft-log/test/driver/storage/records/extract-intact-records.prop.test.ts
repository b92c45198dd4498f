import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import {
  checksumOfRegister,
  emptyRegister,
  registerAfterU32,
  registerAfterZeros,
} from '../../../../src/driver/storage/crc-register.ts';
import { makeEntry, parseRecords } from '../../../../src/driver/storage/index.ts';
import { registerAfterRecord } from '../../../../src/driver/storage/record.ts';
import { extractIntactRecords } from '../../../../src/driver/storage/records/read-live.ts';
import type { RecordPiece, RecordRun } from '../../../../src/driver/storage/records/read-live.ts';
import { nextSourceId } from '../../../../src/driver/storage/records/byte-source.ts';
import { entryKind } from '../../../../src/node/index.ts';

const bodies = fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.uint8Array({ minLength: 900, maxLength: 1100 }));

t.test('the checksum of zeros and numbers can be computed without their bytes', async (t) => {
  await fc.assert(
    fc.property(bodies, fc.nat(3_000_000), fc.nat(0xffff_ffff), (bytes, zeros, value) => {
      const number = Buffer.alloc(4);
      number.writeUInt32LE(value);
      const register = ~crc32(bytes);
      t.equal(
        checksumOfRegister(registerAfterU32(registerAfterZeros(register, zeros), value)),
        crc32(Buffer.concat([bytes, Buffer.alloc(zeros), number])),
      );
    }),
    { numRuns: 50 },
  );
});

interface Case {
  readonly body: Uint8Array;
  /** The number of unwanted bytes before the record. */
  readonly gap: number;
  readonly skipped: number;
  /** The offsets of changed bytes. */
  readonly rot: readonly number[];
}

const cases = fc.array(
  fc.record({
    body: bodies,
    gap: fc.constantFrom(0, 0, 0, 32),
    skipped: fc.constantFrom(0, 0, 3),
    rot: fc.oneof(
      { weight: 8, arbitrary: fc.constant<number[]>([]) },
      { weight: 1, arbitrary: fc.array(fc.nat(2000), { maxLength: 3 }) },
    ),
  }),
  { minLength: 1, maxLength: 40 },
);

/** The run as it is on the disk, and its unchanged records. */
function layOut(list: readonly Case[]): { run: RecordRun; bytes: Buffer; intact: Map<number, Uint8Array> } {
  const source = { id: nextSourceId(), path: 'file', stableEnd: 0, read: () => Promise.resolve(0) };
  const run: RecordRun = { source, offset: 1000, end: 1000, positions: [], spans: [] };
  const parts: Uint8Array[] = [];
  const intact = new Map<number, Uint8Array>();
  let position = 2 ** 33;
  for (const { body, gap, skipped, rot } of list) {
    position += 1 + skipped;
    const { record } = makeEntry(position, 5, entryKind.command, body);
    const found = Buffer.from(record);
    for (const at of rot) found[at % found.length]! ^= 1 + (at % 255);
    if (found.equals(record)) intact.set(position, record);
    parts.push(new Uint8Array(gap).fill(7), found);
    const offset = run.end + gap;
    run.end = offset + found.length;
    run.positions.push(position);
    run.spans.push({ source, offset, limit: run.end });
  }
  return { run, bytes: Buffer.concat(parts), intact };
}

t.test('the intact records of a run are returned in order, and the positions of the others are listed', async (t) => {
  await fc.assert(
    fc.property(cases, fc.constantFrom(0, 0, 0, 50), (list, cutOff) => {
      const { run, bytes, intact } = layOut(list);
      const read = bytes.subarray(0, Math.max(0, bytes.length - cutOff));
      const whole = run.positions.filter((_, i) => run.spans[i]!.limit - run.offset <= read.length);
      const wanted = whole.filter((position) => intact.has(position));
      const pieces: RecordPiece[] = [];
      const doubtful: number[] = [];
      extractIntactRecords(run, read, pieces, doubtful);
      const found = pieces.flatMap(({ bytes }) => parseRecords(bytes));
      t.strictSame(
        found.map(({ index }) => index),
        wanted,
      );
      t.ok(found.every(({ index, record }) => Buffer.from(intact.get(index)!).equals(record)));
      t.strictSame(
        pieces.map(({ first }) => first),
        pieces.map(({ bytes }) => parseRecords(bytes)[0]!.index),
      );
      t.strictSame(
        doubtful,
        run.positions.filter((position) => !wanted.includes(position)),
      );
    }),
    { numRuns: 200 },
  );
});

t.test('the checksum of several records can be computed from their own checksums', async (t) => {
  await fc.assert(
    fc.property(fc.array(bodies, { minLength: 1, maxLength: 20 }), (list) => {
      const records = list.map((body, i) => makeEntry(i + 1, 3, entryKind.command, body).record);
      const bytes = Buffer.concat(records);
      let register = emptyRegister;
      let offset = 0;
      for (const { length } of records) {
        register = registerAfterRecord(register, bytes, offset);
        offset += length;
      }
      t.equal(checksumOfRegister(register), crc32(bytes));
    }),
  );
});
