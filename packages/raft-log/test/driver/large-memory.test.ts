import t from 'tap';
import type { NodeId } from '@lockstep/kernel';

import { trimLargeBuffers, releaseLargeBuffer, allocateLargeBuffer } from '../../src/driver/large-memory.ts';
import { FrameReader, encodePeerFrame } from '../../src/driver/peers/frames.ts';
import { encodeMessage, isRecordsMessage } from '../../src/driver/peers/message-codec.ts';
import type { PeerMessage } from '../../src/driver/peers/messages.ts';
import { makeEntry } from '../../src/driver/storage/index.ts';
import { entryKind } from '../../src/node/index.ts';

const large = 500_000;

t.beforeEach(() => trimLargeBuffers());

t.test('a released buffer is reused once', (t) => {
  const first = allocateLargeBuffer(large);
  t.equal(first.length, large);
  t.not(allocateLargeBuffer(large).buffer, first.buffer, 'the first buffer is in use');
  releaseLargeBuffer(first.subarray(1000, 2000));
  releaseLargeBuffer(first);
  const second = allocateLargeBuffer(large - 7);
  t.equal(second.buffer, first.buffer);
  t.equal(second.length, large - 7);
  t.not(allocateLargeBuffer(large).buffer, first.buffer, 'a buffer that was released twice is available once');
  releaseLargeBuffer(second);
  trimLargeBuffers();
  t.not(allocateLargeBuffer(large).buffer, first.buffer);
  t.end();
});

t.test('only buffers of the right size that the pool has allocated are reused', (t) => {
  for (const bytes of [10, 100_000, 1_000_000]) {
    const memory = allocateLargeBuffer(bytes);
    t.equal(memory.length, bytes);
    releaseLargeBuffer(memory);
    t.not(allocateLargeBuffer(bytes).buffer, memory.buffer);
  }
  const elsewhere = Buffer.allocUnsafeSlow(544 * 1024);
  releaseLargeBuffer(elsewhere);
  t.not(allocateLargeBuffer(large).buffer, elsewhere.buffer);
  t.end();
});

t.test('a frame that spans several chunks uses a reusable buffer', (t) => {
  const reader = new FrameReader(1_000_000, () => true);
  const receive = (fill: number): Uint8Array => {
    const frame = encodePeerFrame(new Uint8Array(large).fill(fill));
    for (let at = 0; at < frame.length; at += 65_536) {
      reader.push(frame.subarray(at, at + 65_536));
      const body = reader.next();
      if (body instanceof Uint8Array) return body;
    }
    throw new Error('no frame');
  };
  const [one, two] = [receive(1), receive(2)];
  t.ok(one.length === large && one.every((byte) => byte === 1), 'the second frame did not overwrite the first');
  releaseLargeBuffer(one);
  const three = receive(3);
  t.equal(three.buffer, one.buffer);
  t.ok(two.every((byte) => byte === 2) && three.every((byte) => byte === 3));
  t.end();
});

/** The size of the memory that holds the message after it has arrived in two chunks. */
function heldBytes(reader: FrameReader, message: PeerMessage): number {
  const frame = Buffer.concat(encodeMessage(message));
  reader.push(frame.subarray(0, 65_536));
  reader.next();
  reader.push(frame.subarray(65_536));
  return (reader.next() as Uint8Array).buffer.byteLength;
}

t.test('only an answer with records takes a block of the pool, because nothing else returns it', async (t) => {
  const bytes = new Uint8Array(300_000);
  const entries = [makeEntry(1, 1, entryKind.command, bytes)];
  const head = { from: 'a' as NodeId, to: 'b' as NodeId, term: 1, previousIndex: 0, previousTerm: 0, commitIndex: 0 };
  const records = {
    type: 'records',
    request: 1,
    from: 1,
    next: 2,
    appliedIndex: 1,
    lacking: [],
    checksum: 0,
    bytes,
  } as const;
  const reader = new FrameReader(1_000_000, isRecordsMessage);
  t.ok(heldBytes(reader, { type: 'append', ...head, entries }) < 301_000, 'the log counts an append by its records');
  t.equal(heldBytes(reader, records), 544 * 1024);
  t.ok(heldBytes(new FrameReader(1_000_000), records) < 301_000, 'other readers use no pool');
});
