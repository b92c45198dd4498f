import type { Test } from 'tap';

import type { RestartableServer } from '../compatibility/index.ts';
import { lockstep } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';
import { linkTo } from './bridged-broker.ts';
import { Network } from './network.ts';

interface Alarm {
  readonly code: string;
  readonly about: string | null;
  readonly reason: string;
  readonly remedy: string;
}

/** A Lockstep broker of one node with a link named `remote` to another product. It ends with the test. */
export class LinkedLockstep {
  readonly network: Network;

  private constructor(network: Network) {
    this.network = network;
  }

  /** `link`: its settings besides address and login. `settings`: those of the broker. */
  static async start(
    t: Test,
    remote: RestartableServer,
    link: object,
    settings: Readonly<Record<string, unknown>> = {},
  ): Promise<LinkedLockstep> {
    const links = [{ ...linkTo(remote, []), duplex: false, ...link }];
    const network = await Network.start([{ name: 'local', links, settings }]);
    t.teardown(async () => network.stop(!t.passing()));
    return new LinkedLockstep(network);
  }

  async client(): Promise<RawClient> {
    return RawClient.connected(this.network.port('local'));
  }

  async untilDepth(queue: string, depth: number): Promise<void> {
    await until(`${depth} messages in ${queue}`, async () => (await this.network.depth('local', queue)) === depth);
  }

  /** Resolves when an alarm about the destination is raised whose reason matches. */
  async alarm(destination: string, reason: RegExp): Promise<Alarm> {
    return until(`an alarm about ${destination} that matches ${reason}`, async () => {
      const alarms = (await this.network.ask('local', '/api/v1/alarms')) as readonly Alarm[] | null;
      return alarms?.find((alarm) => alarm.about === destination && reason.test(alarm.reason)) ?? null;
    });
  }

  /** Runs a command of the program, and resolves with its output. */
  async run(...args: readonly string[]): Promise<string> {
    const { adminPort } = this.network.broker('local').nodes[0]!;
    const { code, stdout, stderr } = await lockstep(...args, '--admin', `127.0.0.1:${adminPort}`);
    if (code !== 0) throw new Error(`lockstep ${args.join(' ')}: ${stderr}`);
    return stdout;
  }
}

export function numbered(count: number): readonly string[] {
  return Array.from({ length: count }, (_, i) => String(i));
}

/** Sends persistent messages, and resolves when all are confirmed. `headers`: lines, each with its line end. */
export async function sendBodies(
  client: RawClient,
  destination: string,
  bodies: readonly string[],
  headers: string = '',
): Promise<void> {
  const before = client.count('RECEIPT');
  for (const [i, body] of bodies.entries())
    await client.pour(`SEND\ndestination:${destination}\npersistent:true\n${headers}receipt:${i}\n\n${body}\0`);
  await until(`the receipts for ${destination}`, () => {
    if (client.ended || client.count('ERROR') > 0) throw new Error(`${destination}: ${client.told().slice(-500)}`);
    return client.count('RECEIPT') >= before + bodies.length;
  });
}
