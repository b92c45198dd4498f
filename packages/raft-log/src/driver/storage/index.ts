/**
 * One node's durable state in its data directory: journal, record store, term and vote, snapshots and identity.
 * Everything for which `done` was called survives any crash. Damage that a crash does not explain is always reported,
 * and a member that may have lost acknowledged entries cannot vote until the other members have restored them.
 * `docs/internals/journal.md` describes the formats.
 */
export { NewerFormatError, UnknownFormatError } from './newer-format-error.ts';
export { openStorage } from './open-storage.ts';
export {
  entryPayload,
  makeConfigurationEntry,
  makeEntry,
  parseRecords,
  parseRecordsOrNull,
  recordHeaderBytes,
  walkRecords,
} from './record.ts';
