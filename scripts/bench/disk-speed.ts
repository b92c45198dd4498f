import { randomBytes } from 'node:crypto';
import { mkdtempDisposable, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Bytes between two syncs. */
const blockBytes = 8 * 1024 * 1024;

/** MB/s that the disk with the brokers' data takes: sequential writes, each followed by an `fdatasync`. */
export async function diskSpeed(seconds: number): Promise<number> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'lockstep-disk-'));
  await using file = await open(join(directory.path, 'written'), 'w');
  const block = randomBytes(blockBytes);
  const startMs = performance.now();
  let bytes = 0;
  for (; performance.now() - startMs < seconds * 1000; bytes += blockBytes) {
    await file.write(block, 0, blockBytes, bytes);
    await file.datasync();
  }
  return Math.round(bytes / (performance.now() - startMs) / 1000);
}
