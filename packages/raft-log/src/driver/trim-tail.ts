import type { RaftNode } from '../node/index.ts';
import type { LivePositions } from './live-set.ts';

/** The newest entries stay in any case: after an election, the other members may lack them. */
export const keptTailBytes: number = 4 * 1024 * 1024;
/** Entries are examined in stretches of about this size. */
const stretchBytes = 1024 * 1024;
/**
 * A stretch with more bytes of live records stays in memory. A stretch with fewer goes, so that a few messages that
 * wait for long do not keep all later entries in memory.
 */
const liveBytesMax = stretchBytes / 32;

/**
 * Removes the oldest entries from memory before the tail is full, if the state has released nearly all of them. While
 * consumers keep up, records then live so briefly that minor garbage collections free them. Otherwise V8 runs a full
 * collection for every 64 MiB of records, which takes a quarter of the CPU time with bodies of 64 KiB.
 */
export function trimTail(raft: Pick<RaftNode, 'inMemory' | 'entryInMemory' | 'forget'>, live: LivePositions): void {
  const { firstIndex, lastIndex, bytes } = raft.inMemory;
  if (bytes <= keptTailBytes) return;
  const stretchLength = Math.ceil(((lastIndex + 1 - firstIndex) * stretchBytes) / bytes);
  let from = firstIndex;
  let position = live.next(from);
  for (; from <= lastIndex; from += stretchLength) {
    let liveBytes = 0;
    for (; position !== null && position < from + stretchLength; position = live.next(position + 1)) {
      liveBytes += raft.entryInMemory(position)?.record.length ?? 0;
      if (liveBytes > liveBytesMax) return raft.forget(from - 1, keptTailBytes);
    }
  }
  raft.forget(lastIndex, keptTailBytes);
}
