import { readMessage } from '@lockstep/core';
import { decodeText } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';
import type { SimRandom } from '@lockstep/testkit';

import type { SimClient } from '../sim-client.ts';
import { durable, sends } from '../standby/drill.ts';
import type { Drill, Frame } from '../standby/drill.ts';
import type { TwoSites } from '../standby/two-sites.ts';

/** How often a node has each message. A message is named by its queue and its body, such as `/queue/a m7`. */
export type Contents = ReadonlyMap<string, number>;

/**
 * The queue for `sendToIsolatedMaster`. That master cannot confirm the SENDs, so they get a RECEIPT only when `#retry`
 * repeats them after a restore.
 */
const retriedQueue = '/queue/retried';

/** Returns the messages that wait in the node's applied state. */
export async function contentsOf(sites: TwoSites, node: BrokerNode): Promise<Contents> {
  const messages = [...node.broker.replica.messages()];
  const positions = messages.map(({ position }) => position as LogPosition);
  const records = (await sites.settle('the records', node.log.readPayloads(positions)))!;
  const contents = new Map<string, number>();
  for (const [i, live] of messages.entries()) {
    const record = records[i]!;
    // A node that lags may lack a record.
    if (typeof record === 'string') continue;
    const name = `${live.destination} ${decodeText(readMessage(record, live).body)}`;
    contents.set(name, (contents.get(name) ?? 0) + 1);
  }
  return contents;
}

/** A SEND that its producer can repeat. */
export function identifiedSend(destination: string, body: string, headers = {}): Frame {
  return ['SEND', { destination, 'duplicate-id': body, ...headers }, body];
}

const never = { AMQ_SCHEDULED_DELAY: '1000000000' };
const kindsOfSends: readonly (readonly [destination: string, headers: Readonly<Record<string, string>>])[] = [
  ['/queue/kept', {}],
  ['/queue/work', {}],
  ['/queue/kept,/queue/work', {}],
  ['/queue/stream', { 'x-queue-type': 'stream' }],
  ['/queue/later', never],
  ['/topic/news', { persistent: 'true' }],
  ['/topic/news', never],
  ['/topic/history', {}],
];

/** The clients of a `RestoreChain`. Each message has a body of its own, and only `/queue/work` has a consumer. */
export class ChainClients {
  /** The messages that a master has had in its committed state. */
  readonly confirmed: Set<string> = new Set();
  readonly consumed: Set<string> = new Set();
  readonly #drill: Drill;
  readonly #random: SimRandom;
  /** A client with an open transaction, so that backups and takeovers fall between its SEND and its COMMIT. */
  #inTransaction: SimClient | null = null;
  /** The bodies of the messages to `retriedQueue` that have no RECEIPT yet. */
  readonly #unconfirmed = new Set<string>();
  #numbers = 0;

  constructor(drill: Drill, random: SimRandom) {
    this.#drill = drill;
    this.#random = random;
  }

  async act(): Promise<void> {
    const random = this.#random;
    if (random.chance(0.2)) await this.#subscribe(`s${random.below(4)}`);
    if (random.chance(0.25)) await (this.#inTransaction === null ? this.#begin() : this.#commit());
    if (random.chance(0.15)) await this.#consume();
    await this.send();
  }

  async send(): Promise<void> {
    const { sites } = this.#drill;
    const frames = Array.from({ length: 1 + this.#random.below(4) }, () => {
      const [destination, headers] = this.#random.pick(kindsOfSends);
      const body = `m${this.#numbers++}`;
      return sends(destination, [body], { ...headers, ...(this.#random.chance(0.3) && { 'duplicate-id': body }) });
    });
    await this.#drill.say(...frames.flat());
    const contents = await contentsOf(sites, sites.master!);
    await this.#retry(contents);
    for (const message of contents.keys()) this.confirmed.add(message);
  }

  /** Cuts the master off from all other members, and sends it messages that it cannot confirm. */
  async sendToIsolatedMaster(): Promise<void> {
    const { sites, master } = this.#drill;
    this.leave();
    const { client, say } = await this.#drill.connect(master);
    for (const { id } of sites.all) if (id !== master.id) sites.world.wires.cut(master.id, id);
    const bodies = Array.from({ length: 1 + this.#random.below(30) }, () => `u${this.#numbers++}`);
    for (const body of bodies) this.#unconfirmed.add(body);
    say(bodies.map((body) => identifiedSend(retriedQueue, body)));
    await sites.pass(50);
    client.stop();
  }

  leave(): void {
    this.#inTransaction?.stop();
    this.#inTransaction = null;
  }

  /**
   * Repeats the unconfirmed SENDs that a restore has brought to the broker. The broker knows their duplicate ids, so it
   * confirms them and stores nothing new.
   */
  async #retry(contents: Contents): Promise<void> {
    const bodies = [...this.#unconfirmed].filter((body) => contents.has(`${retriedQueue} ${body}`));
    if (bodies.length > 0) await this.#drill.say(...bodies.map((body) => identifiedSend(retriedQueue, body)));
    for (const body of bodies) this.#unconfirmed.delete(body);
  }

  /** Makes a durable subscription, or visits it without consuming. */
  async #subscribe(name: string): Promise<void> {
    const [command, headers] = durable(name);
    await this.#drill.say([command, { ...headers, ack: 'client' }]);
  }

  async #begin(): Promise<void> {
    const { sites, master } = this.#drill;
    const { client, say } = await this.#drill.connect(master, [], `transaction${this.#numbers}`);
    const send = sends('/queue/kept', [`m${this.#numbers++}`], { transaction: 't' });
    await sites.until('the RECEIPT', say([['BEGIN', { transaction: 't' }], ...send]));
    this.#inTransaction = client;
  }

  async #commit(): Promise<void> {
    this.#inTransaction!.send('COMMIT', [['transaction', 't']]);
    await this.#drill.sites.pass(150);
    this.leave();
  }

  async #consume(): Promise<void> {
    for (const body of await this.#drill.take('/queue/work')) this.consumed.add(`/queue/work ${body.replace('*', '')}`);
  }
}
