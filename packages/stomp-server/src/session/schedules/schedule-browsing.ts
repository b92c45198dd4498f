import { defaultPriority, endlessRepeat, mayRead, nonPersistentAttributes, splitComposite } from '@lockstep/core';
import type { ManagementSource, NewMessage, ScheduledMessage } from '@lockstep/core';
import { plainName, scheduleCommandTopic } from '@lockstep/kernel';

import { versionOf } from '../../codec/envelope.ts';
import { escapeText } from '../../codec/index.ts';
import { readHeader, readHeaders } from '../../headers/header-rule.ts';
import { scheduleCommandHeaders } from '../../headers/schedule-command-headers.ts';
import { FrameError, unsupportedFeature } from '../frame-error.ts';
import { planReplies } from '../monitoring/service-requests.ts';
import { formatJobId, periodOf } from './schedule-command.ts';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';

/**
 * A copy is a new message of the browsing client, so it has neither the ids nor the sender of its original. The other
 * headers here get the broker's values.
 */
const replacedHeaders: ReadonlySet<string> = new Set([
  ...['user-id', 'JMSXUserID', 'jms-id', 'jms-persistent', 'duplicate-id', '_AMQ_DUPL_ID'],
  ...['scheduledJobId', 'original-destination', 'type'],
]);

export function asksToBrowse(frame: Frame): boolean {
  return readHeader(frame, scheduleCommandHeaders.action) === 'BROWSE';
}

/**
 * Answers `AMQ_SCHEDULER_ACTION:BROWSE` with a copy of each job whose destination the user may read. `replyTo`: a
 * canonical name.
 */
export function browseJobs(
  frame: Frame,
  replyTo: string,
  context: SessionContext,
  source: ManagementSource,
): FrameError | null {
  const { broker, requests } = context;
  const asked = readHeaders(frame, scheduleCommandHeaders);
  if (asked instanceof FrameError) return asked;
  // A copy keeps its sender's headers, so the master would obey it as a command, without any check of permissions.
  if (splitComposite(replyTo).includes(scheduleCommandTopic))
    return unsupportedFeature('SEND', "the scheduler's topic as reply-to", 'Name a temporary queue.');
  const refusal = context.check('SEND', [
    { action: 'write', destination: scheduleCommandTopic },
    ...planReplies(replyTo),
  ]);
  if (refusal !== null) return refusal;
  const isVisible = (destination: string): boolean => mayRead(context.access, plainName(destination));
  return requests.add(frame, scheduleCommandTopic, 0, async () => {
    const batches = await source.findScheduled({ host: broker.host, period: periodOf(asked), isVisible });
    if (batches === null) return { code: 'unavailable', reason: 'no master has answered: try again' };
    for await (const batch of batches) {
      await requests.sendReplies(replyTo, batch.map(copyOf));
      if (requests.isStopped) break;
    }
    return null;
  });
}

function copyOf({ message, destination, isSchedule }: ScheduledMessage): NewMessage {
  const { position, envelope, headerBlock, body, attributes } = message;
  const { delayMs = 0, periodMs = 0, repeat = 0, cron = '' } = attributes?.schedule ?? {};
  const version = versionOf(envelope);
  const plain = splitComposite(destination).map(plainName).join(',');
  const headers = Object.entries({
    scheduledJobId: formatJobId(position, isSchedule ? null : plain),
    'original-destination': plain,
    type: 'Advisory',
    AMQ_SCHEDULED_DELAY: delayMs,
    AMQ_SCHEDULED_PERIOD: periodMs,
    AMQ_SCHEDULED_REPEAT: repeat === endlessRepeat ? -1 : repeat,
    AMQ_SCHEDULED_CRON: cron,
  });
  const lines = headers.map(([name, value]) => (value ? `${name}:${escapeText(String(value), version, false)}\n` : ''));
  return {
    envelope,
    headerBlock: Buffer.concat([Buffer.from(lines.join('')), withoutReplaced(headerBlock)]),
    body,
    attributes: { ...nonPersistentAttributes, priority: attributes?.priority ?? defaultPriority },
  };
}

/** Latin-1 keeps every octet. Some STOMP libraries trim the names of headers. */
function withoutReplaced(headerBlock: Uint8Array): Uint8Array {
  const lines = Buffer.from(headerBlock)
    .toString('latin1')
    .split(/(?<=\n)/);
  return Buffer.from(lines.filter((line) => !replacedHeaders.has(line.split(':', 1)[0]!.trim())).join(''), 'latin1');
}
