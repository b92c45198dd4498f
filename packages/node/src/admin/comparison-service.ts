import { readMessage } from '@lockstep/core';
import type { ComparisonQuery, Mastership, Replica } from '@lockstep/core';
import { defaultHost, hostOf } from '@lockstep/kernel';
import type { ReplicatedLog } from '@lockstep/raft-log';

import type { NodeRequests } from '../requests/node-requests.ts';
import type { ComparisonOutcome } from './comparison-types.ts';
import { findResentSchedules } from './resent-schedules.ts';

/** The most items that each list of a `ComparisonQuery` may have, so that answering it takes one short turn. */
export const comparedAtOnceMax = 500;

export interface ComparisonServicePorts {
  readonly id: string;
  readonly broker: { readonly master: Pick<Mastership, 'queueAdmin'> | null; readonly replica: Pick<Replica, 'state'> };
  readonly log: Pick<ReplicatedLog, 'status' | 'readPayloads' | 'appliedHistory'>;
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
    // A node that has just started knows no master.
    if ((log.status.raft?.leader ?? null) === null) return noMaster;
    return (await requests.comparison.ask(query)).reply ?? noMaster;
  }

  async #answer(query: ComparisonQuery | null): Promise<ComparisonOutcome> {
    const { id, broker, log, hasHost } = this.#ports;
    const admin = broker.master?.queueAdmin ?? null;
    if (admin === null) return noMaster;
    if (query === null) {
      const { clusterId, site } = log.status;
      const basis = { ...admin.describeBasis(), broker: id, clusterId: clusterId!, formers: site?.formers ?? [] };
      return { done: true, basis: { ...basis, history: log.appliedHistory }, answers: null };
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
    const resentJobs = await findResentSchedules(broker.replica.state, log, query);
    return { done: true, basis: null, answers: { ...answers, queues, resentJobs } };
  }
}
