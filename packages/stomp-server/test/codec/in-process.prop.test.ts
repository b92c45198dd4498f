/** The shortcuts between a session and a translation in the same process give what writer and parser would. */
import { deepStrictEqual, strictEqual } from 'node:assert';

import { fc } from '@lockstep/testkit';
import t from 'tap';

import { buildFrame, encodeFrame, FrameParser, FrameWriter } from '../../src/codec/index.ts';
import { toPlainFrame } from './support.ts';
import type { Frame } from '../../src/codec/index.ts';

const unit = fc.constantFrom('a', 'c', ' ', ':', '\\', '\n', '\r', '\0', 'é', '😀', '\ud800');
const text = fc.oneof(
  fc.string({ unit, minLength: 1 }),
  fc.string({ unit: fc.constantFrom('a', ':'), minLength: 1, maxLength: 200, size: 'max' }),
  fc.constant('long'.repeat(1000)),
);
const headers = fc.array(fc.tuple(text, fc.oneof(text, fc.constant(''))));

function createParser(): FrameParser {
  const parser = new FrameParser({ headerBytesMax: Infinity, headersMax: Infinity, bodyBytesMax: Infinity });
  parser.version = '1.1';
  return parser;
}

function factsOf(frame: Frame): unknown {
  const { nameBits, hasBackslash, hasBackslashInName, hasCarriageReturn, hasColonInValue, isAscii } = frame.head;
  const flags = { nameBits, hasBackslash, hasBackslashInName, hasCarriageReturn, hasColonInValue, isAscii };
  return { ...toPlainFrame(frame), ...flags, rule: frame.rule, block: Buffer.from(frame.headerBlock) };
}

t.test('a built frame is the one that the parser would read, also after later frames are built', async () => {
  const property = fc.property(fc.array(fc.tuple(fc.constantFrom('SEND', 'CONNECT'), headers)), (drafts) => {
    const frames = drafts.map(([command, more]) => ({
      command,
      headers: [['accept-version', '1.1'] as const, ...more],
      version: '1.1' as const,
    }));
    const parsing = createParser();
    const adding = createParser();
    for (const frame of frames) {
      parsing.feed(encodeFrame(frame));
      adding.add([buildFrame(frame.command, '1.1', frame.headers)]);
    }
    for (let left = frames.length; left > 0; left--) deepStrictEqual(factsOf(adding.next()!), factsOf(parsing.next()!));
    strictEqual(adding.next(), null);
  });
  await fc.assert(property);
});

t.test('a closed parser returns no added frame', async (t) => {
  const parser = createParser();
  parser.add([buildFrame('BEGIN', '1.1', [])]);
  parser.close();
  parser.add([buildFrame('COMMIT', '1.1', [])]);
  t.equal(parser.next(), null);
});

t.test("a writer's long bodies are read without a copy, wherever its chunks end", async () => {
  const bodyBytes = fc.oneof(fc.nat(300), fc.integer({ min: 16_382, max: 16_386 }), fc.constant(100_000));
  const drafts = fc.array(fc.record({ headerBytes: fc.nat(300), bodyBytes, isCounted: fc.boolean() }));
  const property = fc.property(drafts, (frames) => {
    const writer = new FrameWriter();
    writer.version = '1.1';
    const bodies = frames.map((frame, i) => Buffer.alloc(frame.bodyBytes, 1 + i));
    for (const [i, { headerBytes, isCounted }] of frames.entries()) {
      writer.begin('MESSAGE');
      if (isCounted) writer.number('content-length', bodies[i]!.length);
      writer.headerBlock(Buffer.from(`a:${'x'.repeat(headerBytes)}\n`));
      writer.end(bodies[i]);
    }
    const parser = createParser();
    const read: Frame[] = [];
    for (const chunk of writer.take()) {
      const completed = parser.completeWith(chunk);
      if (completed === null) parser.feed(chunk);
      for (let frame = completed ?? parser.next(); frame !== null; frame = parser.next()) read.push(frame);
    }
    strictEqual(read.length, frames.length);
    for (const [i, frame] of read.entries()) {
      const { headerBytes, isCounted } = frames[i]!;
      deepStrictEqual([frame.header('a')!.length, frame.hasContentLength], [headerBytes, isCounted]);
      strictEqual(bodies[i]!.equals(frame.body), true);
      if (frame.bodyLength > 16_384) strictEqual(frame.body.buffer, bodies[i]!.buffer);
    }
  });
  await fc.assert(property, { numRuns: 300 });
});
