/**
 * Notes for the features that ActiveMQ or RabbitMQ lacks. The page names each of these features once, and leaves out
 * the behaviours in which only the servers without the feature differ from Lockstep.
 */
import type { Server } from '../server.ts';

/** A feature that Lockstep has, and some of the other servers lack. */
export interface MissingFeature {
  /** Its name in Markdown, with a link to the page that describes it. */
  readonly name: string;
  readonly servers: readonly Server['name'][];
}

const features = new Map<string, MissingFeature>();

/** The features by their notes. */
export const missingFeatures: ReadonlyMap<string, MissingFeature> = features;

function noteFor(servers: readonly Server['name'][], name: string, page: string): string {
  const note = `${servers.join(' and ')} ${servers.length === 1 ? 'has' : 'have'} no ${name}.`;
  features.set(note, { name: `[${name}](${page})`, servers });
  return note;
}

export const noExchanges: string = noteFor(['ActiveMQ'], 'exchanges', 'destinations.md#exchanges');
export const noStreams: string = noteFor(['ActiveMQ'], 'streams', '../clients/streams.md');
export const noDeclaredQueues: string = noteFor(
  ['ActiveMQ'],
  'exclusive or auto-delete queues',
  '../clients/queues.md#exclusive-and-auto-delete-queues',
);
export const noQueueArguments: string = noteFor(
  ['ActiveMQ'],
  'queue arguments',
  'headers.md#rabbitmqs-queue-arguments',
);
export const noRedeliveryAfterNack: string = noteFor(['ActiveMQ'], 'redelivery after a NACK', '../clients/retries.md');
export const noAmqQueues: string = noteFor(
  ['ActiveMQ'],
  'names with `/amq/queue/`',
  '../start/from-rabbitmq.md#what-behaves-differently',
);
export const noSharedDurables: string = noteFor(
  ['ActiveMQ'],
  'subscriptions that `durable:true` shares',
  '../clients/durable-subscriptions.md#share-a-durable-subscription',
);
export const noNamedSubscriptions: string = noteFor(
  ['ActiveMQ'],
  'subscriptions with `x-queue-name`',
  '../clients/durable-subscriptions.md#share-a-durable-subscription',
);

export const noSelectors: string = noteFor(['RabbitMQ'], 'selectors', '../clients/selectors.md');
export const noBrowsers: string = noteFor(['RabbitMQ'], 'queue browsers', '../clients/queues.md#browse-a-queue');
export const noGroups: string = noteFor(['RabbitMQ'], 'message groups', '../clients/groups.md');
export const noScheduler: string = noteFor(
  ['RabbitMQ'],
  'delays or schedules (without a plugin)',
  '../clients/schedules.md#scheduled-and-repeated-messages',
);
export const noVirtualTopics: string = noteFor(
  ['RabbitMQ'],
  'virtual topics',
  '../clients/durable-subscriptions.md#virtual-topics',
);
export const noComposites: string = noteFor(
  ['RabbitMQ'],
  'lists of destinations or patterns of queues',
  '../clients/queues.md#subscribe-to-several-queues',
);
export const noDeadLetterQueue: string = noteFor(
  ['RabbitMQ'],
  'default dead letter queue',
  '../clients/retries.md#dead-letters',
);
export const noTemporaryTopics: string = noteFor(['RabbitMQ'], 'temporary topics', '../clients/request-reply.md');
export const noStatistics: string = noteFor(
  ['RabbitMQ'],
  'requests for statistics',
  'destinations.md#requests-for-statistics',
);
export const noActiveMqHeaders: string = noteFor(
  ['RabbitMQ'],
  'headers that begin with `activemq.`',
  'headers.md#subscribe',
);

const both = ['ActiveMQ', 'RabbitMQ'] as const;

export const noDuplicateIds: string = noteFor(both, '`duplicate-id`', 'headers.md#send');
export const noDeliveryCounts: string = noteFor(both, '`delivery-count`', 'headers.md#message');
export const noNackActions: string = noteFor(both, '`action` in NACK', 'headers.md#nack');
export const noConsumerLimits: string = noteFor(both, '`max-deliveries` or `ack-timeout`', 'headers.md#subscribe');
export const noOtherSpellings: string = noteFor(both, 'further spellings of headers', 'headers.md#subscribe');
export const noArtemisDialect: string = noteFor(both, 'headers and names of Artemis', '../start/from-artemis.md');
