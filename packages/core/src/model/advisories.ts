import { advisoryTopicName, defaultHost, hostOf, inHost, withoutTemporarySecrets } from '@lockstep/kernel';

/** The kinds of ActiveMQ's advisories, which form the third part of an advisory topic's name. */
export type AdvisoryKind =
  | 'Consumer'
  | 'Producer'
  | 'Connection'
  | 'Queue'
  | 'Topic'
  | 'TempQueue'
  | 'TempTopic'
  | 'MessageDLQd'
  | 'Expired'
  | 'SlowConsumer'
  | 'FULL'
  | 'MasterBroker'
  | 'NetworkBridge'
  | 'Alarm'
  | 'Audit';

/**
 * An event for subscribers to advisories. The master publishes it with `Advisories.publishEvent`, other nodes with
 * `Edge.publishAdvisory`.
 */
export interface AdvisoryEvent {
  readonly kind: AdvisoryKind;
  /** The destination concerned, such as `/queue/N`; null: none. */
  readonly destination: string | null;
  /** The virtual host of an event without a destination; absent: the default one. */
  readonly host?: string;
  /** Further fields of the advisory's body. */
  readonly details: Readonly<Record<string, string | number | boolean | null>>;
}

/**
 * An event with the time at which the master received it, in milliseconds since the epoch, and the name of that master.
 */
export interface Advisory extends AdvisoryEvent {
  readonly timestampMs: number;
  readonly master: string;
}

/** Kinds with one topic per destination. */
const kindsWithDestination: ReadonlySet<AdvisoryKind> = new Set([
  'Consumer',
  'Producer',
  'MessageDLQd',
  'Expired',
  'SlowConsumer',
  'FULL',
]);

/** Returns the topic of an advisory, in the virtual host that it concerns. */
export function advisoryTopic({
  kind,
  destination,
  host = defaultHost,
}: Pick<AdvisoryEvent, 'kind' | 'destination' | 'host'>): string {
  const subject = destination !== null && kindsWithDestination.has(kind) ? withoutTemporarySecrets(destination) : null;
  const topic = advisoryTopicName(kind, subject);
  return inHost(destination === null ? host : hostOf(destination), topic);
}
