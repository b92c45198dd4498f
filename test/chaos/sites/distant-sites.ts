import { execFile, spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { openSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import type { NodeStatus } from '@lockstep/node';

import { lockstep, program } from '../../harness/program-runs.ts';
import type { Ended } from '../../harness/program-runs.ts';
import { access, adminLogin } from '../../harness/secured-setup.ts';
import { Authority } from '../../harness/certificates.ts';

const run = promisify(execFile);
const relay = fileURLToPath(new URL('lossy-line.py', import.meta.url));

export interface DistantNode {
  readonly id: string;
  readonly site: 1 | 2;
  readonly data: string;
  /** The node uses this port and the next two. */
  readonly port: number;
  process: ChildProcess | null;
}

export interface LineOptions {
  readonly roundTripMs: number;
  /** The share of the packets that each direction loses. */
  readonly loss: number;
  readonly nodesPerSite: number;
}

export const peerOf = ({ id, site, port }: DistantNode): string => `${id}=10.78.0.${site}:${port + 2}`;

/**
 * Nodes with TLS and users in two network namespaces, with a slow and lossy line between them. This process reaches both
 * directly. It must be the root of a user, mount and network namespace of its own.
 */
export class DistantSites {
  readonly sites: readonly (readonly DistantNode[])[];
  readonly directory: string;
  readonly #holders: ChildProcess[] = [];
  #ca = '';

  constructor(directory: string, nodesPerSite: number) {
    this.directory = directory;
    this.sites = ([1, 2] as const).map((site) =>
      (site === 1 ? ['a', 'b', 'c'] : ['d', 'e', 'f'])
        .slice(0, nodesPerSite)
        .map((id, at) => ({ id, site, data: join(directory, id), port: 7000 + 10 * at, process: null })),
    );
  }

  get ca(): string {
    return this.#ca;
  }

  get failoverUri(): string {
    return `failover:(${this.sites
      .flat()
      .map(({ site, port }) => `ssl://site${site}.test:${port}`)
      .join(',')})`;
  }

  async open({ roundTripMs, loss }: LineOptions): Promise<void> {
    const hosts = join(this.directory, 'hosts');
    await writeFile(hosts, '127.0.0.1 localhost\n10.77.1.2 site1.test\n10.77.2.2 site2.test\n');
    await run('mount', ['--bind', hosts, '/etc/hosts']);
    for (const site of [1, 2]) await this.#hold('unshare', '--net', 'sh', '-c', `echo ${site}; exec cat`);
    await this.#hold('python3', relay, String(roundTripMs / 2), String(loss));
    for (const site of [1, 2]) await this.#wire(site);
    const authority = await Authority.create('sites');
    this.#ca = authority.cert;
    for (const node of this.sites.flat()) await this.#configure(node, authority);
  }

  start(node: DistantNode): void {
    const output = openSync(`${node.data}.log`, 'a');
    const command = [process.execPath, program, 'start', '--config', `${node.data}.yaml`];
    const env = { ...process.env, LOCKSTEP_ENDS_WITH_STDIN: 'yes' };
    node.process = spawn('nsenter', [...this.#enter(node.site), ...command], { env, stdio: ['pipe', output, output] });
  }

  async kill(node: DistantNode): Promise<void> {
    const child = node.process;
    node.process = null;
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  /** A cut line drops all packets from that site, also those that the kernel sends for a process that was killed. */
  async setLine(site: number, isCut: boolean): Promise<void> {
    const route = ['route', isCut ? 'add' : 'delete', 'blackhole', `10.78.0.${3 - site}/32`];
    await run('nsenter', [...this.#enter(site), 'ip', ...route]);
  }

  /** Runs a command against the admin port of that node. */
  async ask({ site, port, data }: DistantNode, ...args: readonly string[]): Promise<Ended> {
    return lockstep(...args, '--admin', `https://${adminLogin}@site${site}.test:${port + 1}`, '--ca', `${data}.ca`);
  }

  async status({ site, port }: DistantNode): Promise<NodeStatus | null> {
    const url = `https://site${site}.test:${port + 1}/api/v1/status`;
    const options = { ca: this.#ca, auth: adminLogin };
    const answer = await new Promise<IncomingMessage | null>((resolve) =>
      get(url, options, resolve).on('error', () => resolve(null)),
    );
    const body = answer === null ? null : await json(answer).catch(() => null);
    return answer?.statusCode === 200 ? (body as NodeStatus | null) : null;
  }

  async close(): Promise<void> {
    await Promise.all(this.sites.flat().map(async (node) => this.kill(node)));
    for (const holder of this.#holders) holder.stdin!.end();
  }

  /** Starts a process that ends with its input, and waits for its first output. */
  async #hold(command: string, ...args: readonly string[]): Promise<void> {
    const holder = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#holders.push(holder);
    await once(holder.stdout, 'data');
  }

  #enter(site: number): readonly string[] {
    return [`--target=${this.#holders[site - 1]!.pid}`, '--net'];
  }

  async #wire(site: number): Promise<void> {
    const { pid } = this.#holders[site - 1]!;
    const here = `ip link add to${site} type veth peer name clients netns ${pid}; ip link set line${site} netns ${pid}
      ip address add 10.77.${site}.1/24 dev to${site}; ip link set to${site} up`;
    const there = `ip address add 10.77.${site}.2/24 dev clients; ip address add 10.78.0.${site}/24 dev line${site}
      for device in lo clients line${site}; do ip link set $device up; done`;
    await run('sh', ['-ec', here]);
    await run('nsenter', [...this.#enter(site), 'sh', '-ec', there]);
  }

  async #configure(node: DistantNode, authority: Authority): Promise<void> {
    const { id, site, data, port } = node;
    const { cert, key, ca } = await authority.certify(this.directory, id, `site${site}.test`);
    const members = [...new Set([...this.sites[0]!, node].map(peerOf))].map((text) => text.split('='));
    const config = {
      ...access,
      broker: 'test',
      node: id,
      data,
      tls: { cert, key },
      listeners: [{ stomps: `10.77.${site}.2:${port}`, advertise: `site${site}.test:${port}` }],
      admin: { listen: `10.77.${site}.2:${port + 1}`, tls: true },
      cluster: { members: Object.fromEntries(members), electionMs: '3s', tls: { cert, key, ca } },
    };
    await writeFile(`${data}.yaml`, JSON.stringify(config));
  }
}
