import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Test } from 'tap';

import type { SeenAlarm } from '../harness/alarm-watch.ts';
import { Authority } from '../harness/certificates.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import type { ProcessNode } from '../harness/process-cluster.ts';
import { lockstep } from '../harness/program-runs.ts';
import type { Launch } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';

export const permissions: readonly object[] = [
  { match: '/queue/orders', read: ['shop', 'ops'], write: ['shop', 'ops'] },
  { match: '>', read: ['ops'], write: ['ops'], admin: ['ops'] },
];

/** Makes a folder with the certificate of a server on loopback. */
export async function prepareFolder(
  t: Test,
  ...hosts: readonly string[]
): Promise<{ folder: string; tls: { cert: string; key: string; ca: string } }> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-logins-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return { folder, tls: await (await Authority.create('company')).certify(folder, 'server', ...hosts) };
}

/** A node as a process, with the configured administrator `rescue`. */
export class GuardedNode {
  readonly #cluster: ProcessCluster;
  readonly #base: object;
  readonly node: ProcessNode;

  private constructor(cluster: ProcessCluster, base: object) {
    this.#cluster = cluster;
    this.#base = base;
    this.node = cluster.nodes[0]!;
  }

  static async start(t: Test, config: object, launch: Launch = {}): Promise<GuardedNode> {
    const password = /scrypt\$[^\s'"]+/.exec(
      (await lockstep('passwd', 'rescue', '--password', 'rescue-secret')).stdout,
    )![0];
    const base = { users: [{ name: 'rescue', password, groups: ['ops'] }], permissions, limits: { connectMs: '10m' } };
    const options = { nodes: 1, login: 'rescue:rescue-secret', config: JSON.stringify({ ...base, ...config }) };
    const cluster = await ProcessCluster.start({ ...options, launch });
    t.teardown(() => cluster.stop());
    return new GuardedNode(cluster, base);
  }

  get adminUrl(): string {
    return `http://127.0.0.1:${this.node.adminPort}`;
  }

  get log(): string {
    return this.#cluster.log(this.node);
  }

  /** Replaces the configuration, with a reload by signal. */
  async configure(config: object): Promise<void> {
    writeFileSync(join(this.#cluster.directory, 'lockstep.yaml'), JSON.stringify({ ...this.#base, ...config }));
    await this.#cluster.reload(this.node);
  }

  /** Sends CONNECT, and does not wait for the answer. */
  async open(login: string | null, passcode: string): Promise<RawClient> {
    const client = await RawClient.open(this.node.stompPort);
    client.say(
      `CONNECT\naccept-version:1.2\nhost:h\n${login === null ? '' : `login:${login}\n`}passcode:${passcode}\n\n\0`,
    );
    return client;
  }

  /** Resolves with `CONNECTED`, or with the message of the ERROR. */
  async tryLogin(login: string | null, passcode: string): Promise<string> {
    const client = await this.open(login, passcode);
    const { command, headers } = await client.frameWhere('an answer', () => true);
    client.drop();
    return headers['message'] ?? command;
  }

  /** Resolves with the user of a request, and whether the user administers the broker. */
  async identify(authorization: string): Promise<readonly [user: string | null, administers: boolean]> {
    const response = await fetch(`${this.adminUrl}/api/v1/session`, { headers: { authorization } });
    const { user, administers } = (await response.json()) as { user: string | null; administers: boolean };
    return [user, administers];
  }

  async alarms(code: string): Promise<readonly SeenAlarm[]> {
    const alarms = (await (await this.#cluster.ask(this.node, '/api/v1/alarms')).json()) as readonly SeenAlarm[];
    return alarms.filter((alarm) => alarm.code === code);
  }
}

let receipts = 0;

/** Sends a frame, and resolves with `RECEIPT` or with the message of the ERROR. */
export async function exchange(client: RawClient, head: string, body = ''): Promise<string> {
  const id = String(++receipts);
  client.say(`${head}\nreceipt:${id}\n\n${body}\0`);
  const { command, headers } = await client.frameWhere(
    `the answer to ${head}`,
    (frame) => frame.command === 'ERROR' || frame.headers['receipt-id'] === id,
  );
  return headers['message'] ?? command;
}

export function basic(login: string, passcode: string): string {
  return `Basic ${Buffer.from(`${login}:${passcode}`).toString('base64')}`;
}
