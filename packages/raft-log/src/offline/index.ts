/**
 * Access to the data directory of a stopped node: finds records and damage, and extracts or repairs what is left.
 * Damage is reported, not thrown, and functions that take a `ReadableDisk` change nothing. Also exports the storage
 * itself, for benchmarks.
 */
export { LogRows } from './log-rows.ts';
export { RecordFinder } from './record-finder.ts';
export { SurveyedRecordReader, readSuspectPayload } from './surveyed-record-reader.ts';
export { createMissingSegments } from './missing-segments.ts';
export { RecordTable } from './record-table.ts';
export { rewriteRecords } from './rewrite-records.ts';
export { acceptMissingSegments, rewriteSegments, resetHardState } from './rewrite.ts';
export { becomeSoleMember, skipLostEntries } from './sole-member.ts';
export { readSnapshotChunks, surveyData } from './survey.ts';
export type { Survey, SurveyedSnapshot } from './survey.ts';
export type { Damage, DamageKind, OnProgress, ReadableDisk } from './types.ts';
export { checkStoredFormats } from '../driver/storage/check-formats.ts';
export { historyPath } from '../driver/storage/history-file.ts';
export { openStorage } from '../driver/storage/open-storage.ts';
export { SnapshotWriter } from '../driver/storage/snapshot-format.ts';
export { entryPayload, makeEntry, recordHeaderBytes } from '../driver/storage/record.ts';
export { entryKind } from '../node/index.ts';
export type { Entry } from '../node/index.ts';
