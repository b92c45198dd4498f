import {
  closeSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';

/** What one write to a file replaced. */
export interface ReplacedBytes {
  readonly number: number;
  /** Inode and time of birth. */
  readonly file: string;
  readonly position: number;
  /** The size of the file before the write. */
  readonly size: number;
  readonly bytes: string;
}

type Entry = ReplacedBytes | { readonly synced: string; readonly through: number };

/** The last line may be cut short. */
function entriesOf(text: string): readonly Entry[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Entry);
}

function unsyncedOf(entries: readonly Entry[]): readonly ReplacedBytes[] {
  const through = new Map<string, number>();
  for (const entry of entries) if ('synced' in entry) through.set(entry.synced, entry.through);
  return entries.filter(
    (entry): entry is ReplacedBytes => !('synced' in entry) && entry.number > (through.get(entry.file) ?? 0),
  );
}

/**
 * Takes back what a killed node had written and not synced, as a power failure may: all but the first `kept` writes
 * (a share from 0 to 1). `directory` is the node's `CHAOS_DISK`. Returns the number of writes that are gone.
 */
export function loseUnsynced(data: string, directory: string, kept: number): number {
  const log = join(directory, 'unsynced');
  const writes = unsyncedOf(entriesOf(readFileSync(log, 'utf8')));
  const lost = writes.slice(Math.floor(writes.length * kept));
  const paths = new Map<string, string>();
  for (const name of readdirSync(data, { recursive: true, encoding: 'utf8' })) {
    const { ino, birthtimeMs } = statSync(join(data, name));
    paths.set(`${ino}/${birthtimeMs}`, join(data, name));
  }
  for (const { file, position, size, bytes } of lost.toReversed()) {
    const path = paths.get(file);
    if (path === undefined) continue;
    const fd = openSync(path, 'r+');
    const old = Buffer.from(bytes, 'base64');
    writeSync(fd, old, 0, old.length, position);
    ftruncateSync(fd, size);
    closeSync(fd);
  }
  writeFileSync(log, '');
  return lost.length;
}
