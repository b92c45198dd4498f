import type { ApplyError } from '@lockstep/core';
import type { Damage, Survey } from '@lockstep/raft-log/offline';

/**
 * The log entries that cannot be applied because of a bug, with the error, by index. Their bytes are intact, but they
 * are treated as damaged.
 */
export type FailedEntries = ReadonlyMap<number, ApplyError>;

/** Adds a damaged record for each failed entry. */
export function withFailedEntries(survey: Survey, failed: FailedEntries): Survey {
  const damages = Array.from(failed, ([index, { message }]) => damageOfEntry(survey, index, message));
  return { ...survey, damages: [...survey.damages, ...damages] };
}

/** Describes an intact entry of the log as damage. */
export function damageOfEntry({ log, paths, records }: Survey, index: number, detail: string): Damage {
  const row = log.row(index)!;
  const place = { file: paths[records.file(row)]!, offset: records.offset(row), bytes: records.length(row) };
  return { ...place, kind: 'record', entries: { from: index, to: index }, detail };
}
