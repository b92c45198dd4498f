import { closeSync, fdatasyncSync, mkdirSync, mkdtempSync, openSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { NodeClock, NodeDisk } from '@lockstep/platform';
import { silentLogger } from '@lockstep/kernel';
import { entryKind, makeEntry, openStorage, recordHeaderBytes } from '@lockstep/raft-log/offline';
import type { Entry } from '@lockstep/raft-log/offline';

import { measurement } from '../measurements.ts';
import { print, wholeNumber, wholeNumbers } from '../shared/command-line.ts';
import { median } from '../shared/statistics.ts';
import { Table } from '../shared/table.ts';

const segmentBytes = 64 * 1024 * 1024;

/** Groups a second by `write` and `fdatasync` alone. */
function measureDisk(directory: string, groupBytes: number, sampleMs: number): number {
  const path = join(directory, 'bare');
  const bytes = Buffer.alloc(groupBytes, 'x');
  const file = openSync(path, 'w');
  const startMs = performance.now();
  let groups = 0;
  for (; performance.now() - startMs < sampleMs; groups++) {
    writeSync(file, bytes, 0, bytes.length, groups * bytes.length);
    fdatasyncSync(file);
  }
  const seconds = (performance.now() - startMs) / 1000;
  closeSync(file);
  rmSync(path);
  return groups / seconds;
}

/** Groups a second through the journal. */
async function measureJournal(
  directory: string,
  records: number,
  bodyBytes: number,
  sampleMs: number,
): Promise<number> {
  const root = join(directory, 'journal');
  mkdirSync(root);
  const clock = new NodeClock();
  const storage = await openStorage({
    disk: new NodeDisk(root),
    log: silentLogger,
    clock,
    segmentBytes,
    fsync: 'always',
  });
  const body = new Uint8Array(bodyBytes).fill(120);
  const startMs = performance.now();
  let groups = 0;
  let index = 1;
  const make = (): Entry[] => Array.from({ length: records }, () => makeEntry(index++, 1, entryKind.command, body));
  await new Promise<void>((resolve, reject) => {
    storage.onFailure(reject);
    const write = (entries: Entry[]): void => {
      let next: Entry[] | null = null;
      // Like a node, it gathers the next group while this one is being written.
      const gathering = setImmediate(() => (next = make()));
      storage.write({ hardState: null, entries }, () => {
        clearImmediate(gathering);
        groups++;
        if (performance.now() - startMs >= sampleMs) resolve();
        else write(next ?? make());
      });
    };
    write(make());
  });
  const seconds = (performance.now() - startMs) / 1000;
  await storage.close();
  rmSync(root, { recursive: true });
  return groups / seconds;
}

const options = measurement(
  'journal-bench',
  'Groups of records are appended, each synced before the next one is written; the same bytes go to a plain file with write and fdatasync. Both take turns, and the ratio is the median of neighbouring samples.',
)
  .option('--directory <path>', 'where the files are written', tmpdir())
  .option('--groups <sizes>', 'records in a group, with commas between the sizes', wholeNumbers, [1, 10, 100, 1000])
  .option('--bytes <n>', 'size of a record', wholeNumber, 256)
  .option('--rounds <n>', 'samples of each kind', wholeNumber, 9)
  .option('--sample <ms>', 'length of a sample', wholeNumber, 400)
  .option('--json', 'print JSON', false)
  .parse()
  .opts();
const { bytes, sample } = options;
const directory = mkdtempSync(join(options.directory, 'journal-bench-'));
const results = [];
try {
  for (const records of options.groups) {
    const disk: number[] = [];
    const journal: number[] = [];
    for (let round = 0; round < options.rounds; round++) {
      disk.push(measureDisk(directory, records * (recordHeaderBytes + bytes), sample));
      journal.push(await measureJournal(directory, records, bytes, sample));
    }
    const ratio = median(journal.map((rate, i) => rate / disk[i]!));
    results.push({ records, bareGroups: median(disk), journalGroups: median(journal), ratio });
  }
} finally {
  rmSync(directory, { recursive: true });
}
if (options.json) print(JSON.stringify(results));
else {
  const table = new Table([
    ['records in a group', 0],
    ['write + fdatasync, groups/s', 0],
    ['journal, groups/s', 0],
    ['records/s', 9],
    ['ratio', 6],
  ]);
  print(table.head());
  for (const { records, bareGroups, journalGroups, ratio } of results) {
    const figures = [records, bareGroups, journalGroups, journalGroups * records].map((each) =>
      String(Math.round(each)),
    );
    print(table.row([...figures, `${Math.round(ratio * 100)} %`]));
  }
}
