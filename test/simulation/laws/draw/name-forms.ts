import {
  advisoryTopicName,
  artemisManagementQueue,
  builtInExchanges,
  declaredQueueAddress,
  exchangeAddress,
  individualDeadLetterQueue,
  inHost,
  scheduleCommandTopic,
  scheduleQueue,
  queueNamed,
  replyQueueAddress,
  sharedDeadLetterQueue,
  temporaryListDestination,
  topicNamed,
  virtualTopicPrefix,
  virtualTopicQueueName,
} from '@lockstep/kernel';
import type { DestinationKind } from '@lockstep/kernel';

/**
 * Templates for the destinations of a fuzz client's SEND and SUBSCRIBE frames, for one feature.
 *
 * `swarm.ts` fills in `$A` and `$B` with names of the run, `$I` with a small index, and `$D` with a small difference.
 * Braces are filled in when the frame is sent (`../placeholders.ts`): `{own HEADER K}` and `{seen HEADER K}` with a value
 * of that header which the connection or its user has received, and `{queue K}` with the name of an existing queue.
 * With `$I $D` appended, one number in the value is changed, to guess another client's name.
 */
export interface NameForm {
  readonly send: readonly string[];
  /** Default: as for a SEND. */
  readonly subscribe?: readonly string[];
  /** Headers that give these names a meaning, as `HEADER` or `HEADER:VALUE`. */
  readonly headers?: readonly string[];
}

/** The exchange that the settings can list. */
export const exchangeName = 'chat';

const virtualTopic = topicNamed(`${virtualTopicPrefix}$A`);

/** The type demands a form for each kind of destination. */
const kinds: Readonly<Record<DestinationKind, NameForm>> = {
  queue: { send: [queueNamed('$A')] },
  topic: { send: [topicNamed('$A')] },
  'temp-queue': { send: ['/temp-queue/replies', '{seen reply-to 0}'], headers: ['reply-to'] },
  'temp-topic': { send: ['/temp-topic/replies', '{seen reply-to 1}'], headers: ['reply-to'] },
  'named-temp-queue': {
    send: ['/named-temp-queue/id', '{seen reply-to 0}'],
    subscribe: ['/named-temp-queue/id', temporaryListDestination],
    headers: ['lockstep-temporary:claim', 'reply-to:/named-temp-queue/id'],
  },
  'named-temp-topic': {
    send: ['/named-temp-topic/id', '{seen reply-to 0}'],
    subscribe: ['/named-temp-topic/id', '{seen reply-to 0}'],
    headers: ['lockstep-temporary:claim', 'reply-to:/named-temp-topic/id'],
  },
  'remote-temp-queue': {
    send: ['{seen reply-to 0 $I $D}', '/remote-temp-queue/1.{own session 0 0 $D}.paris'],
    subscribe: ['/temp-queue/replies', '{seen reply-to 0}'],
    headers: ['reply-to'],
  },
  'remote-temp-topic': {
    send: ['{seen reply-to 1 $I $D}', '/remote-temp-topic/1.{own session 0 0 $D}.paris'],
    subscribe: ['/temp-topic/replies', '{seen reply-to 1}'],
    headers: ['reply-to'],
  },
  dsub: {
    send: [topicNamed('$A')],
    subscribe: [topicNamed('$A'), '/dsub/one.$A', '{queue $I}'],
    headers: ['activemq.subscriptionName', 'x-queue-name', 'client-id'],
  },
  retained: { send: ['/retained/$A', '{queue $I}'] },
  forward: { send: ['/forward/rome', '/forward/paris'] },
  client: { send: ['/client/one'] },
  scheduled: { send: [scheduleQueue, scheduleCommandTopic], headers: ['AMQ_SCHEDULER_ACTION', 'AMQ_SCHEDULED_REPEAT'] },
};

const named = { send: [topicNamed('$A'), declaredQueueAddress(queueNamed('$A'))], subscribe: [topicNamed('$A')] };

export const nameForms: Readonly<Record<string, NameForm>> = {
  ...kinds,
  'named subscription': { ...named, headers: ['x-queue-name'] },
  'named stream': { ...named, headers: ['x-queue-name', 'x-queue-type:stream'] },
  bare: { send: ['$A'], headers: ['destination-type'] },
  qualified: { send: ['$A::$B', '$A', queueNamed('$A::$B')], headers: ['destination-type'] },
  'qualified topic': {
    send: ['$A::$B', topicNamed('$A'), topicNamed('$A::$B'), '::$A'],
    headers: ['destination-type'],
  },
  alias: { send: [declaredQueueAddress(queueNamed('$A')), replyQueueAddress('$A')] },
  'built-in exchange': { send: [...builtInExchanges.keys()].map((name) => exchangeAddress(name, '$A')) },
  exchange: { send: [exchangeAddress(exchangeName, '$A'), exchangeAddress(exchangeName, ''), topicNamed('chat.$A')] },
  pattern: {
    send: [queueNamed('$A'), topicNamed('$A')],
    subscribe: ['/queue/>', '/topic/>', '/queue/*', '/topic/$A.#', '/queue/user.*', '/topic/*.bob', '/topic/#.eu', '>'],
  },
  composite: { send: ['/queue/$A,$B', '/queue/$A,/topic/$B', '/topic/$A,$B', '$A,$A::$B'] },
  options: { send: ['/queue/$A?consumer.exclusive=true', '/topic/$A?consumer.retroactive=true'] },
  'virtual topic': {
    send: [virtualTopic, virtualTopic, virtualTopicQueueName('x', virtualTopic)],
    subscribe: [virtualTopicQueueName('x', virtualTopic), '/queue/Consumer.x.VirtualTopic.>', '/queue/Consumer.>'],
  },
  'dead letters': {
    send: [sharedDeadLetterQueue, individualDeadLetterQueue(queueNamed('$A'))],
    headers: ['ack', 'max-deliveries', 'ttl'],
  },
  advisory: {
    send: [topicNamed('$A'), queueNamed('$A')],
    subscribe: [
      advisoryTopicName('>'),
      advisoryTopicName('Consumer', queueNamed('$A')),
      '/topic/ActiveMQ.>',
      // In a list of destinations, the permission for one part must not give access to what another part matches.
      '/topic/>,/topic/ActiveMQ.$A',
      `/topic/*.Advisory.>,${advisoryTopicName('Consumer', queueNamed('$A'))}`,
    ],
  },
  request: {
    send: ['/queue/ActiveMQ.Statistics.Destination.$A', 'ActiveMQ.Statistics.Destination.>', artemisManagementQueue],
    subscribe: ['/temp-queue/replies'],
    headers: ['reply-to', 'correlation-id'],
  },
  'host mark': { send: [inHost('shop', queueNamed('$A')), `/queue/$A,${inHost('blog', topicNamed('$B'))}`] },
};
