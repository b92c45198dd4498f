import { randomBytes } from 'node:crypto';

import type { RawFrame } from '../harness/raw-client.ts';
import type { Server } from './server.ts';
import { UnexpectedRefusal, BehaviourClient } from './behaviour-client.ts';
import type { Headers, Version } from './behaviour-client.ts';

/** The observation of one behaviour of a server, with unique names, and connections that end with it. */
export class BehaviourContext {
  readonly server: Server;
  /** A part of each name, with letters and digits only. */
  readonly tag: string;
  readonly #clients: BehaviourClient[] = [];

  constructor(server: Server, tag: string = randomBytes(5).toString('hex')) {
    this.server = server;
    this.tag = tag;
  }

  queue(name = 'q'): string {
    return `/queue/${this.name(name)}`;
  }

  topic(name = 't'): string {
    return `/topic/${this.name(name)}`;
  }

  name(name: string): string {
    return `${name}-${this.tag}`;
  }

  /** Opens a connection, and logs in. */
  async client(version: Version = '1.2', headers: Headers = {}): Promise<BehaviourClient> {
    const client = await this.openConnection(version);
    client.connect(headers);
    await client.connected();
    return client;
  }

  /** Opens a TCP connection without CONNECT. */
  async openConnection(version: Version = '1.2'): Promise<BehaviourClient> {
    const client = await BehaviourClient.open(this.server, version);
    this.#clients.push(client);
    return client;
  }

  end(): void {
    for (const client of this.#clients) client.drop();
  }
}

/** Lists the bodies in order. */
export function listBodies(messages: readonly RawFrame[]): string {
  return messages.length === 0 ? 'nothing' : messages.map(({ body }) => body.toString()).join(', ');
}

/** Like `listBodies`, with a star after each message that has `redelivered:true`. */
export function listDeliveries(messages: readonly RawFrame[]): string {
  if (messages.length === 0) return 'nothing';
  return messages
    .map(({ body, headers }) => `${body.toString()}${headers['redelivered'] === 'true' ? '*' : ''}`)
    .join(', ');
}

/** A behaviour of a server that clients can observe. */
export interface Behaviour {
  /** The unique name of its row. */
  readonly id: string;
  /** A description of the action and the observation, in one line of Markdown. */
  readonly description: string;
  /** The reason for differences between servers. Required if there are any. */
  readonly note?: string;
  /** It uses shared data like a dead letter queue, so no other behaviour may run at the same time. */
  readonly alone?: boolean;
  /** Returns the outcome in a few words. Equal outcomes have equal words. */
  readonly observe: (context: BehaviourContext) => Promise<string>;
}

export interface Section {
  readonly title: string;
  /** What the descriptions of its behaviours have in common. */
  readonly introduction?: string;
  readonly behaviours: readonly Behaviour[];
}

/** Observes one behaviour. An unexpected refusal is also an outcome. */
export async function observe(behaviour: Behaviour, server: Server): Promise<string> {
  const context = new BehaviourContext(server);
  try {
    return await behaviour.observe(context);
  } catch (error) {
    if (error instanceof UnexpectedRefusal) return `refused: ${shorten(error.message, context.tag)}`;
    throw error;
  } finally {
    context.end();
  }
}

/** Shortens a message, and removes the parts that differ in each run. */
function shorten(message: string, tag: string): string {
  const line = message.replaceAll(`-${tag}`, '').replace(/\s+/g, ' ').trim();
  return line.length > 90 ? `${line.slice(0, 89)}…` : line;
}
