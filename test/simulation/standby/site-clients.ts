import type { Frame } from '@lockstep/stomp-server/codec';
import type { TakeoverPlan } from '@lockstep/raft-log';
import type { SimProcess } from '@lockstep/testkit';

import { InvariantViolation } from '../invariants.ts';
import { bodyText, SimClient } from '../sim-client.ts';
import type { TwoSites } from './two-sites.ts';

/** One queue is consumed all the time, the other one only at the end. */
const queues = ['/queue/consumed', '/queue/kept'] as const;
const unconfirmedMax = 8;

/** A message with a RECEIPT, which no takeover has had the right to lose so far. */
interface Confirmed {
  /** No lower than its position. */
  readonly commitIndex: number;
  readonly atMs: number;
}

/** Clients that know both sites, and the rules for what they see. */
export class SiteClients {
  receipts = 0;
  deliveries = 0;
  repeats = 0;
  mayBeLost = 0;
  isSending = true;
  violation: InvariantViolation | null = null;
  readonly #sites: TwoSites;
  readonly #process: SimProcess;
  readonly #unconfirmed = new Set<number>();
  readonly #owed = new Map<number, Confirmed>();
  readonly #delivered = new Set<number>();
  readonly #numbersById = new Map<string, number>();
  #lastKept = 0;
  #sent = 0;
  #commitIndex = 0;
  #isConnected = false;

  constructor(sites: TwoSites, paceMs: number) {
    this.#sites = sites;
    this.#process = sites.world.host('clients').start();
    const producer = new SimClient('producer', this.#process, sites.addresses, {
      connected: (client) => {
        this.#isConnected = true;
        for (const number of this.#unconfirmed) send(client, number);
      },
      frame: (_client, frame) => this.#confirm(frame),
      disconnected: () => void (this.#isConnected = false),
    });
    const sendNext = (): void => {
      this.#process.clock.setTimer(paceMs, sendNext);
      if (!this.isSending || !this.#isConnected || this.#unconfirmed.size >= unconfirmedMax) return;
      this.#unconfirmed.add(++this.#sent);
      send(producer, this.#sent);
    };
    sendNext();
    this.consume(queues[0]);
  }

  get isAnswered(): boolean {
    return this.#unconfirmed.size === 0;
  }

  /** The confirmed messages that must still arrive. */
  get missing(): readonly string[] {
    return [...this.#owed].flatMap(([number, { commitIndex, atMs }]) =>
      this.#delivered.has(number) ? [] : [`${number}, confirmed at ${atMs} with entry ${commitIndex}`],
    );
  }

  consume(destination: string = queues[1]): void {
    void new SimClient(destination, this.#process, this.#sites.addresses, {
      connected: (client) =>
        client.send('SUBSCRIBE', [
          ['id', '0'],
          ['destination', destination],
          ['ack', 'client-individual'],
        ]),
      frame: (client, frame) => {
        if (frame.command !== 'MESSAGE') return;
        this.#receive(frame);
        client.send('ACK', [['id', frame.header('ack')!]]);
      },
      disconnected() {},
    });
  }

  /** Call it before a site is lost, whose nodes know most about the commits. */
  noteCommits(): void {
    const known = this.#sites.all.map(({ node }) => node?.log.raft?.commitIndex ?? 0);
    this.#commitIndex = Math.max(this.#commitIndex, ...known);
  }

  /** A takeover may lose the messages that the first site has confirmed after its position and its time. */
  forgive({ position, reachedMs }: Pick<TakeoverPlan, 'position' | 'reachedMs'>, firstSiteEnd: number): void {
    for (const [number, { commitIndex, atMs }] of this.#owed) {
      if (commitIndex <= position || commitIndex > firstSiteEnd || atMs < (reachedMs ?? 0)) continue;
      this.#owed.delete(number);
      this.mayBeLost++;
    }
  }

  #confirm(frame: Frame): void {
    const number = Number(frame.header('receipt-id'));
    if (frame.command !== 'RECEIPT' || !this.#unconfirmed.delete(number)) return;
    this.receipts++;
    this.noteCommits();
    this.#owed.set(number, { commitIndex: this.#commitIndex, atMs: this.#process.clock.wallMs() });
  }

  #receive(frame: Frame): void {
    const number = Number(bodyText(frame).split(' ')[0]);
    const id = frame.header('message-id')!;
    const known = this.#numbersById.get(id);
    this.deliveries++;
    if (known !== undefined) {
      this.repeats++;
      if (known !== number) this.#violate('no message id is used twice', id);
      if (frame.header('redelivered') !== 'true') this.#violate('repeated deliveries are marked', `${number}`);
    } else if (frame.header('destination') === queues[1]) {
      if (number <= this.#lastKept)
        this.#violate('messages stay in order, each once', `${number} after ${this.#lastKept}`);
      this.#lastKept = number;
    }
    this.#numbersById.set(id, number);
    this.#delivered.add(number);
  }

  #violate(rule: string, detail: string): void {
    this.violation ??= new InvariantViolation(rule, detail);
  }
}

function send(client: SimClient, number: number): void {
  const headers = { destination: queues[number % 2]!, receipt: `${number}`, 'duplicate-id': `m${number}` };
  client.send('SEND', Object.entries(headers), `${number} ${'x'.repeat(200)}`);
}
