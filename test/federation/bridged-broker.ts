import type { LinkView } from '@lockstep/node';

import type { Server } from '../compatibility/index.ts';
import { patientSettings } from '../harness/patient-settings.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import type { LinkPlan } from './network.ts';

/** Connects a client to the other broker. */
export async function remoteClient({ port, host, login, passcode }: Server): Promise<RawClient> {
  const client = await RawClient.open(port);
  client.say(`CONNECT\naccept-version:1.2\nhost:${host}\nlogin:${login}\npasscode:${passcode}\n\n\0`);
  await client.frame('CONNECTED');
  return client;
}

/** Returns a duplex link named `remote` to the broker. `names`: the linked destinations, for brokers that do not announce demand. */
export function linkTo({ name, port, login, passcode }: Server, names: readonly string[]): LinkPlan {
  const kind = name === 'ActiveMQ' ? { peer: 'activemq' } : { peer: 'stomp', include: names };
  return { to: 'remote', uri: `tcp://127.0.0.1:${port}`, login, passcode, duplex: true, ...kind };
}

/** Starts a Lockstep broker with such a link, and resolves when the link is up. */
export async function bridgedTo(remote: Server, names: readonly string[], nodes: number = 1): Promise<ProcessCluster> {
  const { to: name, ...link } = linkTo(remote, names);
  const config = JSON.stringify({ ...patientSettings, links: [{ name, ...link }] });
  const cluster = await ProcessCluster.start({ nodes, config, flags: ['--broker', 'local'] });
  await until('the link to be up', async () => (await linkOf(cluster))?.state === 'open');
  return cluster;
}

/** Returns the first link of the broker, or null if no node answers. */
export async function linkOf(cluster: ProcessCluster): Promise<LinkView | null> {
  for (const { process, adminPort } of cluster.nodes) {
    if (process === null) continue;
    try {
      const url = `http://127.0.0.1:${adminPort}/api/v1/links`;
      const answer = await fetch(url);
      if (answer.ok) return ((await answer.json()) as LinkView[])[0] ?? null;
    } catch {
      continue;
    }
  }
  return null;
}

/** A consumer that acknowledges each message immediately and records it. */
export class Collector {
  readonly messages: RawFrame[] = [];
  readonly client: RawClient;
  #read = 0;

  constructor(client: RawClient) {
    this.client = client;
    client.socket.on('data', () => this.#look());
  }

  /** `headers`: further lines, each with its line end. */
  static async of(client: RawClient, destination: string, headers: string = ''): Promise<Collector> {
    const collector = new Collector(client);
    client.say(
      `SUBSCRIBE\nid:1\ndestination:${destination}\nack:client-individual\n${headers}receipt:subscribed\n\n\0`,
    );
    await client.receipt('subscribed');
    return collector;
  }

  get bodies(): readonly string[] {
    return this.messages.map(({ body }) => body.toString());
  }

  #look(): void {
    for (const frame of this.client.frames.slice(this.#read)) {
      this.#read++;
      if (frame.command !== 'MESSAGE') continue;
      this.messages.push(frame);
      this.client.say(`ACK\nid:${frame.lines.find((line) => line.startsWith('ack:'))!.slice(4)}\n\n\0`);
    }
  }
}
