import type { XaBranchView } from '@lockstep/api';
import { isCommitted, isDecidedByOperator, isUndecided, withoutRoute } from '@lockstep/core';
import type { BranchView, Replica } from '@lockstep/core';
import { withoutTemporarySecrets } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { NodeRequests } from '../requests/node-requests.ts';
import { catchUpWithMaster } from './catch-up.ts';
import type { QueueWork } from './queue-work.ts';
import type { BranchDecision, BranchOutcome } from './types.ts';

export interface BranchServicePorts {
  readonly clock: Clock;
  readonly broker: { readonly replica: Pick<Replica, 'applied' | 'branches'> };
  readonly requests: NodeRequests;
  readonly work: Pick<QueueWork, 'proposeAndWait'>;
}

const states = {
  prepared: 'prepared',
  revived: 'revived',
  committedByOperator: 'committed',
  rolledBackByOperator: 'rolled-back',
} as const;

const notMaster: BranchOutcome = {
  done: false,
  why: 'no-leader',
  reason: 'no master has answered: check it with `lockstep status`, and the branch with `lockstep xa`',
};

const notConfirmed: BranchOutcome = {
  done: false,
  why: 'unknown',
  reason: 'the decision was not committed in time and may still take effect: check it with `lockstep xa`',
};

/** Lists the XA branches as this node knows them, and lets the master decide one in place of its manager. */
export class BranchService {
  readonly #ports: BranchServicePorts;

  constructor(ports: BranchServicePorts) {
    this.#ports = ports;
    ports.requests.decideBranch.serve((decision) => this.#decide(decision));
  }

  /** Oldest first. */
  list(): readonly XaBranchView[] {
    return this.#ports.broker.replica.branches.listUnfinished().map(toView);
  }

  /** Answers when this node's `list` shows the decision, unless the node lags far behind. */
  async decide(decision: BranchDecision): Promise<BranchOutcome> {
    const outcome = (await this.#ports.requests.decideBranch.ask(decision)).reply ?? notMaster;
    if (outcome.done) await catchUpWithMaster(this.#ports);
    return outcome;
  }

  /** Runs on the master. The branch's manager may decide it at the same time, so the result is read from the state. */
  async #decide({ id, action }: BranchDecision): Promise<BranchOutcome> {
    const { broker, work } = this.#ports;
    const branch = broker.replica.branches.listUnfinished().find(({ position }) => String(position) === id);
    if (branch === undefined)
      return { done: false, why: 'not-found', reason: `there is no XA branch ${id}: \`lockstep xa\` lists them` };
    if (action === 'forget' && isUndecided(branch.status))
      return { done: false, why: 'refused', reason: `XA branch ${id} is not decided: commit it, or roll it back` };
    const applied = await work.proposeAndWait((queueAdmin) => queueAdmin.decideBranch(branch.position, action));
    if (typeof applied !== 'number') return applied.why === 'unknown' ? notConfirmed : applied;
    const status = broker.replica.branches.statusOf(branch);
    if (action === 'forget' || isCommitted(status) === (action === 'commit')) return { done: true };
    const who = isDecidedByOperator(status) ? 'an operator' : 'its manager';
    const reason = `XA branch ${id} has already been ${isCommitted(status) ? 'committed' : 'rolled back'} by ${who}`;
    return { done: false, why: 'refused', reason };
  }
}

function toView({ position, xid, login, sender, status, preparedMs, sends, held }: BranchView): XaBranchView {
  return {
    id: String(position),
    xid,
    user: login || null,
    clientId: sender || null,
    state: states[status as keyof typeof states],
    preparedMs,
    received: sumByDestination(held.map(({ queue, positions }) => [queue, positions.length])),
    sent: sumByDestination(Array.from(sends.values(), ({ destination }) => [withoutRoute(destination), 1])),
  };
}

function sumByDestination(counts: readonly (readonly [destination: string, messages: number])[]): XaBranchView['sent'] {
  const sums = new Map<string, number>();
  for (const [destination, messages] of counts) sums.set(destination, (sums.get(destination) ?? 0) + messages);
  return Array.from(sums, ([destination, messages]) => ({
    destination: withoutTemporarySecrets(destination),
    messages,
  }));
}
