/**
 * Lockstep in an application or a test.
 *
 * @packageDocumentation
 */
export { createBroker } from './create-broker.ts';
export { BrokerError } from './api.ts';
export type { EmbeddedBroker, VirtualHostOptions, QueuedMessage, QueueSummary } from './api.ts';
export type { CreateBrokerOptions } from './unchecked-options.ts';
