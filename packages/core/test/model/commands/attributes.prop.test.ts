import { ByteReader } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';
import t from 'tap';
import { noAttributes, withTimestamp } from '../../../src/model/attributes.ts';
import type { MessageAttributes } from '../../../src/model/attributes.ts';
import {
  attributesBytesMax,
  decodeAttributes,
  encodeAttributes,
  readAttributes,
  writeAttributes,
} from '../../../src/model/commands/attributes.ts';
import { ByteWriter } from '../../../src/model/commands/byte-writer.ts';

const natural = fc.oneof(fc.nat({ max: 300 }), fc.maxSafeNat());
const text = fc.string({ unit: 'binary', maxLength: 30 });
const fields = {
  priority: fc.option(fc.nat({ max: 9 })),
  expiresAtMs: natural,
  ttlMs: fc.constant(0),
  group: text,
  groupSequence: fc.integer(),
  duplicateId: text,
  persistence: fc.constantFrom('yes', 'no', 'unsaid'),
  schedule: fc.option(
    fc.record({ delayMs: natural, periodMs: natural, repeat: natural, cron: text }, { noNullPrototype: true }),
  ),
};
/** Some of the fields. The others have their defaults. */
const attributes = fc
  .record(fields, { noNullPrototype: true, requiredKeys: [] })
  .map((some) => ({ ...noAttributes, ...some }) as MessageAttributes);

t.test('attributes are read as they were written, and the bytes after them are left', async (t) => {
  await fc.assert(
    fc.property(attributes, natural, (written, behind) => {
      const out = new ByteWriter(64);
      writeAttributes(out, written);
      const length = out.length;
      out.number(behind);
      const input = new ByteReader();
      input.start(out.view(0, out.length));
      t.same(readAttributes(input) ?? noAttributes, written);
      t.equal(input.number(), behind);
      t.ok(length <= attributesBytesMax(written));
      t.same(decodeAttributes(encodeAttributes(written)), written);
    }),
    { numRuns: 200 },
  );
});

t.test('a message without attributes takes one byte for them', async (t) => {
  const out = new ByteWriter(64);
  writeAttributes(out, null);
  t.same([out.length, attributesBytesMax(null)], [1, 1]);
  t.equal(decodeAttributes(encodeAttributes(null)), null);
});

t.test('decodeAttributes returns undefined for bytes that are not attributes', async (t) => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 40 }), (bytes) => {
      const decoded = decodeAttributes(bytes);
      if (decoded === undefined || decoded === null) return;
      t.same(decodeAttributes(encodeAttributes(decoded)), decoded);
    }),
    { numRuns: 500 },
  );
  t.equal(decodeAttributes(Uint8Array.of(64)), undefined, 'unknown fields');
  t.equal(decodeAttributes(Uint8Array.of(1, 10)), undefined, 'an invalid priority');
  t.equal(decodeAttributes(Uint8Array.of(0, 0)), undefined, 'a byte after the attributes');
});

t.test('a time to live counts from the message’s timestamp', async (t) => {
  t.same(withTimestamp({ ...noAttributes, ttlMs: 5 }, 100, Infinity), { ...noAttributes, expiresAtMs: 105 });
  t.equal(withTimestamp(null, 100, Infinity), null);
});
