// `REMOVE` and `REMOVEALL`. The client's node cancels the delayed messages, and the master deletes the schedules. The
// master does not know the client's permissions, so it gets the client's own command only if they cover all
// destinations. Otherwise this node finds the permitted schedules, and names them in commands of its own.
import { findDenied, splitComposite } from '@lockstep/core';
import type { NewMessage, ScheduleSearch, ScheduleSelection } from '@lockstep/core';
import { plainName, queueNamed, scheduleCommandTopic, topicNamed } from '@lockstep/kernel';

import { unsupportedFeature } from '../frame-error.ts';
import { commandToDelete, delaysCancelledBy, planJobRemoval } from './schedule-command.ts';
import type { Frame } from '../../codec/index.ts';
import type { FrameError } from '../frame-error.ts';
import type { SessionRequestFailure } from '../monitoring/service-requests.ts';
import type { SessionContext } from '../session-context.ts';

const allDestinations = `${queueNamed('>')},${topicNamed('>')}`;

/** Carries out the command in `message`, which selects these `schedules`. */
export function removeJobs(
  frame: Frame,
  message: NewMessage,
  schedules: ScheduleSelection,
  context: SessionContext,
): FrameError | null {
  const { id: session, broker, unanswered, access, services } = context;
  const destination = scheduleCommandTopic;
  const only = delaysCancelledBy(message);
  const isForMaster = mayRemove(context, allDestinations);
  if (!isForMaster && services.management === undefined) return unsupportedFeature('SEND', 'AMQ_SCHEDULER_ACTION');
  // The event is recorded first, because the deletion goes on if the client leaves.
  if (!isList(schedules))
    services
      .management?.()
      .noteJobRemoval({ destination: broker.toCanonical(destination), session, user: access.user });
  // The receipt belongs to the last request.
  const receipt = isForMaster ? frame.header('receipt') : undefined;
  if (isForMaster) {
    const bytes = message.headerBlock.length + message.body.length;
    const token = unanswered.add('SEND', destination, only === null ? receipt : undefined, bytes);
    broker.submit({ type: 'send', session, token, destination, message });
  }
  if (only !== null) {
    const token = unanswered.add('SEND', destination, receipt, 0);
    broker.submit({ type: 'cancelDelayed', session, token, only, mayWrite: (queue) => mayRemove(context, queue) });
  }
  if (isForMaster) return null;
  return context.requests.addBeforeSends(frame, destination, () => removePermitted(schedules, context));
}

function isList(schedules: ScheduleSelection): schedules is readonly number[] {
  return Array.isArray(schedules);
}

function mayRemove({ access }: SessionContext, destination: string): boolean {
  return findDenied(access, planJobRemoval(destination)) === null;
}

/** `REMOVEALL` skips the schedules that the client may not delete, and `REMOVE` fails for such a one. */
async function removePermitted(
  schedules: ScheduleSelection,
  context: SessionContext,
): Promise<SessionRequestFailure | null> {
  const { broker, requests, services } = context;
  if (isList(schedules) && schedules.length !== 1) return null;
  const selection: Pick<ScheduleSearch, 'only' | 'period'> = isList(schedules)
    ? { only: schedules[0]!, period: null }
    : { only: 'schedules', period: schedules === 'all' ? null : schedules };
  const batches = await services.management!().findScheduled({
    ...selection,
    host: broker.host,
    isVisible: () => true,
  });
  if (batches === null) return { code: 'unavailable', reason: 'no master has answered: try again' };
  for await (const batch of batches) {
    const positions = batch
      .filter(({ destination }) => splitComposite(destination).every((one) => mayRemove(context, plainName(one))))
      .map(({ message }) => message.position);
    // The reason does not name the destination, which the user may not be allowed to see.
    if (isList(schedules) && positions.length < batch.length)
      return { code: 'forbidden', reason: `deleting schedule ${schedules[0]} needs \`write\` for its destination` };
    if (positions.length > 0) await requests.send(scheduleCommandTopic, [commandToDelete(positions)], 'SEND');
    if (requests.isStopped) break;
  }
  return null;
}
