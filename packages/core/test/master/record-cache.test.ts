import { ByteReader } from '@lockstep/kernel';
import { Buffer } from 'node:buffer';
import t from 'tap';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import { RecordCache } from '../../src/master/messages/record-cache.ts';

const fileChunkBytes = 256 * 1024;

/** A record as the log returns it: a view of a larger chunk of its file. */
function recordOf(bytes: number, fill = 1): Uint8Array {
  return Buffer.allocUnsafeSlow(fileChunkBytes)
    .subarray(100, 100 + bytes)
    .fill(fill);
}

t.test('cached records do not keep the file chunks in memory from which they were read', async (t) => {
  const cache = new RecordCache(4 * 1024 * 1024);
  const memory = new Set<ArrayBufferLike>();
  for (let position = 1; position <= 2000; position++) {
    cache.add([[position, recordOf(300, position % 256)]]);
    memory.add(cache.get(position)!.buffer);
  }
  t.same([...cache.get(2000)!], [...new Uint8Array(300).fill(2000 % 256)]);
  let bytes = 0;
  for (const { byteLength } of memory) bytes += byteLength;
  t.ok(bytes <= 2 * cache.bytes, `${bytes} bytes are in memory, and ${cache.bytes} are counted`);
  const whole = new Uint8Array(5000);
  cache.add([[1, whole]]);
  t.equal(cache.get(1), whole, 'a record with its own buffer is not copied');
});

t.test('the cache drops the oldest records, but none of those that were read last', async (t) => {
  const cache = new RecordCache(10_000);
  for (let position = 1; position <= 1000; position++)
    cache.add([[position, position % 2 === 0 ? null : recordOf(300)]]);
  t.ok(cache.bytes <= 10_000, 'unreadable records count as well');
  t.same([cache.has(1), cache.has(1000), cache.get(1000)], [false, true, null]);
  cache.add([1, 2, 3].map((position) => [position, recordOf(8000)] as const));
  t.same(
    [1, 2, 3, 1000].map((position) => cache.has(position)),
    [true, true, true, false],
  );
  for (const position of [1, 2, 3]) cache.delete(position);
  t.equal(cache.bytes, 0);
});

t.test('a destination’s name does not keep the record in memory from which it was read', async (t) => {
  const names = new DestinationNames();
  const record = Buffer.allocUnsafeSlow(fileChunkBytes);
  record.write('/queue/orders', 500);
  const input = new ByteReader();
  input.start(record, 500);
  const name = names.read(input, 13);
  t.equal(name, '/queue/orders');
  t.ok(names.bytesOf(name).buffer.byteLength < 100);
});
