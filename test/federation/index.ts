/** Networks of brokers as real processes. */
export { Collector, remoteClient, linkTo } from './bridged-broker.ts';
export { Network } from './network.ts';
export type { BrokerPlan, LinkPlan } from './network.ts';
