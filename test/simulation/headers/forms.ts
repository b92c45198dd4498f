// The ways in which a client can name each kind of destination. `N` stands for a name of the form's own.
import type { SendKind, SubscriptionKind } from '@lockstep/stomp-server';

import type { Headers, Policy } from './probe-broker.ts';

export interface Form {
  /** The headers that give the frame its kind. */
  readonly headers: Headers;
  /**
   * The other end. For a subscription: where its messages are sent. For a SEND: where its messages are received.
   * Default: the form's own destination.
   */
  readonly other?: Headers;
  readonly policies?: readonly Policy[];
  /** A SUBSCRIBE of another connection that comes first. */
  readonly before?: Headers;
  /** The form is probed only with these rows: see `keysOf`. */
  readonly only?: readonly string[];
  /**
   * The form is not probed with these rows, because they would give it another kind, or are refused for another reason.
   */
  readonly not?: readonly string[];
}

export type Forms<Kind extends string> = Readonly<Record<Kind, Readonly<Record<string, Form>>>>;

const at = (destination: string, more: Headers = {}): Headers => ({ destination, ...more });
const stream = { 'x-queue-type': 'stream' };
const named = { 'x-queue-name': 'shared' };
const keptName = { ...named, 'auto-delete': 'false' };
const kept = { 'activemq.subscriptionName': 'kept' };
const streamPolicy = [{ match: '/queue/N', stream: true }];
const retaining = [{ match: '/topic/N.>', retain: 100 }];
const routing = ['destination-type'];
/** A declaration cannot add a limit to a stream that exists. */
const newLimits = ['x-max-age with x-queue-type', 'x-max-length-bytes with x-queue-type'];
/** These rows would replace the declaration of a stream, or become part of it. */
const undeclared = ['x-queue-type:quorum', 'browser', 'x-max-age:1s alone', 'x-max-length-bytes:200'];
const queueDeclarations = ['exclusive', 'auto-delete:true'];
const unlimited = { maxMessages: 0, maxBytes: 0, maxDeliveries: 6, deadLetter: 'none' } as const;

export const subscriptionForms: Forms<SubscriptionKind> = {
  queue: {
    'a queue': { headers: at('/queue/N') },
    'a qualified name': { headers: at('A::N', { 'subscription-type': 'ANYCAST' }), not: routing },
  },
  listedQueue: { 'a list': { headers: at('/queue/N,/queue/N-2'), other: at('/queue/N') } },
  queuePattern: { 'a pattern': { headers: at('/queue/N.*'), other: at('/queue/N.a') } },
  virtualTopicQueue: {
    'a virtual topic': { headers: at('/queue/Consumer.a.VirtualTopic.N'), other: at('/topic/VirtualTopic.N') },
  },
  multicastQueue: {
    'a multicast queue': { headers: at('N::Q', { 'subscription-type': 'MULTICAST' }), other: at('/topic/N') },
  },
  collectingQueue: {
    'a collecting queue': {
      headers: at('/topic/N', { 'x-queue-name': 'N' }),
      policies: [{ match: '/queue/N', topics: ['/topic/N'], subscribeByName: true }],
    },
  },
  temporaryQueue: { 'a temporary queue': { headers: at('/temp-queue/N') } },
  durableSubscription: {
    'a subscription name': { headers: at('/topic/N', kept), policies: retaining, not: ['durable', 'persistent'] },
    'a persistent id': {
      headers: at('/topic/N', { persistent: 'true', 'auto-delete': 'false' }),
      only: ['persistent'],
    },
    'a durable id': {
      headers: at('/topic/N', { durable: 'true', 'auto-delete': 'false' }),
      only: ['durable', 'x-expires', 'activemq.noLocal', 'browser', 'x-stream-offset', 'x-queue-type'],
    },
  },
  namedSubscription: {
    'x-queue-name': { headers: at('/topic/N', named) },
    'x-queue-name, kept': { headers: at('/topic/N', keptName) },
  },
  subscriptionQueue: {
    '/dsub': { headers: at('/dsub/~.shared.N'), other: at('/topic/N'), before: at('/topic/N', keptName) },
  },
  topic: {
    'a topic': { headers: at('/topic/N'), policies: retaining, not: routing },
    'a pattern of topics': { headers: at('/topic/N.*'), other: at('/topic/N.a'), policies: retaining, not: routing },
    'an exchange': {
      headers: at('/exchange/chat/N'),
      policies: [{ match: '/topic/chat.N', retain: 100 }],
      not: routing,
    },
    'a topic without a prefix': { headers: at('N'), other: at('/topic/N'), only: routing },
  },
  listedTopic: {
    'a topic behind a queue': {
      headers: at('/queue/N,/topic/N'),
      other: at('/topic/N'),
      policies: retaining,
      not: queueDeclarations,
    },
    'a topic behind a temporary queue': {
      headers: at('/temp-queue/N,/topic/N'),
      other: at('/topic/N'),
      only: queueDeclarations,
    },
  },
  temporaryTopic: { 'a temporary topic': { headers: at('/temp-topic/N') } },
  advisory: { 'an advisory': { headers: at('/topic/ActiveMQ.Advisory.Consumer.Queue.N') } },
  stream: {
    'a declaration': { headers: at('/queue/N', stream), not: undeclared },
    'a stream by policy': { headers: at('/queue/N'), policies: streamPolicy },
    'an earlier declaration': { headers: at('/queue/N'), before: at('/queue/N', stream), not: newLimits },
  },
  namedStream: {
    'a named stream': { headers: at('/topic/N', { ...named, ...stream }), not: undeclared },
    'a named stream with these limits': {
      headers: at('/topic/N', keptName),
      before: at('/topic/N', { ...named, ...stream, 'x-max-age': '1s', 'x-max-length-bytes': '200' }),
      only: ['x-max-age:1s alone', 'x-max-length-bytes:200'],
    },
    'an earlier named stream': {
      headers: at('/topic/N', keptName),
      before: at('/topic/N', { ...named, ...stream }),
      not: ['auto-delete', 'exclusive', 'activemq.subscriptionName', ...newLimits, 'x-max-age', 'x-max-length-bytes'],
    },
  },
  topicStream: { 'a topic reader': { headers: at('/topic/N', { 'x-stream-offset': 'next' }), policies: retaining } },
  browser: {
    'a browser': { headers: at('/queue/N', { browser: 'true' }) },
    'a browser of a pattern': { headers: at('/queue/N.*', { browser: 'true' }), other: at('/queue/N.a') },
  },
};

/** A name or a key belongs to one destination. */
const scheduleNames = ['lockstep-schedule', 'lockstep-time-zone', 'lockstep-unschedule'];
const keyNames = ['lockstep-key', 'lockstep-key-action', 'lockstep-key-alias'];

export const sendForms: Forms<SendKind> = {
  queue: {
    'a queue': { headers: at('/queue/N') },
    'a list': { headers: at('/queue/N,/queue/N-2'), other: at('/queue/N'), not: [...scheduleNames, ...keyNames] },
    'a qualified name': { headers: at('A::N'), not: routing },
  },
  temporaryQueue: { 'a temporary queue': { headers: at('/temp-queue/N') } },
  stream: {
    'a declaration': { headers: at('/queue/N', stream), only: ['x-queue-type:stream', ...newLimits] },
    'a stream by policy': { headers: at('/queue/N'), policies: streamPolicy },
    'an earlier declaration': { headers: at('/queue/N'), before: at('/queue/N', stream), not: newLimits },
  },
  topic: {
    'a topic': { headers: at('/topic/N'), not: routing },
    'an exchange': { headers: at('/exchange/chat/N'), not: routing },
    'a topic without a prefix': { headers: at('N'), other: at('/topic/N'), only: routing },
  },
  storedTopic: {
    'a durable subscription': {
      headers: at('/topic/N'),
      other: at('/topic/N', keptName),
      before: at('/topic/N', keptName),
    },
    'a collecting queue': {
      headers: at('/topic/N'),
      other: at('/queue/N'),
      policies: [{ match: '/queue/N', topics: ['/topic/N'] }],
    },
  },
  listedTopic: { 'a topic in a list': { headers: at('/topic/N,/topic/N-2'), other: at('/topic/N') } },
  temporaryTopic: { 'a temporary topic': { headers: at('/temp-topic/N') } },
  request: {
    statistics: {
      headers: at('/queue/ActiveMQ.Statistics.Destination.N', { 'reply-to': '/queue/N' }),
      other: at('/queue/N'),
      policies: [{ match: '/queue/N', ...unlimited }],
    },
  },
  scheduleCommand: {
    'a job command': {
      headers: at('/topic/ActiveMQ.Scheduler.Management', { AMQ_SCHEDULER_ACTION: 'REMOVE', scheduledJobId: '999999' }),
      other: at('/queue/N'),
    },
  },
};

/** Gives the form names of its own, so that all forms can use one broker at the same time. */
export function withName(form: Form, name: string): Form {
  return JSON.parse(JSON.stringify(form).replaceAll(/\bN\b/g, name)) as Form;
}
