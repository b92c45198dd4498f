/**
 * Access to the data directory of a stopped node: finds records and damage, and extracts or repairs what is left.
 * Damage is reported, not thrown, and functions that take a `ReadableDisk` change nothing. Also exports the storage
 * itself, for benchmarks.
 */
export { LogRows, RecordTable } from './record-table.ts';
export { RecordFinder, SurveyedRecordReader, readSuspectPayload } from './record-finder.ts';
export { createMissingSegments, acceptMissingSegments, rewriteSegments, resetHardState } from './rewrite.ts';
export { restoreCutOffFiles, surveyWithCutOffFiles } from './cut-off-files.ts';
export { admitConfiguredNodes, installState } from './install-state.ts';
export type { SavedRecord } from './install-state.ts';
export { rewriteRecords } from './rewrite-records.ts';
export { skipLostEntries, takeOver } from '../driver/standby/take-over.ts';
export { keptPosition } from '../driver/standby/takeover-notice.ts';
export { otherSiteOf, siteOf } from '../driver/standby/takeover-plan.ts';
export { readSnapshotChunks, surveyData } from './survey.ts';
export type { Survey, SurveyedSnapshot } from './survey.ts';
export type { Damage, DamageKind, OnProgress } from './damage.ts';
export type { ReadableDisk } from '../driver/storage/files.ts';
export { checkStoredFormats } from '../driver/storage/check-formats.ts';
export { readIdentity, writeIdentity } from '../driver/storage/identity-file.ts';
export { historyPath, readHistory } from '../driver/storage/history-file.ts';
export { readRepairFile, removeRepairFile, restorePath, writeRepairFile } from '../driver/storage/repair-file.ts';
export { openStorage } from '../driver/storage/open-storage.ts';
export { SnapshotWriter } from '../driver/storage/snapshot-format.ts';
export { entryPayload, makeEntry, recordHeaderBytes } from '../driver/storage/record.ts';
export { entryKind } from '../node/index.ts';
export type { Entry } from '../node/index.ts';
