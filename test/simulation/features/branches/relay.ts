import { branchPartsLevel } from '@lockstep/core';
import type { Frame } from '@lockstep/stomp-server/codec';

import { isExpectedRefusal } from '../../sim-client.ts';
import type { ClientScript, SimClient } from '../../sim-client.ts';
import { bodyOf, idOf } from '../../sim-workload.ts';
import type { FeatureContext } from '../feature.ts';
import { expectedErrors, isDue, readChange } from './joiner.ts';
import type { Joiner } from './joiner.ts';
import { headersOfStep, nameOf, readAnswer } from './transaction-manager.ts';
import type { TransactionManager } from './transaction-manager.ts';

export const orders = '/queue/orders';
export const invoices = '/queue/invoices';
export const notices = '/topic/notices';
export const journal = '/queue/journal';
export const streamDeclaration = ['x-queue-type', 'stream'] as const;

/** The messages of a branch, each with its id. */
export function resultsOf(xid: string): readonly (readonly [destination: string, id: string])[] {
  return [invoices, notices, journal, invoices].map((destination, i) => [destination, `${xid}-${i}`]);
}

/** `joined`: the joiner sends half of the results, before or after the relay. `alone`: the branch has no enlisted part. */
const ways = ['alone', 'enlisted', 'joined before', 'joined after'] as const;

function sendResults(client: SimClient, xid: string, results: ReturnType<typeof resultsOf>, fill: number): void {
  for (const [destination, id] of results) {
    const headers = [['destination', destination] as const, ['transaction', xid] as const];
    client.send('SEND', destination === journal ? [...headers, streamDeclaration] : headers, bodyOf(id, fill));
  }
}

/** Turns each order into its results, in a branch. It leaves some branches to the manager, at any step. */
export class Relay implements ClientScript {
  readonly connectHeaders: readonly (readonly [string, string])[] = [['on-refusal', 'continue']];
  readonly errors: string[] = [];
  /** Orders that it has worked on again after its own rollback. */
  repetitions = 0;
  joinedVotes = 0;
  lostParts = 0;
  readonly #context: FeatureContext;
  readonly #name: string;
  readonly #manager: TransactionManager;
  readonly #joiner: Joiner;
  readonly #random: FeatureContext['random'];
  /** The orders of its branches, by xid. */
  readonly #branches = new Map<string, Frame>();
  /** What follows the enlistment of each branch. */
  readonly #onEnlisted = new Map<string, () => void>();
  /** The joined branches that wait for their vote. `later`: the number of parts behind the relay's. */
  readonly #collected = new Map<string, { readonly later: number; step: 'waiting' | 'preparing' | 'prepared' }>();
  #count = 0;
  #connections = 0;

  constructor(context: FeatureContext, name: string, manager: TransactionManager, joiner: Joiner) {
    this.#joiner = joiner;
    this.#context = context;
    this.#name = name;
    this.#manager = manager;
    this.#random = context.random.fork(name);
  }

  connected(client: SimClient): void {
    client.send('SUBSCRIBE', [
      ['id', '0'],
      ['destination', orders],
      ['ack', 'client-individual'],
      ['prefetch-count', this.#random.pick(['1', '3'])],
      ['max-deliveries', '0'],
    ]);
  }

  disconnected(): void {
    this.#connections++;
    for (const xid of this.#branches.keys()) this.#manager.takeOver(xid);
    for (const map of [this.#branches, this.#onEnlisted, this.#collected]) map.clear();
  }

  frame(client: SimClient, frame: Frame): void {
    const changed = readChange(frame);
    if (changed !== undefined) return this.#follow(client, changed);
    if (frame.command === 'MESSAGE') return this.#later(client, [0, 0, 200], () => this.#prepare(client, frame));
    if (frame.command === 'ERROR') return this.#handleError(client, frame.header('message') ?? '');
    const [step, xid] = readAnswer(frame);
    const order = this.#branches.get(xid);
    if (order === undefined) return;
    if (step === 'enlist') return this.#onEnlisted.get(xid)!();
    const collected = this.#collected.get(xid);
    if (collected !== undefined) {
      if (step === 'preparePart') collected.step = 'prepared';
      return this.#follow(client, xid);
    }
    if (step === 'prepare' || step === 'preparePart') return this.#decide(client, xid);
    if (step === 'collect') return;
    this.#branches.delete(xid);
    this.#manager.finish(client, xid);
    if (step === 'commit') return;
    // After its own rollback, a JMS client delivers the message again from its memory.
    this.repetitions++;
    this.#later(client, [0, 500], () => this.#prepare(client, order));
  }

  #prepare(client: SimClient, order: Frame): void {
    const xid = `${this.#name}.${this.#count++}`;
    const mayEnlist = this.#context.levelAt!(client.node) >= branchPartsLevel;
    const way = mayEnlist ? this.#random.pick(ways.slice(0, this.#joiner.isConnected ? 4 : 2)) : 'alone';
    const [results, fill] = [resultsOf(xid), this.#random.pick([0, 0, 0, 1000])];
    const [early, late] = [results.slice(0, 2), results.slice(2)];
    const work = (own: typeof results, onEnlisted: () => void): void => {
      if (way !== 'alone') client.send('COMMIT', headersOfStep('enlist', xid));
      client.send('BEGIN', [['transaction', xid]]);
      client.send('ACK', [
        ['id', order.header('ack')!],
        ['transaction', xid],
      ]);
      sendResults(client, xid, own, fill);
      if (way === 'alone') onEnlisted();
      else this.#onEnlisted.set(xid, onEnlisted);
    };
    // A manager that sees a failed END rolls the branch back. The end of this connection does that too.
    const join = (other: typeof results, later: number, next: () => void): void =>
      this.#joiner.join(
        xid,
        later,
        (joiner) => sendResults(joiner, xid, other, fill),
        (hasEnded) => {
          if (this.#branches.has(xid)) this.#later(client, [0, 0, 100], hasEnded ? next : () => client.drop());
        },
      );
    this.#branches.set(xid, order);
    this.#manager.begin(xid, idOf(order));
    if (way === 'joined before') join(early, 1, () => work(late, () => this.#collect(client, xid, 0)));
    else if (way === 'joined after') work(early, () => join(late, 0, () => this.#collect(client, xid, 1)));
    else work(results, () => this.#askForVote(client, xid, way === 'alone' ? 'prepare' : 'preparePart'));
  }

  #askForVote(client: SimClient, xid: string, step: 'prepare' | 'preparePart' | 'collect'): void {
    this.#onEnlisted.delete(xid);
    client.send('COMMIT', [
      ...(step === 'collect' ? [] : [['transaction', xid] as const]),
      ...headersOfStep(step, xid),
    ]);
    if (this.#chance(0.04)) this.#later(client, [0, 2, 5], () => client.drop());
  }

  #collect(client: SimClient, xid: string, later: number): void {
    this.#collected.set(xid, { later, step: 'waiting' });
    this.#askForVote(client, xid, 'collect');
  }

  /** Prepares the relay's part of a joined branch in its turn, and waits for the other. */
  #follow(client: SimClient, xid: string): void {
    const collected = this.#collected.get(xid);
    const branches = this.#context.branchesAt!(client.node);
    if (collected === undefined || collected.step === 'preparing') return;
    if (branches === null) return void this.#context.clients.clock.setTimer(100, () => this.#follow(client, xid));
    const list = branches.partsOf(nameOf(xid));
    if (branches.statusOf(nameOf(xid)) === 'prepared') {
      this.#collected.delete(xid);
      this.joinedVotes++;
      this.#decide(client, xid);
    } else if (list === undefined || list.goal === 'rollBack') {
      this.lostParts++;
      client.drop();
    } else if (collected.step === 'waiting' && isDue(list, collected.later)) {
      collected.step = 'preparing';
      this.#askForVote(client, xid, 'preparePart');
    }
  }

  #decide(client: SimClient, xid: string): void {
    const decision = this.#manager.decide(xid);
    this.#later(client, [0, 0, 300, 3000], () => {
      if (this.#chance(0.04)) return client.drop(this.#random.pick([0, 1000]));
      if (!this.#chance(0.2)) return client.send('COMMIT', headersOfStep(decision, xid));
      this.#branches.delete(xid);
      this.#manager.takeOver(xid);
    });
  }

  /** A refused branch leaves its order with the client, so the relay starts anew. */
  #handleError(client: SimClient, message: string): void {
    if (!isExpectedRefusal(message) && !expectedErrors.test(message)) this.errors.push(`${this.#name}: ${message}`);
    client.drop(300);
  }

  #chance(probability: number): boolean {
    return !this.#manager.isDraining && this.#random.chance(probability);
  }

  /** Runs the action after one of the delays, unless the connection has ended by then. */
  #later(client: SimClient, delaysMs: readonly number[], action: () => void): void {
    const connection = this.#connections;
    this.#context.clients.clock.setTimer(this.#manager.isDraining ? 0 : this.#random.pick(delaysMs), () => {
      if (client.open && connection === this.#connections) action();
    });
  }
}
