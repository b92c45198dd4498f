import { cpSync, existsSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { connect } from '@lockstep/client';
import type { Test } from 'tap';

import { lead } from '../../harness/lead.ts';
import { PacketFilter } from '../../harness/packet-filter.ts';
import type { ProcessCluster, ProcessNode } from '../../harness/process-cluster.ts';
import { access, adminLogin, clientLogin } from '../../harness/secured-setup.ts';
import { until } from '../../harness/until.ts';
import { openWireUriOf, startJmsCluster } from '../../jms/jms-cluster.ts';
import type { Library, Role } from './libraries.ts';
import { Program, socketsOf } from './program.ts';

/** `TEST_EXAMPLES` names the folder `examples` of another checkout. */
const examples = process.env['TEST_EXAMPLES'] ?? join(import.meta.dirname, '../../../examples');

/** The first level of a queue's name decides how the broker treats it. The programs may not use `operations`. */
type QueueKind = 'orders' | 'operations' | 'rejecting' | 'waiting';
const destinations = [
  { match: '/queue/rejecting.>', maxMessages: 1, whenFull: 'reject' },
  { match: '/queue/waiting.>', maxMessages: 1, whenFull: 'wait' },
];

export interface StartOptions {
  readonly roles?: readonly Role[];
  readonly kind?: QueueKind;
  readonly passcode?: string;
  /** Changes the source of each program's main file. */
  readonly edit?: (source: string, library: Library, queue: string) => string;
}

export interface StoredMessage {
  readonly body: string;
  readonly headers: Readonly<Record<string, string>>;
}

type Client = Awaited<ReturnType<typeof connect>>;

/** By the last digit of the port in the examples. */
const listenersOf = (node: ProcessNode): Readonly<Record<string, number>> => ({
  3: node.stompPort,
  4: node.wsPort,
  6: Number(new URL(openWireUriOf(node)).port),
});

export const clientPortsOf = (...nodes: readonly ProcessNode[]): readonly number[] =>
  nodes.flatMap((node) => Object.values(listenersOf(node)));

/** Three nodes with users, and copies of the example programs. A copy differs only in its ports, login and queue. */
export class Deployment {
  readonly cluster: ProcessCluster;
  /** The first node in the programs' lists, and the first master. The faults hit this node. */
  readonly first: ProcessNode;
  /** The test's own client, at the last node. */
  readonly client: Client;
  readonly #libraries: readonly Library[];
  readonly #programs: Program[] = [];

  private constructor(cluster: ProcessCluster, client: Client, libraries: readonly Library[]) {
    this.cluster = cluster;
    this.first = cluster.nodes[0]!;
    this.client = client;
    this.#libraries = libraries;
  }

  static async start(t: Test, libraries: readonly Library[], settings: object = {}): Promise<Deployment> {
    const config = JSON.stringify({ ...access, destinations, ...settings });
    const cluster = await startJmsCluster({ config, login: adminLogin });
    await lead(cluster, cluster.nodes[0]!);
    const uri = `failover:(${cluster.uriOf(cluster.nodes[2]!)})?updateURIsSupported=false&maxReconnectDelay=1000`;
    const deployment = new Deployment(cluster, await connect(uri, clientLogin), libraries);
    t.teardown(async () => {
      for (const program of deployment.#programs) program.kill();
      await Promise.allSettled([deployment.client.close()]);
      await cluster.stop(!t.passing());
    });
    return deployment;
  }

  /** Starts the programs of all libraries. */
  startPrograms({ roles = ['consumer', 'producer'], ...options }: StartOptions = {}): readonly Program[] {
    return this.#libraries.flatMap((library) => roles.map((role) => this.#startProgram(library, role, options)));
  }

  /** Starts the programs with one message each. The other nodes refuse them until each has tried the first node. */
  async startAtFirstNode(options: StartOptions = {}): Promise<readonly Program[]> {
    const filter = PacketFilter.refuse(clientPortsOf(...this.cluster.nodes.slice(1)));
    const programs = this.startPrograms(options);
    await this.give(programs, 'first');
    let missing = programs;
    await until('all programs to try the first node', async () => {
      const sockets = await socketsOf(missing, clientPortsOf(this.first));
      missing = missing.filter((_, i) => sockets[i]!.length === 0);
      return missing.length === 0;
    });
    if (this.cluster.isRunning(this.first)) await Promise.all(programs.map(async (one) => one.catchesUp()));
    filter.remove();
    return programs;
  }

  /** Gives the producers these lines, and sends them to the queues of the consumers. */
  async give(programs: readonly Program[], ...bodies: readonly string[]): Promise<void> {
    await Promise.all(
      programs.map(async ({ role, queue, child, given }) => {
        given.push(...bodies);
        if (role === 'producer') child.stdin.write(`${bodies.join('\n')}\n`);
        else await this.client.sendAll(queue, bodies);
      }),
    );
  }

  /** The messages in a queue, including unacknowledged ones. Only a master can list them. */
  async messages(queue: string): Promise<readonly StoredMessage[]> {
    const path = `/api/v1/queues/${encodeURIComponent(queue)}/messages?limit=1000`;
    return until(`a master to list ${queue}`, async () => {
      const answer = await this.cluster.ask(this.cluster.nodes[2]!, path);
      const { messages = null } = (await answer.json()) as { readonly messages?: readonly StoredMessage[] };
      return answer.status === 404 ? [] : messages;
    });
  }

  async bodies(queue: string): Promise<readonly string[]> {
    return (await this.messages(queue)).map(({ body }) => body);
  }

  #startProgram(library: Library, role: Role, options: StartOptions): Program {
    const { kind = 'orders', passcode = clientLogin.passcode, edit } = options;
    const name = `${kind}.${this.#programs.length}`;
    const queue = `/queue/${name}`;
    const original = join(examples, library.folder);
    const copy = join(this.cluster.directory, name);
    cpSync(original, copy, { recursive: true, filter: (path) => !['node_modules', 'target'].includes(basename(path)) });
    for (const entry of readdirSync(copy, { recursive: true, withFileTypes: true })) {
      if (!entry.isFile()) continue;
      const file = join(entry.parentPath, entry.name);
      const source = readFileSync(file, 'utf8')
        .replaceAll(/616([123])([346])/g, (_, node: string, listener: string) =>
          String(listenersOf(this.cluster.nodes[Number(node) - 1]!)[listener]),
        )
        .replace('shop', clientLogin.login)
        .replace('secret', passcode)
        .replace('/queue/orders', queue)
        .replace('orders.queue=orders', `orders.queue=${name}`);
      const isEdited = edit !== undefined && file === join(copy, library.file(role));
      writeFileSync(file, isEdited ? edit(source, library, queue) : source);
    }
    const modules = join(original, 'node_modules');
    if (existsSync(modules)) symlinkSync(modules, join(copy, 'node_modules'));
    const program = new Program(library, role, queue, copy);
    this.#programs.push(program);
    return program;
  }
}
