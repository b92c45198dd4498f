import { featureLevels, readMessage } from '@lockstep/core';
import type { ComparisonAnswers, ComparisonBasis, ComparisonQuery, Mastership, QueueFacts } from '@lockstep/core';
import { defaultHost, hostOf } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

import type { NodeRequests } from '../requests/node-requests.ts';

/** The longest list of a query, so that its answer takes one short turn. */
export const comparedAtOnceMax = 500;

export interface BrokerBasis extends ComparisonBasis {
  readonly broker: string;
  readonly clusterId: string;
  /** The clusters that takeovers have replaced, oldest first. They include those from before feature level 6. */
  readonly formers: readonly { readonly clusterId: string; readonly position: number }[];
}

export interface BrokerQueueFacts extends QueueFacts {
  readonly hasHost: boolean;
  /** When the message at `lastPosition` was sent; null: it is not known. */
  readonly lastSentMs: number | null;
}

export interface BrokerAnswers extends ComparisonAnswers {
  readonly queues: readonly BrokerQueueFacts[];
}

/** Without a query, `basis` is set, unless the broker's feature level is too low for a reconciliation. */
export type ComparisonOutcome =
  | { readonly done: true; readonly basis: BrokerBasis | null; readonly answers: BrokerAnswers | null }
  | { readonly done: false; readonly why: 'no-leader'; readonly reason: string };

export interface ComparisonServicePorts {
  readonly id: string;
  readonly broker: { readonly master: Pick<Mastership, 'queueAdmin'> | null };
  readonly log: Pick<ReplicatedLog, 'level' | 'status' | 'readPayloads'>;
  readonly requests: NodeRequests;
  readonly hasHost: (host: string) => boolean;
}

const noMaster: ComparisonOutcome = {
  done: false,
  why: 'no-leader',
  reason: 'no master has answered: `lockstep status` shows whether there is one; try again then',
};

/** Tells `lockstep reconcile` what the broker has, through any node. It changes nothing. */
export class ComparisonService {
  readonly #ports: ComparisonServicePorts;

  constructor(ports: ComparisonServicePorts) {
    this.#ports = ports;
    ports.requests.comparison.serve((query) => this.#answer(query));
  }

  async compare(query: ComparisonQuery | null): Promise<ComparisonOutcome> {
    const { log, requests } = this.#ports;
    // A node that has just started knows neither the master nor the level.
    if ((log.status.raft?.leader ?? null) === null) return noMaster;
    if (log.level < featureLevels.reconciliations) return { done: true, basis: null, answers: null };
    return (await requests.comparison.ask(query)).reply ?? noMaster;
  }

  async #answer(query: ComparisonQuery | null): Promise<ComparisonOutcome> {
    const { id, broker, log, hasHost } = this.#ports;
    const admin = broker.master?.queueAdmin ?? null;
    if (admin === null) return noMaster;
    if (query === null) {
      const { clusterId, site } = log.status;
      const basis = { ...admin.describeBasis(), broker: id, clusterId: clusterId!, formers: site?.formers ?? [] };
      return { done: true, basis, answers: null };
    }
    const answers = admin.answerComparison(query);
    const positions = answers.queues.flatMap(({ lastPosition }) => (lastPosition === 0 ? [] : [lastPosition]));
    const records = [...(await log.readPayloads(positions))];
    const queues = answers.queues.map((facts, i) => {
      const [destination, position] = [query.queues[i]!, facts.lastPosition];
      const record = position === 0 ? null : records.shift();
      const last =
        record instanceof Uint8Array ? readMessage(record, { position, destination, deadLetter: null }) : null;
      const host = hostOf(destination);
      return { ...facts, hasHost: host === defaultHost || hasHost(host), lastSentMs: last?.timestampMs ?? null };
    });
    return { done: true, basis: null, answers: { ...answers, queues } };
  }
}
