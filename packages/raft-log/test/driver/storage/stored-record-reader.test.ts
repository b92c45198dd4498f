import { Buffer } from 'node:buffer';

import { DiskError } from '@lockstep/kernel';
import t from 'tap';

import { ChunkCache, chunkBytes } from '../../../src/driver/storage/records/chunk-cache.ts';
import type { ByteSource } from '../../../src/driver/storage/records/byte-source.ts';
import type { RecordFileIndex } from '../../../src/driver/storage/records/record-file.ts';
import { StoredRecordReader } from '../../../src/driver/storage/records/stored-record-reader.ts';
import type { LogIndex } from '../../../src/driver/storage/log-index.ts';
import { UnwrittenEntries } from '../../../src/driver/storage/unwritten-entries.ts';
import type { Entry } from '../../../src/node/index.ts';
import { entry } from './harness.ts';

t.test('a record is read from its new file if the old one is closed during the read', async (t) => {
  const wanted = entry(7, 1);
  let isReplaced = false;
  const old: ByteSource = {
    id: 1,
    path: 'journal/old',
    stableEnd: wanted.record.length,
    read: async () => {
      isReplaced = true;
      throw new DiskError('EBADF', 'read', 'journal/old');
    },
  };
  const kept: ByteSource = {
    id: 2,
    path: 'records/kept',
    stableEnd: wanted.record.length,
    read: async (into) => Buffer.from(wanted.record).copy(into),
  };
  const span = { source: old, offset: 0, limit: wanted.record.length };
  const log: Pick<LogIndex, 'locate'> = {
    locate: () => (isReplaced ? null : (span as ReturnType<LogIndex['locate']>)),
  };
  const recordFiles: Pick<RecordFileIndex, 'locate' | 'damageOf' | 'files'> = {
    files: [],
    locate: () => ({ source: kept, offset: 0, limit: wanted.record.length }),
    damageOf: () => null,
  };
  const reader = new StoredRecordReader(
    new UnwrittenEntries(),
    log as LogIndex,
    recordFiles as RecordFileIndex,
    new ChunkCache(1 << 20),
  );
  const [found] = await reader.read([7], true);
  t.match(found, { index: 7, term: 1 });
});

t.test('a record that spans two chunks is copied to its own buffer', async (t) => {
  const wanted = entry(7, 1);
  const { length } = wanted.record;
  const offset = chunkBytes - 10;
  const source: ByteSource = {
    id: 1,
    path: 'journal/one',
    stableEnd: offset + length,
    read: async (into, position) => {
      const file = Buffer.alloc(offset + length);
      file.set(wanted.record, offset);
      return file.copy(into, 0, position);
    },
  };
  const log: Pick<LogIndex, 'locate'> = { locate: () => null };
  const recordFiles: Pick<RecordFileIndex, 'locate' | 'damageOf' | 'files'> = {
    files: [],
    locate: () => ({ source, offset, limit: offset + length }),
    damageOf: () => null,
  };
  const reader = new StoredRecordReader(
    new UnwrittenEntries(),
    log as LogIndex,
    recordFiles as RecordFileIndex,
    new ChunkCache(1 << 20),
  );
  const [found] = await reader.read([7], true);
  const { record } = found as Entry;
  t.same(record, wanted.record);
  t.ok(record.buffer.byteLength < chunkBytes, `${record.buffer.byteLength} bytes for a record of ${length}`);
});
