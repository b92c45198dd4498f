import { BudgetShare, InputBudget } from '@lockstep/kernel';
import { fc } from '@lockstep/testkit';
import t from 'tap';

import { MalformedData } from '../src/codec/data-reader.ts';
import { FrameSplitter } from '../src/codec/frame-splitter.ts';
import { decodeJavaText, encodeJavaText, javaTextToUtf8 } from '../src/codec/java-text.ts';
import { layouts } from '../src/codec/layouts.ts';
import { decodePrimitiveMap } from '../src/codec/primitive-map.ts';
import { decodeStructure } from '../src/codec/structures.ts';
import { jmsMessage, wireBytesOf } from './commands.ts';
import { requireSame } from './require-same.ts';
import type { WireFrame } from '../src/codec/frame-splitter.ts';
import type { AnyDraft, FieldType, StructureKind } from '../src/codec/layouts.ts';

const anyText = fc
  .array(fc.oneof(fc.nat(0x7f), fc.nat(0xffff), fc.integer({ min: 0xd800, max: 0xdfff })))
  .map((units) => String.fromCharCode(...units));
const anyBytes = fc.uint8Array().map((bytes) => Buffer.from(bytes));
const idKinds = ['ConnectionId', 'LocalTransactionId', 'XaTransactionId', 'Destination'] as const;

function valueOf(type: FieldType): fc.Arbitrary<unknown> {
  const anyId = (): fc.Arbitrary<unknown> => fc.oneof(...idKinds.map(structureOf));
  if (type === 'boolean') return fc.boolean();
  if (type === 'byte') return fc.integer({ min: -128, max: 127 });
  if (type === 'int') return fc.integer();
  if (type === 'long') return fc.maxSafeInteger();
  if (type === 'magic') return fc.constant(Buffer.from('ActiveMQ'));
  if (type === 'string' || type === 'name') return fc.option(anyText);
  if (type === 'bytes') return fc.option(anyBytes);
  if (type === 'exception') return fc.option(fc.record({ message: fc.option(anyText) }, { noNullPrototype: true }));
  if (type === 'list') return fc.option(fc.array(fc.option(anyId()), { maxLength: 2 }));
  return fc.option(type === 'any' ? anyId() : structureOf(type));
}

function structureOf(kind: StructureKind): fc.Arbitrary<AnyDraft> {
  const row = layouts[kind];
  const fields = { ...('isCommand' in row && { commandId: 'int', responseRequired: 'boolean' }), ...row.fields };
  const values = Object.fromEntries(Object.entries(fields).map(([name, type]) => [name, valueOf(type as FieldType)]));
  const variant = 'codes' in row && { variant: fc.constantFrom(...Object.keys(row.codes)) };
  return fc.record(
    { kind: fc.constant(kind), ...variant, ...values },
    { noNullPrototype: true },
  ) as fc.Arbitrary<AnyDraft>;
}

const anyStructure = fc.oneof(...(Object.keys(layouts) as StructureKind[]).map(structureOf));

/** Fails on any other error than `MalformedData`. */
function isAccepted(decode: () => unknown): boolean {
  try {
    decode();
    return true;
  } catch (error) {
    if (!(error instanceof MalformedData)) throw error;
    return false;
  }
}

t.test('each structure is decoded as it was encoded, and no beginning of it is accepted', async () => {
  const property = fc.property(anyStructure, fc.nat(), (structure, cut) => {
    const frame = wireBytesOf(structure).subarray(4);
    requireSame(decodeStructure(frame), structure);
    requireSame(
      isAccepted(() => decodeStructure(frame.subarray(0, cut % frame.length))),
      false,
    );
  });
  await fc.assert(property, { numRuns: 300 });
});

t.test('damaged bytes are decoded, or refused as malformed', async () => {
  const changes = fc.array(fc.tuple(fc.nat(), fc.constantFrom(0, 1, 11, 12, 0x7f, 0x80, 0xff)), { minLength: 1 });
  const property = fc.property(anyStructure, changes, anyBytes, (structure, damage, noise) => {
    const frame = wireBytesOf(structure).subarray(4);
    for (const [at, value] of damage) frame[at % frame.length] = value;
    for (const bytes of [frame, noise]) isAccepted(() => decodeStructure(bytes));
    isAccepted(() => decodePrimitiveMap(Buffer.concat([Buffer.from([0, 0, 0, 2, 0, 0, damage[0]![1]]), noise])));
  });
  await fc.assert(property, { numRuns: 300 });
});

t.test('any Java string survives its encoding', async (t) => {
  await fc.assert(fc.property(anyText, (text) => decodeJavaText(encodeJavaText(text)) === text));
  const isConverted = (text: string): boolean =>
    javaTextToUtf8(encodeJavaText(text))?.toString() === (/\p{Surrogate}/u.test(text) ? undefined : text);
  await fc.assert(fc.property(anyText, isConverted));
  t.equal(javaTextToUtf8(encodeJavaText('\0😀ä'))?.toString(), '\0😀ä');
  t.equal(encodeJavaText('\0😀').toString('hex'), 'c080eda0bdedb880');
});

function summaryOf({ bytes, length, dropped }: WireFrame): unknown {
  return [bytes.toString('base64'), length, dropped];
}

t.test('the frames do not depend on how the stream is cut, and the budget has what is kept', async () => {
  const sizes = fc.array(fc.constantFrom(0, 100, 20_000, 45_000, 70_000), { maxLength: 5 });
  const cuts = fc.array(fc.constantFrom(1, 3, 500, 16_000, 30_000), { minLength: 1 });
  const property = fc.property(sizes, cuts, (bodies, lengths) => {
    const sent = bodies.map((size, i) => wireBytesOf(jmsMessage({ content: Buffer.alloc(size, i + 1) })));
    const stream = Buffer.concat(sent);
    const budget = new InputBudget(50_000);
    const splitter = new FrameSplitter(50_000, Object.assign(new BudgetShare(budget), { reserve: () => true }));
    const frames: WireFrame[] = [];
    for (let at = 0, i = 0; at < stream.length; i++) {
      splitter.feed(stream.subarray(at, (at += lengths[i] ?? 9000)));
      for (let frame = splitter.next(); frame !== null; frame = splitter.next()) frames.push(frame);
    }
    const expected = sent.map((bytes): WireFrame => {
      const dropped = bytes.length > 50_000 ? 'too-large' : null;
      return { bytes: bytes.subarray(4, dropped ? 4 + 16_384 : undefined), length: bytes.length - 4, dropped };
    });
    requireSame(frames.map(summaryOf), expected.map(summaryOf));
    requireSame(budget.used, 0);
  });
  await fc.assert(property);
});

t.test('structures and maps that are nested without end are refused', async (t) => {
  let message = jmsMessage();
  for (let depth = 0; depth < 50; depth++) message = jmsMessage({ dataStructure: message });
  t.throws(() => decodeStructure(wireBytesOf(message).subarray(4)), /more than 128 structures/);
  const lists = Buffer.from(`000000010000${'0c00000001'.repeat(10_000)}00`, 'hex');
  t.throws(() => decodePrimitiveMap(lists), /nested more than 32 deep/);
});

t.test('the class that a client names in an exception is dropped', async (t) => {
  const ack = wireBytesOf({ kind: 'MessageAck', poisonCause: { className: 'org.example.Gadget', message: 'failed' } });
  const decoded = decodeStructure(ack.subarray(4));
  t.strictSame(decoded.kind === 'MessageAck' && decoded.poisonCause, { message: 'failed' });
});

t.test('names that end alike are told apart', async () => {
  const names = fc.array(fc.tuple(anyText, fc.constantFrom('', '-1700000000000-1:1')).map((parts) => parts.join('')));
  const property = fc.property(names, (list) => {
    for (const value of ['a', 'b', 'é', ...list].flatMap((name) => [name, `${name}-1700000000000-1:1`])) {
      const id = { kind: 'ConnectionId', value } as const;
      requireSame(decodeStructure(wireBytesOf(id).subarray(4)), id);
    }
  });
  await fc.assert(property);
});
