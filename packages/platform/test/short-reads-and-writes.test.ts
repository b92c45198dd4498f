import { segmentBytesMax } from '@lockstep/node';
import { concatBytes, patternBytes, assertSameBytes, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { chunksPerWrite, readFully, writeFully } from '../src/node-disk.ts';

t.test('a short write continues where it stopped, with a limited number of chunks per call', async (t) => {
  for (let seed = 0; seed < 20; seed++) {
    const random = new SimRandom(seed);
    const chunks = Array.from({ length: random.below(4000) }, (_, i) => patternBytes(random.below(5), i));
    const wanted = concatBytes(chunks);
    const found = new Uint8Array(wanted.length);
    let longest = 0;
    await writeFully(
      {
        async writev(left, position) {
          longest = Math.max(longest, left.length);
          const bytes = concatBytes(left);
          const count = 1 + random.below(bytes.length);
          found.set(bytes.subarray(0, count), position - 7);
          return { bytesWritten: count };
        },
      },
      chunks,
      7,
    );
    assertSameBytes(t, found, wanted, 'content');
    t.ok(longest <= chunksPerWrite);
  }
});

t.test('a write of zero bytes fails with EIO instead of being repeated', async (t) => {
  await t.rejects(writeFully({ writev: async () => ({ bytesWritten: 0 }) }, [patternBytes(1)], 0), { code: 'EIO' });
});

t.test('the largest journal file is read in calls of less than 2 GiB', async (t) => {
  // The system does not allocate memory that is never written.
  const into = new Uint8Array(segmentBytesMax + 1);
  const calls: (readonly [offset: number, length: number, position: number])[] = [];
  const read = await readFully(
    async (_, offset, length, position) => {
      calls.push([offset, length, position]);
      return length;
    },
    into,
    100,
  );
  t.equal(read, into.length);
  t.ok(calls.every(([, length]) => length < 2 ** 31));
  t.ok(calls.every(([offset, , position]) => position === offset + 100));
  t.equal(
    calls.reduce((sum, [, length]) => sum + length, 0),
    into.length,
  );
});

t.test('reading stops at the end of the file', async (t) => {
  const parts = [3, 2, 0];
  t.equal(await readFully(async () => parts.shift()!, new Uint8Array(10), 0), 5);
});
