// The headers of named schedules (ADR 0050).
import { createHash } from 'node:crypto';
import { endlessRepeat, isAmbiguousTimeZone, isComposite } from '@lockstep/core';
import type { MessageSchedule, NewMessage } from '@lockstep/core';

import { HeaderSearch } from '../../codec/index.ts';
import type { HeaderSource } from '../../headers/header-rule.ts';
import type { SendHeaders } from '../../headers/send-headers.ts';
import { versionOf } from '../../codec/envelope.ts';
import { FrameError } from '../frame-error.ts';
import type { HostBroker } from '../names/host-broker.ts';

const NAME = 'lockstep-schedule';
const REMOVAL = 'lockstep-unschedule';

/** These headers differ from SEND to SEND, so the digest of a schedule's definition leaves them out. */
const UNCOMPARED = ['duplicate-id', '_AMQ_DUPL_ID', 'timestamp'].map((name) => new HeaderSearch(name));

const refuse = (problem: string, hint: string): FrameError =>
  new FrameError({ code: 'invalid-frame', message: `SEND: ${problem}`, hint });

/**
 * Whether the frame defines or removes a named schedule. Such a SEND does not wait for a full queue, because its sender
 * may be the worker that is about to drain the queue.
 */
export function namesSchedule(frame: HeaderSource): boolean {
  return frame.command === 'SEND' && (frame.header(NAME) ?? frame.header(REMOVAL)) !== undefined;
}

/** Returns the schedule that a SEND defines or removes by name, still without its digest; null: it names none. */
export function toNamedSchedule(frame: HeaderSource, headers: SendHeaders): MessageSchedule | null | FrameError {
  const { scheduleName, removedSchedule, timeZone: zone, periodMs, delayMs, dueAtMs, repeat } = headers;
  const cron = headers.cron.trim();
  // An empty name must not count as absent. Each start of the program would then add an unnamed schedule, or deliver a
  // message.
  const empty = [NAME, REMOVAL].find((name) => frame.header(name) === '');
  if (empty !== undefined) return refuse(`${empty} is empty`, 'Write the name of the schedule.');
  if (zone !== '' && (scheduleName === '' || cron === ''))
    return refuse(`lockstep-time-zone without ${NAME} and AMQ_SCHEDULED_CRON`, 'Add both, or leave the zone out.');
  const name = scheduleName || removedSchedule;
  if (name === '') return null;
  const timings = Number(cron !== '') + Number(periodMs > 0);
  const hasSeries = delayMs + dueAtMs + repeat > 0;
  if (removedSchedule !== '' && (scheduleName !== '' || timings > 0 || hasSeries))
    return refuse(`${REMOVAL} together with a schedule`, `To replace a schedule, send only ${NAME}.`);
  if (scheduleName !== '' && (timings !== 1 || hasSeries)) {
    const hint = 'A named schedule repeats without end, and takes no other AMQ_SCHEDULED_ header.';
    return refuse(`${NAME} needs either AMQ_SCHEDULED_CRON or AMQ_SCHEDULED_PERIOD alone`, hint);
  }
  return { delayMs: 0, periodMs, repeat: periodMs > 0 ? endlessRepeat : 0, cron, named: { name, zone, digest: '' } };
}

/** Adds the digest of the definition to a message whose schedule comes from `toNamedSchedule`. */
export function completeNamedSchedule(
  message: NewMessage,
  destination: string,
  broker: Pick<HostBroker, 'scheduleDigestOf'>,
): NewMessage | FrameError {
  if (isComposite(destination))
    return refuse('a named schedule for several destinations', 'A name belongs to one queue or topic.');
  const { envelope, headerBlock, body } = message;
  const attributes = message.attributes!;
  const schedule = attributes.schedule!;
  const headers = UNCOMPARED.reduce((block, search) => search.removeFrom(block, versionOf(envelope)), headerBlock);
  const hash = createHash('sha256').update(
    JSON.stringify([{ ...attributes, duplicateId: '' }, envelope, headers.length]),
  );
  const digest = hash.update(headers).update(body).digest().toString('base64url', 0, 15);
  const { name, zone } = schedule.named!;
  // An ambiguous time zone is accepted only if this very definition is stored already. An earlier version of Lockstep
  // may have stored the definition, and a program that repeats it at each start must not fail after an upgrade.
  if (isAmbiguousTimeZone(zone) && broker.scheduleDigestOf(destination, name) !== digest) {
    const hint = 'Name the zone by a city, such as Europe/London, America/New_York or Asia/Kolkata.';
    return refuse(`lockstep-time-zone:${zone} is ambiguous`, hint);
  }
  return {
    ...message,
    attributes: { ...attributes, schedule: { ...schedule, named: { ...schedule.named!, digest } } },
  };
}
