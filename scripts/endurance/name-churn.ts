import { createHash } from 'node:crypto';

import { RawClient, until } from '@lockstep/test/harness';

import { limitedPrefix } from './brokers.ts';
import type { Brokers } from './brokers.ts';

const passcode = 'used-once';
/** The names that one connection uses side by side. */
const namesPerClient = 50;

/** How many names of each kind are used. */
export interface ChurnPlan {
  /**
   * Each stands for a queue, a topic, their subscriptions, a selector, a group, a key and a duplicate id. Every
   * second queue has limits for its deliveries.
   */
  readonly names: number;
  /** Each connects once, with a client-id, a durable subscription and a temporary queue of its own. */
  readonly users: number;
  /** The number of further sessions that begin and end at each node, also behind the link. Default: 0. */
  readonly sessions?: number;
}

/** Enough to fill every cache by name that the nodes of `Brokers` have. */
export const fillingChurn: ChurnPlan = { names: 4500, users: 60, sessions: 100 };

/**
 * Clients that use every name once, like applications with a queue for each order or a user for each device. They leave
 * nothing behind, so a node that keeps something for a name has a leak, or a cache that must have a limit.
 */
export class NameChurn {
  readonly #brokers: Brokers;
  #lastNumber = 0;

  constructor(brokers: Brokers) {
    this.#brokers = brokers;
  }

  /** Rejects if a message or a receipt is missing. The master must not change meanwhile. */
  async play({ names, users, sessions = 0 }: ChurnPlan): Promise<void> {
    // Without a user that stays, each removal would open the broker to everybody, and be refused.
    if (this.#lastNumber === 0) await this.#addUser(this.#newName());
    for (let used = 0; used < names; used += namesPerClient) await this.#useNames();
    for (let used = 0; used < users; used++) await this.#useUser();
    for (let used = 0; used < sessions; used++) await this.#useSessions();
  }

  async #useNames(): Promise<void> {
    const client = await this.#connect('');
    const names = Array.from(
      { length: namesPerClient },
      (_, i) => `${i % 2 === 0 ? '' : limitedPrefix}${this.#newName()}`,
    );
    const subscribe = (name: string): string =>
      `SUBSCRIBE\nid:q${name}\ndestination:/queue/${name}\nack:client-individual\nselector:owner = '${name}'\n\n\0` +
      `SUBSCRIBE\nid:t${name}\ndestination:/topic/${name}\nack:client-individual\n\n\0`;
    const send = (name: string): string =>
      `SEND\ndestination:/queue/${name}\nowner:${name}\nJMSXGroupID:${name}\n` +
      `lockstep-key:${name}\nduplicate-id:${name}\n\nonce\0` +
      `SEND\ndestination:/topic/${name}\n\nonce\0`;
    await confirm(client, names.map(subscribe).join(''));
    client.say(names.map(send).join(''));
    await acknowledge(client, 2 * names.length);
    await leave(client);
  }

  async #useUser(): Promise<void> {
    const name = this.#newName();
    await this.#addUser(name);
    const client = await this.#connect(`login:${name}\npasscode:${passcode}\nclient-id:${name}\n`);
    const durable = `id:durable\ndestination:/topic/${name}\nactivemq.subscriptionName:${name}\n`;
    await confirm(
      client,
      `SUBSCRIBE\n${durable}ack:client-individual\n\n\0` +
        `SUBSCRIBE\nid:replies\ndestination:/temp-queue/${name}\nack:client-individual\n\n\0`,
    );
    client.say(`SEND\ndestination:/topic/${name}\n\nonce\0SEND\ndestination:/temp-queue/${name}\n\nonce\0`);
    await acknowledge(client, 2);
    await confirm(client, `UNSUBSCRIBE\n${durable}\n\0`);
    await leave(client);
    await this.#brokers.changeUser('remove', name, {});
  }

  async #useSessions(): Promise<void> {
    for (const { port } of [...this.#brokers.places('near'), ...this.#brokers.places('far')])
      await leave(await RawClient.accepted(port, 'CONNECT\naccept-version:1.2\nhost:h\n\n\0'));
  }

  async #addUser(name: string): Promise<void> {
    await this.#brokers.changeUser('add', name, { password: cheapHashOf(passcode) });
  }

  #newName(): string {
    this.#lastNumber += 1;
    return `endurance-once-${String(this.#lastNumber).padStart(8, '0')}`;
  }

  /** The nodes take turns. */
  async #connect(headers: string): Promise<RawClient> {
    const places = this.#brokers.places('near');
    const { port } = places[this.#lastNumber % places.length]!;
    return RawClient.accepted(port, `CONNECT\naccept-version:1.2\nhost:h\n${headers}\n\0`);
  }
}

/** Sends the frames, and resolves when the broker has carried them out. */
async function confirm(client: RawClient, frames: string): Promise<void> {
  const receipt = `after-${client.frames.length}`;
  client.say(`${frames}BEGIN\ntransaction:t\n\n\0ABORT\ntransaction:t\nreceipt:${receipt}\n\n\0`);
  await client.receipt(receipt);
}

async function acknowledge(client: RawClient, count: number): Promise<void> {
  await until(`${count} messages`, () => {
    if (client.ended) throw new Error(`the connection has ended: ${client.told()}`);
    return client.count('MESSAGE') === count;
  });
  const messages = client.frames.filter(({ command }) => command === 'MESSAGE');
  client.say(messages.map(({ headers }) => `ACK\nid:${headers['ack']}\n\n\0`).join(''));
}

async function leave(client: RawClient): Promise<void> {
  client.say('DISCONNECT\nreceipt:bye\n\n\0');
  await client.receipt('bye');
  client.drop();
}

/** Returns a password hash in RabbitMQ's format, which takes next to no time to check. */
function cheapHashOf(password: string): string {
  const salt = Buffer.from('salt');
  const digest = createHash('sha256').update(salt).update(password).digest();
  return `rabbit_password_hashing_sha256$${Buffer.concat([salt, digest]).toString('base64')}`;
}
