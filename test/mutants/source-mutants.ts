import type * as Trials from '@lockstep/raft-log/trials';

import type { Mutant } from './mutant.ts';
import { nodeMutants } from './node-mutants.ts';
import { trial as protocolTrial } from './sequence-mutants.ts';

const storage = 'raft-log/src/driver/storage';
const scan = `${storage}/scan-segment.ts`;
const fileStorage = `${storage}/storage.ts`;
const groupWriter = `${storage}/group-writer.ts`;

type Trial = NonNullable<Mutant['trial']>;

/** Imports the trials only when one runs, because this module is loaded before the edits apply, which affect only later imports. */
const trials = (): Promise<typeof Trials> => import('@lockstep/raft-log/trials');

const crash: Trial = { of: 'a storage with power failures', run: async (seed) => (await trials()).tryCrash(seed) };
const failingSync: Trial = {
  of: 'a storage with a failed sync',
  run: async (seed) => (await trials()).tryCrash(seed, { failingSync: true }),
};
const damage: Trial = { of: 'a journal with a wrong byte', run: async (seed) => (await trials()).tryDamage(seed) };
const compaction: Trial = {
  of: 'compaction with power failures',
  run: async (seed) => (await trials()).tryCompaction(seed),
};

/** Bugs that are inserted into the sources when they are loaded (`harness/load-mutant.ts`). */
export const sourceMutants: readonly Mutant[] = [
  ...nodeMutants,
  {
    name: 'a torn write is treated as corruption',
    trial: crash,
    edits: [{ file: scan, from: 'if (!isSynced && visitor.mayBeTorn() && lacksSectors(write))', to: 'if (false)' }],
  },
  {
    name: 'corruption is treated as a torn write',
    trial: damage,
    edits: [{ file: scan, from: 'if (!isSynced && visitor.mayBeTorn() && lacksSectors(write))', to: 'if (true)' }],
  },
  {
    name: 'a torn write is accepted',
    trial: crash,
    edits: [
      {
        file: scan,
        from: 'place.syncedTo = Math.max(place.syncedTo, write.header?.syncedTo ?? 0);',
        to: 'place.offset += write.bytes.length; continue;',
      },
    ],
  },
  {
    name: 'a damaged write header is treated as the end of the journal',
    trial: damage,
    edits: [{ file: scan, from: 'if (!isSynced && visitor', to: 'if (write.header === null || !isSynced && visitor' }],
  },
  {
    name: 'a journal counts as intact without a check of its checksums',
    trial: damage,
    edits: [
      {
        file: `${storage}/record.ts`,
        from: 'return crc32(bytes.subarray(from, to)) === checksumOfRegister(register);',
        to: 'return true;',
      },
    ],
  },
  {
    name: 'the unsynced end of the journal is not written again',
    trial: failingSync,
    edits: [
      { file: `${storage}/recover-journal.ts`, from: 'if (unsynced.length > 0)', to: 'if (unsynced.length < 0)' },
    ],
  },
  {
    name: 'a failed fsync counts as completed',
    trial: failingSync,
    edits: [
      {
        file: groupWriter,
        from: 'await this.#journal.sync();',
        to: 'await this.#journal.sync().catch(() => {});',
      },
      {
        file: `${storage}/journal.ts`,
        from: 'file.writeSynced!(pieces, end)',
        to: 'file.writeSynced!(pieces, end).catch(() => {})',
      },
    ],
  },
  {
    name: 'the term is written after its entries',
    trial: crash,
    edits: [
      {
        file: groupWriter,
        from: 'if (hardState !== null)',
        to: 'if (false)',
      },
      {
        file: groupWriter,
        from: 'for (const done of callbacks)',
        to: 'if (hardState !== null) await this.#hardState.write(hardState); for (const done of callbacks)',
      },
    ],
  },
  {
    name: 'the log does not restart after an installed snapshot',
    trial: crash,
    edits: [{ file: fileStorage, from: 'await this.#journal.resetAt(index, term);', to: '' }],
  },
  {
    name: 'a snapshot is stored before the journal is synced',
    trial: crash,
    edits: [{ file: fileStorage, from: 'await this.#journal.sync();\n    assert(', to: 'assert(' }],
  },
  {
    name: 'a committed entry is applied twice',
    edits: [
      {
        file: 'raft-log/src/driver/loop/applier.ts',
        from: 'const from = context.appliedIndex + 1;',
        to: 'const from = context.appliedIndex % 50 === 49 ? context.appliedIndex : context.appliedIndex + 1;',
      },
    ],
  },
  {
    name: 'a read is answered before its entries are applied',
    mutation: () => ({ faults: ['crashAll', 'slowDisk'] }),
    edits: [
      {
        file: 'raft-log/src/driver/cluster/pending-reads.ts',
        from: 'read.index = index;',
        to: 'read.index = 0;',
      },
    ],
  },
  {
    name: 'a member continues to vote after its log was truncated at damage',
    trial: damage,
    edits: [
      {
        file: `${storage}/open-storage.ts`,
        from: "if (hardState.state.standing === 'voter') await",
        to: "if (hardState.state.standing === 'none') await",
      },
    ],
  },
  {
    name: 'a damaged entry is treated as missing',
    trial: damage,
    edits: [
      {
        file: `${storage}/records/stored-record-reader.ts`,
        from: "this.#damagedInLog.get(position) ?? this.#fileIndex.damageOf(position) ?? 'missing'",
        to: "'missing'",
      },
    ],
  },
  {
    name: 'checksums are not compared',
    trial: damage,
    edits: [
      {
        file: `${storage}/record.ts`,
        from: 'return crc32(bytes.subarray(offset + 8, offset + length), length) === readU32(bytes, offset + 4);',
        to: 'return true;',
      },
      {
        file: `${storage}/record.ts`,
        from: 'return crc32(bytes.subarray(from, to)) === checksumOfRegister(register);',
        to: 'return true;',
      },
    ],
  },
  {
    name: 'compaction drops a live record',
    trial: compaction,
    edits: [
      {
        file: 'raft-log/src/driver/compaction/compaction.ts',
        from: 'return position > index || live.has(position);',
        to: 'return position > index || live.has(position + 1);',
      },
    ],
  },
  {
    name: 'compaction uses the current live records instead of those in the snapshot',
    trial: compaction,
    edits: [
      {
        file: 'raft-log/src/driver/live-set.ts',
        from: 'return this.#share();',
        to: 'return this;',
      },
    ],
  },
  {
    name: 'compaction replaces files before the new ones are on disk',
    trial: compaction,
    edits: [
      {
        file: `${storage}/records/store-writer.ts`,
        from: 'await this.flush();\n    await this.#file.sync();',
        to: 'await this.flush();',
      },
    ],
  },
  {
    name: 'no snapshot is taken while the disk is behind',
    isSteady: true,
    edits: [
      {
        file: 'raft-log/src/driver/snapshots/snapshot-taker.ts',
        from: 'takeIfDue(): void {',
        to: 'takeIfDue(): void { if (this.#raft.persistedIndex < this.#context.appliedIndex) return;',
      },
    ],
  },
  {
    name: 'a snapshot lacks a live record',
    edits: [
      {
        file: 'core/src/snapshot/write.ts',
        from: 'if (size === removedSlot)',
        to: 'if (size === removedSlot || positions[at] % 5 === 0)',
      },
    ],
  },
  {
    name: 'a snapshot changes after its start',
    trial: protocolTrial,
    edits: [{ file: 'core/src/state/messages/message-store.ts', from: 'this.#epochs.snapshot++;', to: '' }],
  },
];
