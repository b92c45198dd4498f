// What each of RabbitMQ's queue arguments does in each kind of destination.
import type { SendKind, SubscriptionKind } from './destination-kinds.ts';
import { optionalHeader } from './header-rule.ts';
import type { HeaderSource } from './header-rule.ts';
import { textType } from './header-type.ts';
import {
  forConsumers,
  forMessages,
  forReaders,
  forSubscribers,
  forSubscriptions,
  noEffect,
  obeyed,
  refusedWith,
} from './header-use.ts';
import type { HeaderRow, HeaderUse, Treatment } from './header-use.ts';
import { effectiveArguments, idleArguments } from './queue-arguments.ts';
import type { EffectiveArgumentName } from './queue-arguments.ts';
import { notStored } from './send-uses.ts';
import { declaresStream } from './stream-headers.ts';

interface ArgumentUse extends Omit<HeaderUse<never, string>, 'treatments'> {
  readonly onSubscribe: Readonly<Record<SubscriptionKind, Treatment>>;
  /** Null: on a SEND, a header of this name is not a queue argument, and has its rule in `send-headers.ts`. */
  readonly onSend: Readonly<Record<SendKind, Treatment>> | null;
}

const declaresNothing = noEffect('A browser does not change its queues.');
const ofStream = noEffect("The topic's policy makes it a stream, and sets its limits.");
const endsWithConnection = noEffect('The queue belongs to the connection and ends with it anyway.');
const neverReturned = noEffect('No message is delivered again.');
const withoutDeclaration = (_: string, frame: HeaderSource): boolean => !declaresStream(frame);

/**
 * The use of an argument that a queue obeys if its policy agrees. The parameters give its treatment in the other kinds
 * of destination.
 */
function ofQueues(
  example: string,
  subscribers: Treatment,
  streams: Treatment,
  browser: Treatment = obeyed,
): ArgumentUse {
  const readers = { ...forReaders(streams), topicStream: streams.is === 'refused' ? ofStream : streams };
  const queues = { queue: obeyed, temporaryQueue: obeyed, storedTopic: obeyed };
  return {
    example,
    needsPolicy: true,
    onSubscribe: { ...forConsumers(obeyed), ...forSubscribers(subscribers), ...readers, browser },
    onSend: { ...forMessages(subscribers), ...queues, stream: streams, request: notStored },
  };
}

const backlog = noEffect(
  '`limits.topicBacklogBytes`, `limits.topicSpoolBytes` and `slowSubscriber` limit what waits for a subscriber.',
);
const streamLimits = refusedWith(
  'A stream removes its oldest messages. Limit it with x-max-age or x-max-length-bytes.',
);

function deadLetters(example: string): ArgumentUse {
  const none = refusedWith('A stream has no dead letters. Leave the argument out.');
  return ofQueues(example, noEffect('A message that a subscriber rejects is dropped.'), none, neverReturned);
}

const needsStream = refusedWith('Only a stream has this limit. Add x-queue-type:stream, or use x-message-ttl.');
const notOneQueue = refusedWith(
  'Use it where the queue or the subscription is created, or set deleteIdle in a policy.',
);
const streamsStay = noEffect('A stream is never deleted as unused.');

const argumentUses: Readonly<Record<EffectiveArgumentName, readonly ArgumentUse[]>> = {
  'x-message-ttl': [
    {
      example: '500',
      needsPolicy: true,
      onSubscribe: { ...forSubscriptions(obeyed), advisory: noEffect('Advisories do not expire.') },
      onSend: null,
    },
  ],
  'x-max-length': [ofQueues('2', backlog, streamLimits)],
  'x-max-length-bytes': [{ ...ofQueues('200', backlog, obeyed), isAsked: withoutDeclaration }],
  'x-overflow': [
    { ...ofQueues('reject-publish', backlog, streamLimits), isAsked: (value) => value !== 'drop-head' },
    ofQueues('drop-head', backlog, noEffect('A stream removes its oldest messages anyway.')),
  ],
  'x-dead-letter-exchange': [deadLetters('dead')],
  'x-dead-letter-routing-key': [deadLetters('dead')],
  'x-delivery-limit': [ofQueues('1', obeyed, neverReturned, neverReturned)],
  'x-max-age': [
    {
      example: '1s',
      isAsked: withoutDeclaration,
      needsPolicy: true,
      onSubscribe: { ...forSubscriptions(needsStream), ...forReaders(obeyed), browser: declaresNothing },
      onSend: { ...forMessages(needsStream), stream: obeyed, request: notStored, scheduleCommand: needsStream },
    },
  ],
  'x-expires': [
    {
      example: '1000',
      isAsked: (value) => Number(value) > 0,
      onSubscribe: {
        ...forConsumers(obeyed),
        ...forSubscribers(endsWithConnection),
        ...forReaders(streamsStay),
        queuePattern: notOneQueue,
        subscriptionQueue: notOneQueue,
        temporaryQueue: endsWithConnection,
        browser: declaresNothing,
      },
      onSend: {
        ...forMessages(noEffect('A SEND declares only the queues that it names as `/queue/NAME`.')),
        queue: obeyed,
        stream: streamsStay,
        request: notStored,
      },
    },
  ],
};

const uses = [
  ...Object.entries(effectiveArguments).flatMap(([name, { hint }]) =>
    argumentUses[name as EffectiveArgumentName].map((use) => ({ ...use, name, hint })),
  ),
  ...Object.entries(idleArguments).map(([name, hint]) => ({
    name,
    hint,
    example: '1',
    onSubscribe: forSubscriptions(noEffect(hint)),
    onSend: { ...forMessages(noEffect(hint)), request: noEffect(hint) },
  })),
].map(({ name, hint, ...use }) => ({ ...use, rule: optionalHeader(name, textType(), hint) }));

export const subscribeArgumentRows: readonly HeaderRow<SubscriptionKind>[] = uses.map(
  ({ onSubscribe, onSend: _, ...row }) => ({ ...row, treatments: onSubscribe }),
);

export const sendArgumentRows: readonly HeaderRow<SendKind>[] = uses.flatMap(({ onSubscribe: _, onSend, ...row }) =>
  onSend === null ? [] : [{ ...row, treatments: onSend }],
);
