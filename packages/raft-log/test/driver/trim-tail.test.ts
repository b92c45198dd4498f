import t from 'tap';
import { LiveSet } from '../../src/driver/live-set.ts';
import { trimTail } from '../../src/driver/trim-tail.ts';
import { entryKind } from '../../src/node/index.ts';

const record = new Uint8Array(16 * 1024);

/** The index up to which a tail of 16 MiB in entries 1 to 1024 may leave memory. */
function trimmedWith(positions: readonly number[]): number {
  const live = new LiveSet();
  for (const position of positions) live.retain(position);
  let forgotten = -1;
  trimTail(
    {
      inMemory: { firstIndex: 1, lastIndex: 1024, bytes: 1024 * record.length },
      entryInMemory: (index) => ({ index, term: 1, kind: entryKind.command, record }),
      forget: (index) => void (forgotten = index),
    },
    live,
  );
  return forgotten;
}

t.test('single live records do not keep the tail in memory, but a backlog does', async (t) => {
  t.equal(trimmedWith([]), 1024);
  t.equal(trimmedWith([1, 100, 200]), 1024);
  t.equal(trimmedWith([1, 130, 131, 132]), 128);
  t.equal(trimmedWith([1, 2, 3]), 0);
});
