// What each header of SEND does in each kind of destination.
import { destinationName } from '@lockstep/kernel';

import type { SendKind } from './destination-kinds.ts';
import { envelopeHeaders, transactionHeaders } from './frame-headers.ts';
import { forMessages, noEffect, obeyed, refusedWith, rowsOf } from './header-use.ts';
import type { HeaderRow, HeaderUses, Treatment } from './header-use.ts';
import { scheduleCommandHeaders } from './schedule-command-headers.ts';
import { groupHeaders, routingHeaders, sendHeaders } from './send-headers.ts';
import { streamLimitHeaders } from './stream-headers.ts';
import { subscribeHeaders } from './subscribe-headers.ts';
import { keyHeaders } from './key-headers.ts';

type Treatments = Readonly<Record<SendKind, Treatment>>;

export const notStored: Treatment = noEffect('A request is answered at once, and is not stored.');

const everyMessage: Treatments = { ...forMessages(obeyed), request: notStored };

/** For the headers that decide which consumer of a queue gets the message, or when. */
function inQueues(reason: string): Treatments {
  const queues = { queue: obeyed, temporaryQueue: obeyed, storedTopic: obeyed };
  return { ...forMessages(noEffect(reason)), ...queues, request: notStored };
}

const grouping = inQueues('Every receiver gets all messages, in order.');

const schedule: Treatments = {
  ...forMessages(obeyed),
  listedTopic: refusedWith('Send a scheduled message to each destination separately.'),
  request: refusedWith('Send the request when you need the answer.'),
  scheduleCommand: refusedWith('Send the command when it is due.'),
};

const notTemporary = refusedWith('A named schedule would outlive a temporary destination. Use a queue or a topic.');
const namedSchedule: Treatments = { ...schedule, temporaryQueue: notTemporary, temporaryTopic: notTemporary };
const yearly = { AMQ_SCHEDULED_CRON: '0 0 1 1 *' };

const sendUses: HeaderUses<typeof sendHeaders, SendKind> = {
  isPersistent: {
    example: 'false',
    treatments: {
      ...forMessages(noEffect('The broker stores the message if a receiver needs it, and otherwise does not.')),
      queue: obeyed,
      temporaryQueue: obeyed,
      stream: obeyed,
      request: notStored,
    },
  },
  priority: { example: '9', treatments: inQueues('Messages arrive in the order in which they were sent.') },
  expiresAtMs: { example: '1', treatments: everyMessage },
  ttlMs: { example: '500', treatments: everyMessage },
  expirationMs: { example: '500', treatments: everyMessage },
  delayMs: { example: '1000', treatments: schedule },
  dueAtMs: { example: '4000000000000', treatments: schedule },
  periodMs: { example: '1000', treatments: schedule },
  repeat: { example: '2', others: { AMQ_SCHEDULED_PERIOD: '100' }, treatments: schedule },
  cron: { example: '0 0 1 1 *', isAsked: (cron) => cron.trim() !== '', treatments: schedule },
  scheduleName: { example: 'report', others: yearly, treatments: namedSchedule },
  timeZone: {
    example: 'Asia/Kolkata',
    others: { 'lockstep-schedule': 'report', ...yearly },
    treatments: namedSchedule,
  },
  removedSchedule: { example: 'report', treatments: namedSchedule },
  group: { example: 'g', treatments: grouping },
  duplicateId: { example: 'd', treatments: everyMessage },
  // The example must end with the checksum of its `duplicate-id`, `d`, or the broker ignores the header.
  copyOf: { example: '1-q-16ex4gc', others: { 'duplicate-id': 'd' }, treatments: everyMessage },
};

const streamDeclaration: Treatments = {
  ...forMessages(noEffect('A SEND declares only the queues that it names as `/queue/NAME`.')),
  queue: obeyed,
  stream: obeyed,
  request: notStored,
};

const declaration = { 'x-queue-type': 'stream' };

const scheduleCommand: Treatments = {
  ...forMessages(noEffect("The header is forwarded, like the application's own headers.")),
  scheduleCommand: obeyed,
  request: notStored,
};

const removeAll = { AMQ_SCHEDULER_ACTION: 'REMOVEALL' };

const onlyQueues = refusedWith('Only the messages of queues have keys.');
const keyed: Treatments = {
  ...forMessages(onlyQueues),
  queue: obeyed,
  temporaryQueue: obeyed,
  request: onlyQueues,
  scheduleCommand: onlyQueues,
};

export const keyRows: readonly HeaderRow<SendKind>[] = rowsOf<typeof keyHeaders, SendKind>(keyHeaders, {
  name: { example: 'k', treatments: keyed },
  action: { example: 'replace', others: { 'lockstep-key': 'k' }, treatments: keyed },
  alias: { example: 'a', others: { 'lockstep-key': 'k' }, treatments: keyed },
});

const { queueType } = subscribeHeaders;

export const sendRows: readonly HeaderRow<SendKind>[] = [
  ...rowsOf<typeof envelopeHeaders, SendKind>(envelopeHeaders, {
    replyTo: { example: destinationName('temp-queue', 'replies'), treatments: { ...everyMessage, request: obeyed } },
    userId: { example: 'ann', treatments: everyMessage },
    timestamp: { example: '1', treatments: everyMessage },
    correlationId: { example: '42', treatments: { ...everyMessage, request: obeyed } },
  }),
  ...rowsOf<typeof transactionHeaders, SendKind>(transactionHeaders, {
    transaction: {
      example: 't',
      treatments: { ...everyMessage, scheduleCommand: refusedWith('Send the command outside transactions.') },
    },
  }),
  ...rowsOf(sendHeaders, sendUses),
  ...rowsOf<typeof groupHeaders, SendKind>(groupHeaders, {
    groupSequence: { example: '-1', others: { JMSXGroupID: 'g' }, treatments: grouping },
  }),
  ...rowsOf<typeof scheduleCommandHeaders, SendKind>(scheduleCommandHeaders, {
    action: { example: 'REMOVEALL', treatments: scheduleCommand },
    scheduleId: { example: '1', others: { AMQ_SCHEDULER_ACTION: 'REMOVE' }, treatments: scheduleCommand },
    startMs: {
      example: '4000000000000',
      others: { ...removeAll, ACTION_END_TIME: '4000000000000' },
      treatments: scheduleCommand,
    },
    endMs: { example: '1', others: { ...removeAll, ACTION_START_TIME: '1' }, treatments: scheduleCommand },
  }),
  ...rowsOf<typeof routingHeaders, SendKind>(routingHeaders, {
    routing: {
      example: 'MULTICAST',
      treatments: { ...forMessages(noEffect('A prefix decides the kind.')), topic: obeyed, request: notStored },
    },
  }),
  ...rowsOf<{ readonly queueType: typeof queueType }, SendKind>(
    { queueType },
    {
      queueType: [
        { example: 'stream', treatments: streamDeclaration },
        {
          example: 'quorum',
          treatments: { ...forMessages(noEffect('Every queue is replicated.')), request: notStored },
        },
      ],
    },
  ),
  ...rowsOf<typeof streamLimitHeaders, SendKind>(streamLimitHeaders, {
    ageMs: { example: '1s', others: declaration, treatments: streamDeclaration },
    bytesMax: { example: '1', others: declaration, treatments: streamDeclaration },
  }),
];
