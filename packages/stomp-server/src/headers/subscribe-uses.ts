// What each header of SUBSCRIBE does in each kind of subscription.
import type { SubscriptionKind } from './destination-kinds.ts';
import { formatHeaders } from './frame-headers.ts';
import { booleanType } from './header-type.ts';
import {
  forConsumers,
  forReaders,
  forSubscribers,
  forSubscriptions,
  noEffect,
  obeyed,
  refusedWith,
  rowsOf,
} from './header-use.ts';
import type { HeaderRow, HeaderUse, HeaderUses, Treatment } from './header-use.ts';
import { routingHeaders } from './send-headers.ts';
import { declaresStream, readerHeaders, streamLimitHeaders } from './stream-headers.ts';
import { durableHeaders, subscribeHeaders } from './subscribe-headers.ts';

type Treatments = Readonly<Record<SubscriptionKind, Treatment>>;

const everywhere: Treatments = forSubscriptions(obeyed);

const getsAll = noEffect('No other consumer shares the messages.');
const neverReturned = noEffect('No message is delivered again.');
const isPrivate = noEffect('The queue belongs to the connection and ends with it anyway.');
const declaresNothing = noEffect('A browser does not change its queues.');
const isStored = noEffect('The destination keeps its messages anyway.');
const oneQueue = refusedWith('Use it with one ordinary queue: /queue/NAME.');
const notForStreams = refusedWith('Leave it out for a stream, which all readers share and which keeps its messages.');
const oneSource = refusedWith('A reader reads one queue, /queue/NAME, or any number of topics.');
const ownOffset = refusedWith('A reader keeps its own offset: leave out the headers for a durable subscription.');
const browserOrReader = refusedWith('Leave out either browser, or the headers for a stream.');
const temporaryTopic = refusedWith('A temporary topic is deleted with its connection. Use /topic/NAME.');
const advisory = refusedWith('Advisories are not stored. Subscribe to them without this header.');
const listedTopic = refusedWith('Subscribe to the topic and to the queue separately.');

/** For the headers that divide the messages of a queue among its consumers. */
const amongConsumers: Treatments = { ...forSubscriptions(getsAll), ...forConsumers(obeyed) };

const redeliveryDelay: Treatments = {
  ...forSubscriptions(neverReturned),
  ...forConsumers(obeyed),
  ...forSubscribers(noEffect('A returned message comes again at once.')),
};

const streamDeclaration: Treatments = {
  ...forSubscriptions(oneSource),
  queue: obeyed,
  virtualTopicQueue: obeyed,
  collectingQueue: obeyed,
  namedSubscription: obeyed,
  stream: obeyed,
  namedStream: obeyed,
  topicStream: noEffect("The topic's policy makes it a stream, and sets its limits."),
  topic: refusedWith('Name the stream with x-queue-name, or read the topic with x-stream-offset.'),
  durableSubscription: ownOffset,
  temporaryTopic,
  advisory,
  browser: browserOrReader,
};

const ordinaryQueue = refusedWith('Its readers do not share the messages. Leave the header out, or use another queue.');

const subscribeUses: HeaderUses<typeof subscribeHeaders, SubscriptionKind> = {
  ackMode: { example: 'client-individual', treatments: everywhere },
  prefetchCount: { example: '1', treatments: everywhere },
  windowBytes: { example: '0', treatments: everywhere },
  pull: {
    example: '0',
    treatments: {
      ...everywhere,
      ...forReaders(refusedWith('Read a stream with prefetch-count:1, and acknowledge each message to get the next.')),
      browser: refusedWith('Browse with prefetch-count:1, and acknowledge each message to get the next.'),
    },
  },
  selector: { example: 'JMSPriority > 4', treatments: everywhere },
  isSelectorTyped: { example: 'true', others: { selector: 'priority > 3' }, treatments: everywhere },
  isBrowser: {
    example: 'true',
    treatments: {
      ...everywhere,
      ...forSubscribers(refusedWith('Only queues can be browsed.')),
      multicastQueue: refusedWith('Browse it without subscription-type.'),
      durableSubscription: refusedWith('Browse its queue, /dsub/NAME.'),
      namedSubscription: refusedWith('Browse its queue, /dsub/NAME.'),
      namedStream: browserOrReader,
      topicStream: browserOrReader,
    },
  },
  priority: { example: '5', treatments: amongConsumers },
  isExclusiveConsumer: {
    example: 'true',
    treatments: {
      ...amongConsumers,
      // An exclusive reader's successor would need the offset of the reader that it replaces, but the broker stores no
      // offsets.
      ...forReaders(
        refusedWith('Every reader of a stream gets all messages. For one consumer at a time, use an ordinary queue.'),
      ),
    },
  },
  isExclusiveQueue: {
    example: 'true',
    treatments: {
      ...forConsumers(oneQueue),
      ...forSubscribers(isPrivate),
      ...forReaders(notForStreams),
      queue: obeyed,
      collectingQueue: obeyed,
      durableSubscription: obeyed,
      namedSubscription: obeyed,
      subscriptionQueue: obeyed,
      temporaryQueue: isPrivate,
      topicStream: isPrivate,
      browser: declaresNothing,
    },
  },
  isNoLocal: {
    example: 'true',
    treatments: {
      ...forSubscriptions(refusedWith('no-local applies to topics only.')),
      ...forReaders(refusedWith('A stream does not record the connection of a sender. Use a selector.')),
      topic: obeyed,
      temporaryTopic: obeyed,
      durableSubscription: obeyed,
      namedSubscription: obeyed,
      listedTopic,
      advisory: noEffect('Only the broker sends advisories.'),
    },
  },
  isRetroactive: {
    example: 'true',
    treatments: {
      ...forSubscriptions(noEffect('The subscription gets the messages of its queue, and no retained ones.')),
      ...forSubscribers(noEffect('The destination retains nothing.')),
      ...forReaders(obeyed),
      topic: obeyed,
      listedTopic: obeyed,
      topicStream: noEffect('`x-stream-offset` says where it starts.'),
    },
  },
  pendingMessagesMax: {
    example: '1',
    treatments: {
      ...forSubscriptions(noEffect('Its messages are stored, and do not wait in memory.')),
      ...forSubscribers(obeyed),
    },
  },
  ackTimeoutMs: { example: '1000', treatments: amongConsumers },
  isAckAutomatic: { example: 'true', treatments: amongConsumers },
  maxDeliveries: {
    example: '1',
    treatments: { ...forSubscriptions(neverReturned), ...forConsumers(obeyed), ...forSubscribers(obeyed) },
  },
  redeliveryDelayMs: { example: '1000', treatments: redeliveryDelay },
  redeliveryBackoff: { example: '4', others: { 'redelivery-delay': '100' }, treatments: redeliveryDelay },
  isWorker: {
    example: 'true',
    others: { 'max-deliveries': '1' },
    treatments: {
      ...forSubscriptions(noEffect('The subscription holds no messages of a queue.')),
      ...forConsumers(obeyed),
      ...forSubscribers(obeyed),
    },
  },
  queueType: [
    { example: 'stream', isAsked: (type) => type === 'stream', treatments: streamDeclaration },
    {
      example: 'quorum',
      isAsked: (type) => type !== 'stream',
      treatments: {
        ...forSubscriptions(noEffect('Every queue is replicated.')),
        stream: ordinaryQueue,
        namedStream: ordinaryQueue,
      },
    },
  ],
};

const durability: HeaderUse<SubscriptionKind> = {
  example: 'true',
  others: { 'auto-delete': 'false' },
  isAsked: (_, frame) => booleanType.parse(frame.header('auto-delete') ?? '') === false,
  treatments: {
    ...forSubscriptions(isStored),
    topic: obeyed,
    durableSubscription: obeyed,
    namedSubscription: noEffect('`auto-delete:false` alone keeps it.'),
    temporaryQueue: noEffect('A temporary queue is deleted with its connection.'),
    topicStream: ownOffset,
    listedTopic,
    temporaryTopic,
    advisory,
    browser: declaresNothing,
  },
};

const durableUses: HeaderUses<typeof durableHeaders, SubscriptionKind> = {
  subscriptionName: {
    example: 'kept',
    treatments: {
      ...forSubscriptions(
        refusedWith('A queue stores its messages anyway: subscribe without the headers for a durable subscription.'),
      ),
      ...forReaders(ownOffset),
      topic: obeyed,
      durableSubscription: obeyed,
      namedSubscription: obeyed,
      collectingQueue: obeyed,
      multicastQueue: noEffect('The queue is the durable subscription, whatever its name.'),
      listedTopic,
      temporaryTopic,
      advisory,
    },
  },
  queueName: {
    example: 'shared',
    treatments: {
      ...forSubscriptions(noEffect('`destination` names the queue.')),
      topic: obeyed,
      namedSubscription: obeyed,
      namedStream: obeyed,
      collectingQueue: obeyed,
      durableSubscription: noEffect('The name of the subscription takes precedence.'),
      topicStream: refusedWith('Add x-queue-type:stream, or read the topic without x-queue-name.'),
      listedTopic,
      temporaryTopic,
      advisory,
    },
  },
  isDurable: durability,
  isPersistent: durability,
  isDeletedWhenUnused: [
    {
      example: 'true',
      isAsked: (isDeleted) => isDeleted === true,
      treatments: {
        ...forConsumers(oneQueue),
        ...forSubscribers(isPrivate),
        ...forReaders(notForStreams),
        queue: obeyed,
        namedSubscription: noEffect('The queue ends with its last consumer anyway.'),
        collectingQueue: noEffect('The queue belongs to the settings, and stays.'),
        durableSubscription: refusedWith('Leave out either auto-delete:true, or the name of the subscription.'),
        temporaryQueue: isPrivate,
        topicStream: isPrivate,
        browser: declaresNothing,
      },
    },
    {
      example: 'false',
      isAsked: (isDeleted) => isDeleted === false,
      treatments: {
        ...forSubscriptions(isStored),
        ...forSubscribers(noEffect('The header needs `durable:true` or `x-queue-name`.')),
        namedSubscription: obeyed,
        temporaryQueue: durability.treatments.temporaryQueue,
        topicStream: noEffect('The header needs `durable:true` or `x-queue-name`.'),
        browser: declaresNothing,
      },
    },
  ],
};

const noStream = refusedWith('Only a stream has offsets. Declare it with x-queue-type:stream.');

const readerStart = {
  ...streamDeclaration,
  ...forReaders(obeyed),
  topic: obeyed,
  queue: noStream,
  virtualTopicQueue: noStream,
  collectingQueue: noStream,
  namedSubscription: noStream,
};

const readerUses: HeaderUses<typeof readerHeaders, SubscriptionKind> = {
  start: { example: 'first', treatments: readerStart },
  origin: { example: '5f0c2b7e91d4a638', others: { 'x-stream-offset': 'offset=0' }, treatments: readerStart },
  filter: { example: 'red', treatments: everywhere },
  matchesUnfiltered: { example: 'true', others: { 'x-stream-filter': 'red' }, treatments: everywhere },
};

function streamLimit(example: string): HeaderUse<SubscriptionKind> {
  const others = { 'x-queue-type': 'stream' };
  return { example, others, isAsked: (_, frame) => declaresStream(frame), treatments: streamDeclaration };
}

const otherReplies = noEffect('Replies come as JSON only if `reply-to` names the queue itself.');

export const subscribeRows: readonly HeaderRow<SubscriptionKind>[] = [
  ...rowsOf(subscribeHeaders, subscribeUses),
  ...rowsOf(durableHeaders, durableUses),
  ...rowsOf(readerHeaders, readerUses),
  ...rowsOf<typeof streamLimitHeaders, SubscriptionKind>(streamLimitHeaders, {
    ageMs: streamLimit('1s'),
    bytesMax: streamLimit('1'),
  }),
  ...rowsOf<typeof routingHeaders, SubscriptionKind>(routingHeaders, {
    routing: {
      example: 'MULTICAST',
      treatments: {
        ...forSubscriptions(noEffect('A prefix decides the kind.')),
        topic: obeyed,
        multicastQueue: obeyed,
      },
    },
  }),
  ...rowsOf<typeof formatHeaders, SubscriptionKind>(formatHeaders, {
    transformation: {
      example: 'jms-map-json',
      treatments: {
        ...everywhere,
        multicastQueue: otherReplies,
        collectingQueue: otherReplies,
        subscriptionQueue: noEffect('No reply can be sent to it.'),
        browser: noEffect('A browser sees only messages that are older than the subscription.'),
        advisory: noEffect('No reply can be sent to it.'),
      },
    },
  }),
];
