import { scheduleCommandTopic } from '@lockstep/kernel';
import { HeaderSearch } from '../../codec/index.ts';
import { refuseRequestHeaders } from '../../headers/check-headers.ts';
import { readHeaders } from '../../headers/header-rule.ts';
import { scheduleCommandHeaders } from '../../headers/schedule-command-headers.ts';
import { FrameError, missingHeader, unsupportedFeature } from '../frame-error.ts';
import { versionOf } from '../../codec/envelope.ts';
import type { NewMessage } from '@lockstep/core';
import type { Frame } from '../../codec/index.ts';

const ACTION = 'AMQ_SCHEDULER_ACTION';
const action = new HeaderSearch(ACTION);
const scheduleId = new HeaderSearch('scheduledJobId');

/** The schedules that the message deletes, by their positions in the log; null if it is not such a command. */
export function schedulesDeletedBy({ headerBlock, envelope }: NewMessage): readonly number[] | 'all' | null {
  const version = versionOf(envelope);
  const asked = scheduleCommandHeaders.action.type.parse(action.valueIn(headerBlock, version) ?? '') ?? null;
  if (asked === null) return null;
  if (asked === 'REMOVEALL') return 'all';
  const id = scheduleId.valueIn(headerBlock, version)?.trim() ?? '';
  return /^\d{1,15}$/.test(id) ? [Number(id)] : [];
}

/**
 * Why a command for the scheduler is refused; null if it is valid or the SEND contains none. `destination` includes
 * `scheduleCommandTopic`.
 */
export function refuseScheduleCommand(frame: Frame, destination: string): FrameError | null {
  if (frame.header(ACTION) === undefined) return null;
  const asked = readHeaders(frame, scheduleCommandHeaders);
  if (asked instanceof FrameError) return asked;
  if (asked.action === 'REMOVE' && asked.scheduleId === null)
    return missingHeader('SEND', 'scheduledJobId', frame.version);
  const alone = 'Send it only to this topic.';
  if (destination !== scheduleCommandTopic)
    return unsupportedFeature('SEND', `${ACTION} to several destinations`, alone);
  const refusal = asked.action === null ? null : refuseRequestHeaders(frame, destination, 'scheduleCommand');
  if (refusal !== null) return refusal;
  const period = ['ACTION_START_TIME', 'ACTION_END_TIME'].find((name) => frame.header(name) !== undefined);
  const each = 'Delete the schedules one by one: `lockstep jobs` lists them.';
  return period === undefined ? null : unsupportedFeature('SEND', `${ACTION} with ${period}`, each);
}
