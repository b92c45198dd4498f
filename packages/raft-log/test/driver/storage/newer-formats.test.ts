import { Buffer } from 'node:buffer';
import { crc32 } from 'node:zlib';

import type { NodeId } from '@lockstep/kernel';
import type { SimDisk } from '@lockstep/testkit';
import { Packr } from 'msgpackr';
import t from 'tap';

import { surveyData } from '../../../src/offline/index.ts';
import { encodeConfiguration } from '../../../src/driver/membership/configuration-codec.ts';
import { supportedLevels } from '../../../src/driver/levels.ts';
import { LiveSet } from '../../../src/driver/live-set.ts';
import { makeConfigurationEntry, makeEntry } from '../../../src/driver/storage/index.ts';
import type { MachineFormats } from '../../../src/driver/types.ts';
import { configurationOf, entryKind } from '../../../src/node/index.ts';
import type { Entry } from '../../../src/node/index.ts';
import {
  addRecords,
  chunksOf,
  entries,
  entry,
  newDisk,
  open,
  someIdentity,
  written,
  noLiveRecords,
} from './harness.ts';

/** In this test, commands and states are texts. Those that begin with "newer" have a newer format. */
const machine: MachineFormats = {
  versions: { command: 1 },
  unknownInCommand: (bytes, from, end) =>
    textOf(bytes.subarray(from, end)).startsWith('newer') ? 'command version 2' : null,
  unknownInSnapshot: (beginning) => (textOf(beginning).startsWith('newer') ? 'state version 2' : null),
};
const program = '1.0.0';
const options = { segmentBytes: 1000, retainBytes: 500, machine, program };
const configuration = { ...configurationOf(['a', 'b'] as NodeId[]), level: 2 };

function textOf(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}

/**
 * The disk of one of two members, with all kinds of files. Entry 1 is a configuration. Entries 3 and 90 are in the
 * record store, and 58 to 60 in the last segment.
 */
async function usedDisk(): Promise<SimDisk> {
  const disk = newDisk();
  const storage = await open(disk, options);
  await storage.writeIdentity(someIdentity);
  await written(storage, { hardState: { term: 1, votedFor: 'a' as NodeId, standing: 'voter' } });
  await written(storage, { hardState: { term: 2, votedFor: null, standing: 'voter' } });
  await written(storage, { entries: [makeConfigurationEntry(1, 1, configuration)] });
  for (let i = 2; i <= 60; i++) await written(storage, { entries: [entry(i, 1)] });
  const live = new LiveSet();
  live.retain(3);
  await storage.saveSnapshot(50, 1, chunksOf('the state'), live, { index: 1, configuration });
  await addRecords(storage, entries(90, 95, 1));
  await storage.close();
  const file = await disk.open('reserve', 'create');
  await file.write([new Uint8Array(100)], 0);
  await file.close();
  return disk;
}

type Change = (bytes: Buffer) => Buffer | void;

async function change(disk: SimDisk, path: string, how: Change): Promise<void> {
  const bytes = Buffer.from(disk.device.contentOf(path));
  const changed = how(bytes) ?? bytes;
  const file = await disk.open(path, 'update');
  await file.truncate(0);
  await file.write([changed], 0);
  await file.sync();
  await file.close();
}

function updateChecksum(bytes: Buffer, checksumAt: number, from: number, to: number, begin = 0): void {
  bytes.writeUInt32LE(crc32(bytes.subarray(from, to), begin), checksumAt);
}

/** Increments the number at `at` and updates the checksum of the header. */
function increment(at: number, header: { from: number; checksumAt: number; to?: number }): Change {
  return (bytes) => {
    bytes.writeUInt32LE(bytes.readUInt32LE(at) + 1, at);
    updateChecksum(bytes, header.checksumAt, header.from, header.to ?? bytes.length);
  };
}

/** Changes the first record of a segment. */
function changeFirstRecord(how: (record: Buffer) => void): Change {
  return (bytes) => {
    const at = 64 + 32;
    const one = bytes.subarray(at, at + bytes.readUInt32LE(at));
    how(one);
    updateChecksum(one, 4, 8, one.length, one.length);
  };
}

/** The parts of these files that the tests change. */
interface VersionFields {
  formatVersion: number;
  readonly formats: Record<string, number>;
}

function changeJson(inner: 'identity' | 'stored', how: (fields: VersionFields) => void): Change {
  return (bytes) => {
    const envelope = JSON.parse(bytes.toString()) as Record<string, VersionFields | string>;
    how(envelope[inner] as VersionFields);
    envelope['crc32'] = crc32(JSON.stringify(envelope[inner])).toString(16).padStart(8, '0');
    return Buffer.from(JSON.stringify(envelope));
  };
}

/** Adds an entry to the log, as a newer program would. */
function appendEntry(makeOne: () => Entry): (disk: SimDisk) => Promise<void> {
  return async (disk) => {
    const storage = await open(disk, { ...options, machine: null, program: null });
    await written(storage, { entries: [makeOne()] });
    await storage.close();
  };
}

const packr = new Packr({ useRecords: false });
function newerConfiguration(): Uint8Array {
  const fields = packr.unpack(encodeConfiguration(configuration)) as unknown[];
  return packr.pack([2, ...fields.slice(1), 'something new']);
}

interface Case {
  readonly what: string;
  /** The beginning of the file's path. If several files match, the last one is changed. */
  readonly file: string;
  readonly how?: Change;
  /** Writes to the directory like a newer program, instead of `how`. */
  readonly write?: (disk: SimDisk) => Promise<void>;
  readonly found: RegExp;
}

const first64 = { checksumAt: 8, from: 12, to: 64 };
const first32 = { checksumAt: 8, from: 12, to: 32 };
const cases: readonly Case[] = [
  { what: 'segment', file: 'journal/', how: increment(12, first64), found: /segment format version 2/ },
  {
    what: 'segment flags',
    file: 'journal/',
    how: (bytes) => {
      bytes.writeUInt32LE(2, 20);
      updateChecksum(bytes, 8, 12, 64);
    },
    found: /unknown segment flags 2/,
  },
  {
    what: 'write',
    file: 'journal/',
    how: increment(64 + 28, { checksumAt: 64 + 4, from: 64 + 8, to: 64 + 32 }),
    found: /write format version 1, and this program reads no version above 0/,
  },
  {
    what: 'record',
    file: 'journal/',
    how: changeFirstRecord((one) => one.writeUInt8(2, 25)),
    found: /record format version 2, and this program reads no version above 1/,
  },
  {
    what: 'record fields',
    file: 'journal/',
    how: changeFirstRecord((one) => one.writeUInt8(1, 30)),
    found: /unknown fields/,
  },
  {
    what: 'entry kind',
    file: 'journal/',
    how: changeFirstRecord((one) => one.writeUInt8(3, 24)),
    found: /unknown kind 3/,
  },
  {
    what: 'configuration',
    file: 'journal',
    write: appendEntry(() => makeEntry(61, 2, entryKind.configuration, newerConfiguration())),
    found: /configuration layout version 2, and this program reads no version above 1/,
  },
  {
    what: 'level',
    file: 'journal',
    write: appendEntry(() => makeConfigurationEntry(61, 2, { ...configuration, level: 99 })),
    found: new RegExp(`entries of level 99, and this program supports no level above ${supportedLevels.max}`),
  },
  { what: 'command', file: 'journal', write: appendEntry(() => entry(61, 2, 'newer')), found: /command version 2/ },
  {
    what: 'hard state',
    file: 'hard-state',
    how: increment(8, { checksumAt: 4, from: 8, to: 512 }),
    found: /hard state format version 2/,
  },
  {
    what: 'hard state beside a damaged one',
    file: 'hard-state',
    how: (bytes) => {
      increment(4096 + 8, { checksumAt: 4096 + 4, from: 4096 + 8, to: 4096 + 512 })(bytes);
      bytes.writeUInt8(9, 40);
    },
    found: /hard state format version 2/,
  },
  {
    what: 'standing',
    file: 'hard-state',
    how: (bytes) => {
      bytes.writeUInt8(2, 12);
      updateChecksum(bytes, 4, 8, 512);
    },
    found: /unknown standing 2/,
  },
  {
    what: 'identity',
    file: 'identity.json',
    how: changeJson('identity', (identity) => (identity.formatVersion = 3)),
    found: /identity format version 3/,
  },
  { what: 'snapshot', file: 'snapshot/', how: increment(12, first32), found: /snapshot format version 3/ },
  {
    what: 'state',
    file: 'snapshot',
    write: async (disk) => {
      const storage = await open(disk, options);
      await storage.saveSnapshot(55, 1, chunksOf('newer state'), noLiveRecords, { index: 1, configuration });
      await storage.close();
    },
    found: /state version 2/,
  },
  {
    what: 'configuration in a snapshot',
    file: 'snapshot/',
    how: (bytes) => {
      const length = bytes.readUInt32LE(32 + 4);
      const chunk = packr.pack([1, newerConfiguration()]);
      const head = Buffer.from(bytes.subarray(32, 48));
      head.writeUInt32LE(chunk.length, 4);
      head.writeUInt32LE(crc32(chunk), 8);
      const changed = Buffer.concat([bytes.subarray(0, 32), head, chunk, bytes.subarray(48 + length)]);
      changed.writeBigUInt64LE(BigInt(changed.length), changed.length - 16);
      const trailer = changed.subarray(changed.length - 32);
      updateChecksum(trailer, 4, 8, 32);
      return changed;
    },
    found: /configuration layout version 2/,
  },
  { what: 'retired segment', file: 'records/0000000000000001-', how: increment(12, first64), found: /segment format/ },
  {
    what: 'record table',
    file: 'records/0000000000000001-00000001.log.idx',
    how: increment(12, { checksumAt: 8, from: 12 }),
    found: /record table format version 2/,
  },
  { what: 'store file', file: 'records/0000000000000090-', how: increment(12, first32), found: /record store format/ },
  {
    what: 'a newer version in formats.json',
    file: 'formats.json',
    how: changeJson('stored', (stored) => (stored.formats['reserve'] = 2)),
    found: /reserve format version 2/,
  },
  {
    what: 'an unknown format in formats.json',
    file: 'formats.json',
    how: changeJson('stored', (stored) => (stored.formats['bloom'] = 1)),
    found: /unknown format "bloom"/,
  },
];

function readAllFiles(disk: SimDisk): Record<string, string> {
  const { device } = disk;
  return Object.fromEntries(
    device.files.map(({ path }) => [path, Buffer.from(device.contentOf(path)).toString('base64')]),
  );
}

/** Applies the change of a case. Returns the path of the changed file. */
async function applyCase(disk: SimDisk, { file, how, write }: Case): Promise<string> {
  await write?.(disk);
  if (how === undefined) return file;
  const paths = disk.device.files.map(({ path }) => path).filter((path) => path.startsWith(file));
  const path = paths.toSorted().findLast((one) => !one.endsWith('.idx') || file.endsWith('.idx'))!;
  await change(disk, path, how);
  return path;
}

for (const one of cases) {
  t.test(`a start refuses data of a newer program (${one.what}) and changes nothing`, async (t) => {
    // One of several members would truncate its log at damage, and a single member would only refuse to start.
    for (const refusesDamage of [false, true]) {
      const disk = await usedDisk();
      const file = await applyCase(disk, one);
      // A start would remove this file.
      await (await disk.open('journal/x.tmp', 'create')).close();
      const before = readAllFiles(disk);
      const found = await open(disk, { ...options, refusesDamage }).catch((error: unknown) => error);
      t.match(found, { name: 'NewerFormatError' });
      t.match((found as Error).message, one.found);
      t.ok((found as Error).message.startsWith(file), (found as Error).message);
      t.same(readAllFiles(disk), before, 'no file is changed');
    }
  });
}

t.test('the error names the Lockstep version that wrote the data, if it is known', async (t) => {
  const disk = await usedDisk();
  await (await open(disk, { ...options, program: '1.4.0' })).close();
  await appendEntry(() => entry(61, 2, 'newer'))(disk);
  await t.rejects(open(disk, options), {
    message:
      /^journal\/\S+ holds command version 2: Lockstep 1\.4\.0 wrote it. Nothing was changed. Start version 1\.4\.0 or a newer one with this data directory$/,
  });
  await t.rejects(open(disk, { ...options, program: '1.4.0' }), { message: /: a newer Lockstep wrote it\./ });
});

t.test('a damaged record of an unknown format is reported as damaged', async (t) => {
  const disk = await usedDisk();
  const path = await applyCase(
    disk,
    cases.find(({ what }) => what === 'record')!,
  );
  disk.device.rot(path, 64 + 32 + 40);
  const storage = await open(disk, { ...options, refusesDamage: false });
  t.match(storage.damages, [{ file: path, detail: `a record's checksum does not match its bytes` }]);
});

t.test('a record of a newer format in the record store is kept, and not reported as damaged', async (t) => {
  const disk = await usedDisk();
  // The first record of the store file. The header before it does not describe its format.
  const path = disk.device.files.map((file) => file.path).find((one) => one.startsWith('records/0000000000000090-'))!;
  await change(disk, path, (bytes) => {
    const one = bytes.subarray(32, 32 + bytes.readUInt32LE(32));
    one.writeUInt8(2, 25);
    updateChecksum(one, 4, 8, one.length, one.length);
  });
  const storage = await open(disk, options);
  const refusal = { name: 'NewerFormatError', file: path, found: /^record format version 2/ };
  await t.rejects(storage.reader.read([90]), refusal);
  const file = storage.records.files.find((one) => one.path === path)!;
  const noPace = (): Promise<void> => Promise.resolve();
  await t.rejects(
    storage.records.check(file.id, () => true, noPace),
    refusal,
  );
  await t.rejects(
    storage.records.rewrite([file.id], () => true, noPace),
    refusal,
  );
  t.ok(disk.device.files.some((one) => one.path === path));
  const { damages } = await surveyData(disk, () => {});
  t.match(damages, [{ file: path, kind: 'newer', entries: { from: 90, to: 90 } }]);
});

t.test('a start replaces a damaged list of formats', async (t) => {
  const disk = await usedDisk();
  const before = readAllFiles(disk)['formats.json'];
  disk.device.rot('formats.json', 40);
  await (await open(disk, options)).close();
  t.equal(readAllFiles(disk)['formats.json'], before);
});

t.test('a newer feature level in a replaced entry does not prevent a start', async (t) => {
  const disk = await usedDisk();
  await appendEntry(() => makeConfigurationEntry(61, 2, { ...configuration, level: 99 }))(disk);
  const newer = await open(disk, { ...options, levelMax: 99 });
  await written(newer, { entries: [entry(61, 3)] });
  await newer.close();
  t.equal((await open(disk, options)).recovered.lastIndex, 61);
});
