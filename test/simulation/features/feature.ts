import type { BranchReader } from '@lockstep/core';
import type { Address } from '@lockstep/kernel';
import type { SimProcess, SimRandom } from '@lockstep/testkit';

import type { History } from '../../history/history.ts';
import { SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import { ProducerScript } from '../sim-workload.ts';

/** An optional feature of the broker, with its own clients and checks, which runs beside the other load. */
export interface Feature {
  /** Ends the load: producers send a few last messages, and no client disconnects any more. */
  close(): void;
  /** Describes what has not happened yet but must happen before the run ends. Null if nothing is missing. */
  readonly missing: string | null;
  /** Wrong behaviour that clients have seen. Read at the end of the run. */
  readonly errors: readonly string[];
  /** The histories of its clients. At the end, the run checks them against the rules. */
  readonly histories: readonly History[];
  readonly seen: Readonly<Record<string, number>>;
}

/** What a feature needs to start its clients. */
export interface FeatureContext {
  readonly clients: SimProcess;
  readonly addresses: readonly Address[];
  readonly random: SimRandom;
  /** The virtual host of its clients; absent: the default one. */
  readonly host?: string;
  /** The average pause of each producer between messages. */
  readonly paceMs: number;
  /** The number of masterships so far. */
  readonly masterships: () => number;
  /**
   * How often the broker's time may have jumped: a month has passed, or a mastership has begun without the previous
   * master's time, and has used the node's own clock.
   */
  readonly timeJumps: () => number;
  /** How often a month has passed on the nodes, but not for the clients. */
  readonly monthsPassed: () => number;
  /** Milliseconds by which the broker's time on a running node is behind the master's, at most. */
  readonly timeLagMs: () => number;
  /** The branches that a node knows; null: it does not run, or has not caught up. Only the feature `branches` needs it. */
  readonly branchesAt?: (node: string) => BranchReader | null;
  /** The feature level that the node knows of; 0: it is not ready. */
  readonly levelAt?: (node: string) => number;
}

export function startClient<S extends ClientScript>(
  { clients, addresses, host }: FeatureContext,
  name: string,
  script: S,
): S {
  new SimClient(name, clients, addresses, script, host);
  return script;
}

/** Starts a producer that sends numbered messages, some of them in transactions, until all have their receipts. */
export function startProducer(
  stage: FeatureContext,
  name: string,
  options: Pick<ConstructorParameters<typeof ProducerScript>[0], 'destination' | 'history' | 'headersOf'> & {
    readonly messages?: number;
  },
): ProducerScript {
  const random = stage.random.fork(name);
  const { clock } = stage.clients;
  const window = random.pick([1, 4, 10]);
  const paceMs = Math.max(40, stage.paceMs);
  const plain = { name, random, clock, window, paceMs, messages: 100, fills: [0] };
  return startClient(stage, name, new ProducerScript({ ...plain, ...options }));
}

/** The header by which the broker detects a message that is sent again. */
export function duplicateIdHeader(id: string): readonly [string, string] {
  return ['duplicate-id', id];
}

/** Returns the number of a message from a `ProducerScript`. */
export function numberOf(id: string): number {
  return Number(id.slice(id.lastIndexOf('-') + 1));
}

/** Records the same messages in several histories. */
export function combineHistories(histories: readonly History[]): Pick<History, 'sent' | 'confirmed'> {
  return {
    sent: (id) => {
      for (const history of histories) history.sent(id);
    },
    confirmed: (id) => {
      for (const history of histories) history.confirmed(id);
    },
  };
}
