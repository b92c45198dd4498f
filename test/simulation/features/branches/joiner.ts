import type { PartListView } from '@lockstep/core';
import { branchHeaders, branchSubscription } from '@lockstep/stomp-server';
import type { Frame } from '@lockstep/stomp-server/codec';

import { isExpectedRefusal } from '../../sim-client.ts';
import type { ClientScript, SimClient } from '../../sim-client.ts';
import type { FeatureContext } from '../feature.ts';
import { headersOfStep, nameOf, readAnswer } from './transaction-manager.ts';

/** The log refuses the part of a branch that has failed with this text too. */
export const expectedErrors: RegExp = /has lost its message groups|waits for the answer to a COMMIT|no longer holds/;

/** Returns the xid if the frame says that a branch has changed. */
export function readChange(frame: Frame): string | undefined {
  return frame.header('subscription') === branchSubscription ? frame.header(branchHeaders.xid) : undefined;
}

/** Whether it is the turn of the part that has this many parts behind it. */
export function isDue(list: PartListView | undefined, later: number): boolean {
  return list?.goal === 'prepare' && list.unprepared.size === later + 1;
}

/** A further connection of the relays' application, at any node. It does a part of their branches' work. */
export class Joiner implements ClientScript {
  readonly connectHeaders: readonly (readonly [string, string])[] = [['on-refusal', 'continue']];
  readonly errors: string[] = [];
  readonly #context: FeatureContext;
  readonly #random: FeatureContext['random'];
  readonly #isDraining: () => boolean;
  #client: SimClient | null = null;
  /** By xid. `later`: the number of parts that enlist after it. `onEnded` is set until the enlistment is confirmed. */
  readonly #parts = new Map<
    string,
    { later: number; isOpen: boolean; onEnded: ((hasEnded: boolean) => void) | null }
  >();

  constructor(context: FeatureContext, isDraining: () => boolean) {
    this.#context = context;
    this.#random = context.random.fork('joiner');
    this.#isDraining = isDraining;
  }

  get isConnected(): boolean {
    return this.#client !== null;
  }

  /** `onEnded` gets false if the connection ends before the part is known to the log. */
  join(xid: string, later: number, work: (client: SimClient) => void, onEnded: (hasEnded: boolean) => void): void {
    if (this.#client === null) return onEnded(false);
    this.#parts.set(xid, { later, isOpen: true, onEnded });
    this.#client.send('COMMIT', headersOfStep('enlist', xid));
    this.#client.send('BEGIN', [['transaction', xid]]);
    work(this.#client);
  }

  connected(client: SimClient): void {
    this.#client = client;
  }

  disconnected(): void {
    const parts = [...this.#parts.values()];
    this.#client = null;
    this.#parts.clear();
    for (const { onEnded } of parts) onEnded?.(false);
  }

  frame(client: SimClient, frame: Frame): void {
    if (frame.command === 'ERROR') {
      const message = frame.header('message') ?? '';
      if (!isExpectedRefusal(message) && !expectedErrors.test(message)) this.errors.push(`joiner: ${message}`);
      return client.drop(300);
    }
    const [step, answered] = readAnswer(frame);
    const xid = readChange(frame) ?? answered;
    const part = this.#parts.get(xid);
    if (part === undefined) return;
    if (step === 'enlist') {
      const { onEnded } = part;
      part.onEnded = null;
      onEnded!(true);
    }
    if (!this.#isDraining() && this.#random.chance(0.03)) return client.drop();
    this.#follow(client, xid);
  }

  #follow(client: SimClient, xid: string): void {
    const part = this.#parts.get(xid);
    const branches = this.#context.branchesAt!(client.node);
    if (part?.onEnded !== null) return;
    if (branches === null) return void this.#context.clients.clock.setTimer(100, () => this.#follow(client, xid));
    const list = branches.partsOf(nameOf(xid));
    if (part.isOpen && isDue(list, part.later)) {
      part.isOpen = false;
      return client.send('COMMIT', [['transaction', xid], ...headersOfStep('preparePart', xid)]);
    }
    if (list !== undefined && list.goal !== 'rollBack') return;
    this.#parts.delete(xid);
    if (part.isOpen) client.send('ABORT', [['transaction', xid]]);
    if (list !== undefined) client.send('COMMIT', [['follows', 'true'], ...headersOfStep('rollBack', xid)]);
  }
}
