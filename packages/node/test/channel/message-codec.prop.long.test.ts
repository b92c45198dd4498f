import { deepStrictEqual } from 'node:assert';

import type { NodeMessage } from '@lockstep/core';
import { NetworkReader } from '@lockstep/kernel';
import { FrameReader } from '@lockstep/raft-log';
import { concatBytes, fc } from '@lockstep/testkit';
import t from 'tap';

import { ChannelFrameWriter } from '../../src/channel/channel-frame-writer.ts';
import {
  readMasterMessage,
  readNodeMessage,
  writeHello,
  writeMasterMessage,
  writeNodeMessage,
} from '../../src/channel/message-codec.ts';
import { masterMessage, nodeMessage } from './message-generators.ts';

/** Returns the frames that a reader finds in a stream that arrives in pieces, cut at the given places. */
function frames(chunks: readonly Uint8Array[], cuts: readonly number[]): Uint8Array[] {
  const stream = concatBytes([...chunks]);
  const reader = new FrameReader(1024 * 1024);
  const found: Uint8Array[] = [];
  const places = [...new Set([0, ...cuts.map((cut) => cut % (stream.length + 1)), stream.length])].toSorted(
    (a, b) => a - b,
  );
  for (const [i, from] of places.entries()) {
    reader.push(stream.subarray(from, places[i + 1] ?? stream.length));
    for (let frame = reader.next(); frame !== null; frame = reader.next()) {
      if (frame === 'too-large') throw new Error('too large');
      found.push(frame);
    }
  }
  return found;
}

/** Returns the message that the first `length` bytes of the frame hold. Only a `commit` can end before its last field. */
function truncated(message: NodeMessage, length: number): NodeMessage | null {
  if (message.type !== 'commit') return null;
  const shorter = { ...message };
  delete shorter.branch;
  const out = new ChannelFrameWriter();
  writeNodeMessage(out, shorter);
  return frames(out.take(), [])[0]!.length === length ? shorter : null;
}

/** Enough to reach each kind of declaration in each type of message. */
const numRuns = 2000;
const cuts = fc.array(fc.nat(), { maxLength: 6 });

t.test('messages of nodes are decoded unchanged, however the stream is split', async (t) => {
  await fc.assert(
    fc.property(fc.array(nodeMessage, { maxLength: 6 }), cuts, (messages, places) => {
      const out = new ChannelFrameWriter();
      for (const message of messages) writeNodeMessage(out, message);
      const read = frames(out.take(), places).map((frame) => readNodeMessage(new NetworkReader(frame)));
      deepStrictEqual(read, messages);
    }),
    { numRuns },
  );
  t.pass();
});

t.test('messages of the master are decoded unchanged, however the stream is split', async (t) => {
  await fc.assert(
    fc.property(fc.array(masterMessage, { maxLength: 6 }), cuts, (messages, places) => {
      const out = new ChannelFrameWriter();
      for (const message of messages) writeMasterMessage(out, message);
      const read = frames(out.take(), places).map((frame) => readMasterMessage(new NetworkReader(frame)));
      deepStrictEqual(read, messages);
    }),
    { numRuns },
  );
  t.pass();
});

t.test('a frame writer does not modify chunks that it has returned', async (t) => {
  const out = new ChannelFrameWriter();
  const taken: [before: Uint8Array, chunk: Uint8Array][] = [];
  for (let i = 0; i < 30; i++) {
    const commands = [new Uint8Array(3000).fill(i)];
    writeNodeMessage(out, { type: 'propose', number: i, lastCompleted: 0, commands, sessions: [1] });
    for (const chunk of out.take()) taken.push([chunk.slice(), chunk]);
  }
  for (const [before, chunk] of taken) t.strictSame(chunk, before);
});

t.test('truncated and overlong frames decode to null, and random bytes cause no exception', async (t) => {
  const hello = new ChannelFrameWriter();
  writeHello(hello, { node: 'a', run: 'r' });
  const [helloFrame] = frames(hello.take(), []);
  t.strictSame(readNodeMessage(new NetworkReader(helloFrame!)), { type: 'hello', node: 'a', run: 'r' });
  t.equal(readNodeMessage(new NetworkReader(Uint8Array.of(1, 9, 1, 65, 1, 65))), null, 'a hello of another version');
  const uneven = new ChannelFrameWriter();
  writeNodeMessage(uneven, { type: 'propose', number: 1, lastCompleted: 0, commands: [], sessions: [1] });
  t.equal(readNodeMessage(new NetworkReader(frames(uneven.take(), [])[0]!)), null, 'columns of different lengths');
  await fc.assert(
    fc.property(nodeMessage, masterMessage, fc.nat(), fc.nat({ max: 255 }), (fromNode, fromMaster, cut, byte) => {
      const out = new ChannelFrameWriter();
      writeNodeMessage(out, fromNode);
      writeMasterMessage(out, fromMaster);
      const [first, second] = frames(out.take(), []);
      for (const [frame, read, rest] of [
        [first!, readNodeMessage, truncated(fromNode, cut % first!.length)],
        [second!, readMasterMessage, null],
      ] as const) {
        deepStrictEqual(read(new NetworkReader(frame.subarray(0, cut % frame.length))), rest);
        deepStrictEqual(read(new NetworkReader(concatBytes([frame, Uint8Array.of(byte)]))), null);
      }
    }),
  );
  await fc.assert(
    fc.property(fc.nat({ max: 50 }), fc.uint8Array({ maxLength: 60 }), (type, rest) => {
      const frame = Uint8Array.of(type, ...rest);
      readNodeMessage(new NetworkReader(frame));
      readMasterMessage(new NetworkReader(frame));
    }),
  );
  t.pass();
});
