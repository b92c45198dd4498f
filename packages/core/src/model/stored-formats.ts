import { AssertionError, ByteReader } from '@lockstep/kernel';
import { commandType, commandVersion } from './commands/format.ts';
import { linkKinds } from './commands/links.ts';
import { findUnknownOutcome } from './commands/settlements-reader.ts';
import { innerTypeAt } from './commands/sequenced.ts';
import { sectionType, stateSnapshotVersion } from '../snapshot/format.ts';

const knownTypes: ReadonlySet<number> = new Set(Object.values(commandType));
const knownInSequence: ReadonlySet<number> = new Set([
  commandType.enqueue,
  commandType.settle,
  commandType.transactionPart,
  commandType.transactionEnd,
  commandType.branchEnd,
  commandType.temporary,
]);

/**
 * The formats of the replicated state in the log and in snapshots. A node checks them before it opens data that a newer
 * version may have written, and before it stores data that a newer version sends. Feature levels normally prevent such
 * data (ADR 0011).
 */
export interface StoredFormats {
  /** The newest versions that this program reads, by format name. */
  readonly versions: Readonly<Record<string, number>>;
  /** The formats that are written only from a feature level on, with that level. */
  readonly levels: Readonly<Record<string, number>>;
  /**
   * Describes what this program does not know in the command, as a phrase that can follow "holds" in an error; null: it
   * can apply the command. The command is in `bytes` from `from` up to `end`, by default all of them.
   */
  unknownInCommand(bytes: Uint8Array, from?: number, end?: number): string | null;
  /** Like `unknownInCommand`, for a snapshot. `beginning` is its first chunk. */
  unknownInSnapshot(beginning: Uint8Array): string | null;
}

export const storedFormats: StoredFormats = {
  versions: { command: commandVersion, state: stateSnapshotVersion, settings: 2 },
  levels: { settings: 4 },

  unknownInCommand(bytes, from = 0, end = bytes.length) {
    const version = from < end ? bytes[from] : undefined;
    if (version !== commandVersion)
      return `command version ${version}, and this program reads version ${commandVersion}`;
    if (isSequencedMessage(bytes, from, end)) return null;
    const input = new ByteReader();
    input.start(bytes, from, end);
    try {
      return findUnknownPart(input);
    } catch (error) {
      if (error instanceof AssertionError) return 'a command of an unknown layout';
      throw error;
    }
  },

  unknownInSnapshot(beginning) {
    const input = new ByteReader(beginning);
    try {
      input.number();
      const isHead = input.byte() === sectionType.head;
      const version = input.number();
      if (isHead && version === stateSnapshotVersion) return null;
      return `state version ${version}, and this program reads version ${stateSnapshotVersion}`;
    } catch (error) {
      if (error instanceof AssertionError) return 'a state of an unknown layout';
      throw error;
    }
  },
};

/**
 * Most commands are sequenced messages. A node checks all in its journal when it starts, so this reads only the type.
 */
function isSequencedMessage(bytes: Uint8Array, from: number, end: number): boolean {
  if (bytes[from + 1] !== commandType.sequenced) return false;
  const at = innerTypeAt(bytes, from);
  return at < end && bytes[at] === commandType.enqueue;
}

function findUnknownPart(input: ByteReader): string | null {
  input.skip(1);
  let type = input.byte();
  if (!knownTypes.has(type)) return `a command of the unknown type ${type}`;
  if (type === commandType.sequenced) {
    input.number();
    input.number();
    type = input.byte();
    if (!knownInSequence.has(type)) return `a command of the unknown type ${type} in a sequence`;
  }
  if (type === commandType.link) {
    const kind = input.byte();
    return linkKinds.has(kind) ? null : `a command about links of the unknown kind ${kind}`;
  }
  if (type === commandType.transactionEnd) input.number();
  else if (type !== commandType.settle) return null;
  const outcome = findUnknownOutcome(input);
  return outcome === null ? null : `a settlement with the unknown outcome ${outcome}`;
}
