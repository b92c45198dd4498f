import t from 'tap';

import { HistoryFile } from '../../../src/driver/storage/history-file.ts';
import { entryKind } from '../../../src/node/index.ts';

const emptyLog = { snapshotIndex: 0, snapshotTerm: 0, firstIndex: 1, lastIndex: 0, terms: [], hardState: { term: 1 } };
const node = { term: 1, termAt: () => 1 };

/** Commits an entry at each of these times. Returns the times of the writes, and how many timers they needed. */
async function commitAt(times: readonly number[]) {
  const writes: number[] = [];
  const timers = new Map<number, () => void>();
  let nowMs = 0;
  const clock = {
    monotonicMs: () => nowMs,
    setTimer: (delayMs: number, callback: () => void) => timers.set(nowMs + delayMs, callback),
  };
  const disk = { list: async () => [], open: async () => ({ write: async () => void writes.push(nowMs) }) };
  const history = await HistoryFile.open({ disk, clock, fsync: 'never' } as never, emptyLog as never);
  for (; nowMs < 100; nowMs++) {
    const index = times.indexOf(nowMs) + 1;
    if (index > 0) history.add([{ index, term: 1, kind: entryKind.command, record: new Uint8Array(32) }], node);
    timers.get(nowMs)?.();
    await new Promise((resolve) => setImmediate(resolve));
  }
  return { writes, timers: timers.size };
}

t.test('commits in quick succession share a write, which comes within 10 ms', async (t) => {
  t.same(await commitAt([0, 1, 3, 5, 7, 9, 12]), { writes: [0, 10, 20], timers: 2 });
});

t.test('the beginning of a term is synced at once, and other commits later', async (t) => {
  let syncs = 0;
  const file = {
    write: async () => {},
    sync: async () => {
      syncs++;
    },
  };
  const disk = { list: async () => [], open: async () => file, syncDirectory: async () => {} };
  let nowMs = 0;
  const clock = { monotonicMs: () => (nowMs += 100), setTimer: () => ({}) };
  const history = await HistoryFile.open({ disk, clock, fsync: 'always' } as never, emptyLog as never);
  const commit = async (index: number, term: number, kind: number): Promise<number> => {
    history.add([{ index, term, kind, record: new Uint8Array(32) }] as never, { term, termAt: () => 1 });
    await new Promise((resolve) => setImmediate(resolve));
    return syncs;
  };
  t.equal(await commit(1, 1, entryKind.command), 0);
  t.equal(await commit(2, 2, entryKind.noop), 1);
});

t.test('commits with pauses between them need no timer', async (t) => {
  t.same(await commitAt([0, 9, 20, 28, 39]), { writes: [0, 9, 20, 28, 39], timers: 0 });
});
