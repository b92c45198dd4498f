import { isTimeZone } from '@lockstep/core';

import { optionalHeader, headerRule } from './header-rule.ts';
import { booleanType, intMax, integerType, millisecondsType, choiceType, textType } from './header-type.ts';
import type { HeaderTable } from './header-rule.ts';
import type { HeaderType } from './header-type.ts';

/** Accepts `yes` and `1`, which some clients send for persistent messages. */
const trueUnlessFalse: HeaderType<boolean> = {
  allowed: 'false, or anything else for true',
  parse: (value) => booleanType.parse(value) ?? true,
};

const repeat: HeaderType<number> = {
  allowed: 'a whole number, or -1 for no end',
  parse: (value) => (value.trim() === '-1' ? Infinity : millisecondsType.parse(value)),
};

/** Artemis ignores times below 0. */
const timeOrNone: HeaderType<number> = {
  allowed: millisecondsType.allowed,
  parse: (value) => (/^ *-\d+ *$/.test(value) ? 0 : millisecondsType.parse(value)),
};

const timeZone: HeaderType<string> = {
  allowed: 'an IANA time zone, such as Europe/Berlin',
  parse: (value) => (isTimeZone(value.trim()) ? value.trim() : undefined),
};

export const duplicateIdBytesMax = 255;
const scheduleNameBytesMax = 200;

export interface SendHeaders {
  readonly isPersistent: boolean | null;
  readonly priority: number | null;
  readonly expiresAtMs: number;
  readonly ttlMs: number;
  readonly expirationMs: number;
  readonly delayMs: number;
  readonly dueAtMs: number;
  readonly periodMs: number;
  /** Infinity: no limit. */
  readonly repeat: number;
  readonly cron: string;
  readonly scheduleName: string;
  readonly timeZone: string;
  readonly removedSchedule: string;
  readonly group: string;
  readonly duplicateId: string;
  readonly copyOf: string;
}

/** The headers of a SEND that the broker interprets. */
export const sendHeaders: HeaderTable<SendHeaders> = {
  isPersistent: optionalHeader(
    'persistent',
    trueUnlessFalse,
    '`false`, to a queue: the RECEIPT does not wait for the disks, and the message becomes a dead letter only with the policy `deadLetterNonPersistent`.',
  ),
  priority: optionalHeader(
    'priority',
    integerType(0, 9, true),
    '9 is the highest; the default is 4. A number outside 0 to 9 is replaced by the nearest one.',
  ),
  expiresAtMs: headerRule(
    'expires',
    millisecondsType,
    0,
    'When the message expires, in milliseconds since 1970; 0: never.',
  ),
  ttlMs: headerRule(
    'ttl',
    millisecondsType,
    0,
    'Lifetime of the message; 0: unlimited. If there are several lifetimes, the shortest applies.',
  ),
  expirationMs: headerRule(
    ['expiration', 'x-message-ttl'],
    millisecondsType,
    0,
    'Like `ttl`, for clients of RabbitMQ.',
  ),
  delayMs: headerRule(
    'AMQ_SCHEDULED_DELAY',
    millisecondsType,
    0,
    'Delay before the message can be delivered. Its lifetime begins afterwards.',
  ),
  dueAtMs: headerRule(
    ['AMQ_SCHEDULED_TIME', '_AMQ_SCHED_DELIVERY'],
    timeOrNone,
    0,
    'Artemis: when the message can be delivered, in milliseconds since 1970; 0: at once. It replaces `AMQ_SCHEDULED_DELAY`.',
  ),
  periodMs: headerRule('AMQ_SCHEDULED_PERIOD', millisecondsType, 0, 'The interval between repetitions.'),
  repeat: headerRule('AMQ_SCHEDULED_REPEAT', repeat, 0, 'Number of repetitions after the first delivery.'),
  cron: headerRule(
    'AMQ_SCHEDULED_CRON',
    textType(),
    '',
    'When the message is sent, as the five fields of a crontab. The default time zone is UTC.',
  ),
  scheduleName: headerRule(
    'lockstep-schedule',
    textType(scheduleNameBytesMax),
    '',
    'Creates or replaces the [schedule of this name](../clients/schedules.md#named-schedules). It needs `AMQ_SCHEDULED_CRON` or `AMQ_SCHEDULED_PERIOD`.',
  ),
  timeZone: headerRule(
    'lockstep-time-zone',
    timeZone,
    '',
    'With `lockstep-schedule`: the time zone of `AMQ_SCHEDULED_CRON`.',
  ),
  removedSchedule: headerRule(
    'lockstep-unschedule',
    textType(scheduleNameBytesMax),
    '',
    'Removes the schedule of this name, if the destination has one. The SEND delivers nothing.',
  ),
  group: headerRule(
    ['JMSXGroupID', '_AMQ_GROUP_ID'],
    textType(),
    '',
    'Messages with the same value go to one consumer, in order: see [message groups](../clients/groups.md).',
  ),
  duplicateId: headerRule(
    ['duplicate-id', '_AMQ_DUPL_ID'],
    textType(duplicateIdBytesMax),
    '',
    'Of several messages with the same value to the same destination, only the first is accepted. A majority of the nodes stores a message with this header, also to a topic and with `persistent:false`.',
  ),
  copyOf: headerRule(
    'lockstep-copy-of',
    textType(255),
    '',
    'Copied from a MESSAGE together with its `duplicate-id`: the SEND is a [new message](../clients/workers.md#send-a-received-message-again), and no duplicate of the received one. Not forwarded.',
  ),
};

/** Headers of a message that belongs to a group. */
export const groupHeaders: HeaderTable<{ readonly groupSequence: number }> = {
  groupSequence: headerRule(
    ['JMSXGroupSeq', '_AMQ_GROUP_SEQUENCE'],
    integerType(-intMax, intMax),
    0,
    'With `JMSXGroupID`: the number of the message in its group. A number below 0 closes the group.',
  ),
};

/** Headers of a SEND or SUBSCRIBE whose destination has no prefix. */
export const routingHeaders: HeaderTable<{ readonly routing: 'ANYCAST' | 'MULTICAST' | null }> = {
  routing: optionalHeader(
    ['destination-type', 'subscription-type'],
    choiceType(['ANYCAST', 'MULTICAST']),
    'Artemis: whether a `destination` without a prefix is a queue (`ANYCAST`, the default) or a topic (`MULTICAST`).',
  ),
};
