import type { BranchName, BranchReader, BranchStatus } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';
import { branchHeaders } from '@lockstep/stomp-server';
import type { BranchStep } from '@lockstep/stomp-server';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { ClientScript, SimClient } from '../../sim-client.ts';
import type { FeatureContext } from '../feature.ts';

const owner = { host: defaultHost, login: '' };
const workEveryMs = 150;

type Decision = 'commit' | 'rollBack';

export function nameOf(xid: string): BranchName {
  return { ...owner, xid };
}

export function headersOfStep(step: BranchStep, xid: string): (readonly [string, string])[] {
  return [
    [branchHeaders.step, step],
    [branchHeaders.xid, xid],
    ['receipt', `${step} ${xid}`],
  ];
}

/** Returns the step and the xid that a RECEIPT or an ERROR answers. */
export function readAnswer(frame: Frame): readonly [step: string, xid: string] {
  const [step = '', xid = ''] = (frame.header('receipt-id') ?? '').split(' ');
  return [step, xid];
}

/**
 * - `active`: its relay is responsible for it.
 * - `unanswered`: the connection has ended before the vote, and the manager asks for the vote again.
 * - `orphaned`: it is decided, and the manager's own connection carries the decision out.
 */
interface LoggedBranch {
  readonly order: string;
  state: 'active' | 'unanswered' | 'orphaned';
  decision: Decision | null;
}

/**
 * A transaction manager with a database, which gets one row for each order. Its own connection goes to any node. It
 * finishes the branches that the relays leave behind, and rolls back the prepared branches that its log does not have.
 */
export class TransactionManager implements ClientScript {
  readonly connectHeaders: readonly (readonly [string, string])[] = [['on-refusal', 'continue']];
  readonly errors: string[] = [];
  /** For each order, the branch that has committed it. */
  readonly rows: Map<string, string> = new Map();
  readonly seen = {
    'branches committed': 0,
    'branches decided under another master': 0,
    'branches decided over another connection': 0,
    'branches rolled back by recovery': 0,
    'repeated votes of branches': 0,
  };
  isDraining = false;
  readonly #context: FeatureContext;
  readonly #random: FeatureContext['random'];
  readonly #onCommit: (xid: string) => void;
  readonly #log = new Map<string, LoggedBranch>();
  /** The number of masterships at each branch's vote. */
  readonly #votedUnder = new Map<string, number>();
  /** The xids whose requests wait for answers on this connection; the empty one stands for a recovery. */
  readonly #asked = new Set<string>();
  /** The branches that had voted when the present recovery began. */
  #mustBeKnown: readonly string[] = [];
  #connections = 0;

  /** `onCommit`: the decision is made, so the branch's messages may arrive from now on, and must arrive. */
  constructor(context: FeatureContext, onCommit: (xid: string) => void) {
    this.#context = context;
    this.#random = context.random.fork('manager');
    this.#onCommit = onCommit;
  }

  get isIdle(): boolean {
    return this.#log.size === 0;
  }

  begin(xid: string, order: string): void {
    this.#log.set(xid, { order, state: 'active', decision: null });
  }

  /** The branch has voted for its commit. */
  decide(xid: string): Decision {
    const branch = this.#log.get(xid)!;
    this.#votedUnder.set(xid, this.#context.masterships());
    if (!this.isDraining && this.#random.chance(0.3)) return (branch.decision = 'rollBack');
    const other = this.rows.get(branch.order);
    if (other !== undefined) this.errors.push(`${branch.order} has two results: ${other} and ${xid}`);
    this.rows.set(branch.order, xid);
    this.seen['branches committed']++;
    this.#onCommit(xid);
    return (branch.decision = 'commit');
  }

  /** The relay does no more for the branch. The manager forgets some of those that it need not commit. */
  takeOver(xid: string): void {
    const branch = this.#log.get(xid)!;
    if (branch.decision !== 'commit' && this.#random.chance(0.4)) this.forget(xid);
    else branch.state = branch.decision === null ? 'unanswered' : 'orphaned';
  }

  forget(xid: string): void {
    this.#log.delete(xid);
    this.#votedUnder.delete(xid);
  }

  /** The client's node has answered the decision. */
  finish(client: SimClient, xid: string): void {
    const expected = this.#log.get(xid)?.decision === 'commit' ? 'committed' : 'rolledBack';
    const status = this.#statusAt(client, xid);
    if (status !== null && status !== expected) this.errors.push(`${xid} is ${status} instead of ${expected}`);
    if ((this.#votedUnder.get(xid) ?? Infinity) < this.#context.masterships())
      this.seen['branches decided under another master']++;
    this.forget(xid);
  }

  connected(client: SimClient): void {
    this.#work(client, this.#connections);
  }

  disconnected(): void {
    this.#connections++;
    this.#asked.clear();
  }

  frame(client: SimClient, frame: Frame): void {
    // It says that a branch has changed. The manager reads the status after its own requests.
    if (frame.command === 'MESSAGE') return;
    const [step, xid] = readAnswer(frame);
    this.#asked.delete(xid);
    if (frame.command === 'ERROR') this.errors.push(`manager: ${frame.header('message')}`);
    else if (step === 'read') this.#recover(client);
    else if (step === 'abandon') this.#readVote(client, xid);
    else {
      this.seen['branches decided over another connection']++;
      this.finish(client, xid);
    }
  }

  #work(client: SimClient, connection: number): void {
    this.#context.clients.clock.setTimer(workEveryMs, () => {
      if (connection !== this.#connections) return;
      if (!this.isDraining && this.#random.chance(0.03)) return client.drop(this.#random.pick([0, 0, 2000]));
      for (const [xid, { state, decision }] of this.#log)
        if (state !== 'active') this.#ask(client, decision ?? 'abandon', xid);
      if (!this.#asked.has('') && this.#random.chance(0.3)) {
        this.#mustBeKnown = [...this.#votedUnder.keys()];
        this.#ask(client, 'read', '');
      }
      this.#work(client, connection);
    });
  }

  #ask(client: SimClient, step: BranchStep, xid: string): void {
    if (this.#asked.has(xid)) return;
    this.#asked.add(xid);
    client.send('COMMIT', headersOfStep(step, xid));
  }

  #readVote(client: SimClient, xid: string): void {
    const status = this.#statusAt(client, xid);
    if (status === null) return;
    this.seen['repeated votes of branches']++;
    if (status !== 'prepared') return this.forget(xid);
    this.decide(xid);
    this.takeOver(xid);
  }

  #recover(client: SimClient): void {
    for (const xid of this.#mustBeKnown)
      if (this.#statusAt(client, xid) === 'unknown') this.errors.push(`a recovery lacks the prepared branch ${xid}`);
    for (const { xid } of this.#branchesAt(client)?.listUnfinished(owner) ?? []) {
      if (this.#log.has(xid) || this.#asked.has(xid)) continue;
      // A node that lags may still list a branch whose commit another node has confirmed.
      if ([...this.rows.values()].includes(xid)) continue;
      this.seen['branches rolled back by recovery']++;
      this.#ask(client, 'rollBack', xid);
    }
  }

  /** STOMP cannot show the status, so this reads it like the translation of OpenWire. Null: the node has stopped. */
  #statusAt(client: SimClient, xid: string): BranchStatus | null {
    return this.#branchesAt(client)?.statusOf(nameOf(xid)) ?? null;
  }

  #branchesAt({ node }: SimClient): BranchReader | null {
    return this.#context.branchesAt!(node);
  }
}
