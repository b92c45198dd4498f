import type { SimWorld } from '@lockstep/testkit';

import type { LawBroker } from './law-broker.ts';
import type { LawPeer } from './law-peer.ts';
import type { BrokerName, Client } from './run.ts';

/** What a check needs to play steps of its own. */
export interface Backstage {
  readonly world: SimWorld;
  broker(name: BrokerName): LawBroker;
  /** Null: the client is refused. */
  connect(name: string, client: Client): Promise<LawPeer | null>;
  pass(ms: number): Promise<void>;
  untilReady(): Promise<void>;
  trace(line: string): void;
  count(event: string): void;
}
