/** What the tests of outages do with real brokers. */
import type { Alarm } from '@lockstep/node';

import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import type { Network } from './network.ts';

export function bodiesOf({ frames }: RawClient): string[] {
  const bodies = frames.flatMap(({ command, body }) => (command === 'MESSAGE' ? [String(body).trim()] : []));
  return bodies.filter((body) => body !== 'probe');
}

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

export interface Sent {
  readonly confirmed: readonly string[];
  /** The message of the ERROR; null: all have their receipts. */
  readonly refusal: string | null;
}

/** Sends the messages, some at a time, until the broker refuses one. `bytes`: the size of each body. */
export async function send(port: number, destination: string, bodies: readonly string[], bytes = 0): Promise<Sent> {
  const client = await RawClient.connected(port);
  const confirmed: string[] = [];
  let refusal: string | null = null;
  for (let from = 0; from < bodies.length && refusal === null; from += 20) {
    const batch = bodies.slice(from, from + 20);
    client.say(
      batch.map((body) => `SEND\ndestination:${destination}\nreceipt:${body}\n\n${body.padEnd(bytes)}\0`).join(''),
    );
    const isLast = ({ command, headers }: RawClient['frames'][number]): boolean =>
      command === 'ERROR' || headers['receipt-id'] === batch.at(-1);
    await client.frameWhere('the last answer', isLast);
    for (const { command, headers } of client.frames.splice(0))
      if (command === 'RECEIPT') confirmed.push(headers['receipt-id']!);
      else if (command === 'ERROR') refusal = headers['message']!;
  }
  client.drop();
  return { confirmed, refusal };
}

/** `lines`: further headers of SUBSCRIBE. */
export async function subscribe(port: number, destination: string, lines = ''): Promise<RawClient> {
  const isDurable = destination.startsWith('/topic/');
  const clientId = isDurable ? `client-id:${destination.slice('/topic/'.length)}\n` : '';
  const client = await RawClient.accepted(port, `CONNECT\naccept-version:1.2\nhost:h\n${clientId}\n\0`);
  const name = isDurable ? 'activemq.subscriptionName:kept\n' : '';
  client.say(`SUBSCRIBE\nid:1\ndestination:${destination}\n${name}${lines}receipt:s\n\n\0`);
  await client.receipt('s');
  return client;
}

/** Subscribes durably at one broker, and resolves when the others know it. */
export async function subscribeFor(
  network: Network,
  at: string,
  topic: string,
  senders: readonly string[],
): Promise<RawClient> {
  const client = await subscribe(network.port(at), topic);
  for (const sender of senders)
    await until(`${sender} to know the subscription`, async () => {
      await send(network.port(sender), topic, ['probe'], 100 + senders.indexOf(sender));
      return client.frames.some(({ body }) => body.length === 100 + senders.indexOf(sender));
    });
  for (const sender of senders)
    await until('the probes to arrive', async () => {
      const links = await network.links(sender);
      return (await network.depth(sender, `/forward/${at}`)) === 0 && links.every(({ bound }) => bound === 0);
    });
  return client;
}

/** Cuts the link that `from` opens, and resolves when both brokers know it. Returns a function that heals it. */
export async function cut(network: Network, from: string, to: string): Promise<() => void> {
  const line = network.linkProxies.get(`${from}>${to}`)!;
  line.cut();
  for (const [one, other] of [
    [from, to],
    [to, from],
  ] as const)
    await until('the link to be down', async () =>
      (await network.links(one)).every(({ peer, state }) => peer !== other || state !== 'open'),
    );
  return () => line.heal();
}

export async function alarmOf(network: Network, broker: string, code: string): Promise<Alarm> {
  return until(`the alarm ${code}`, async () => {
    const answer = (await network.ask(broker, '/api/v1/alarms')) as readonly Alarm[] | null;
    return answer?.find((alarm) => alarm.code === code) ?? null;
  });
}

/** Runs a command at a broker's first node, and resolves with its output in one line. */
export async function run(network: Network, broker: string, ...args: readonly string[]): Promise<string> {
  const admin = `127.0.0.1:${network.broker(broker).nodes[0]!.adminPort}`;
  const { stdout, stderr } = await lockstep(...args, '--admin', admin);
  return (stdout + stderr).replaceAll(/\s+/g, ' ');
}
