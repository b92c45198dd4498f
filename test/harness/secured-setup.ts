import { renameSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';

import { parse } from 'yaml';

import { Authority } from './certificates.ts';
import { imitatedDomain } from './imitated-lookups.ts';
import type { LookupFaults } from './imitated-lookups.ts';
import type { Launch } from './program-runs.ts';

/** The login of clients in the secured set-up. Without users, any login is accepted. */
export const clientLogin = { login: 'test', passcode: 'test' } as const;
export const linkLogin = { login: 'link', passcode: 'test' } as const;
export const adminLogin = 'operator:test';

const password = 'scrypt$ln=14,r=8,p=1$+q7CHF3O1aXOB0BvibS0pw$0lrEurnHA2TCY7AvU+FLK0S36uJKIHWWFR29/kZE034';
export const access: { readonly users: readonly object[]; readonly permissions: readonly object[] } = {
  users: [
    { name: 'operator', password, groups: ['ops'] },
    { name: clientLogin.login, password, groups: ['apps'] },
    { name: linkLogin.login, password, link: true },
  ],
  permissions: [
    { match: '/queue/operations.>', read: ['ops'], write: ['ops'], admin: ['ops'] },
    { match: '>', read: ['apps', 'ops'], write: ['apps', 'ops'], admin: ['ops'] },
  ],
};

/** All clusters of a process share one authority, so that linked brokers trust each other. */
let sharedAuthority: Promise<Authority> | null = null;

interface NodePorts {
  readonly id: string;
  readonly stompPort: number;
  readonly wsPort: number;
  readonly adminPort: number;
  readonly openWireUri: string | null;
}

export interface AdminRequest {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal: AbortSignal;
}

/**
 * The set-up of docs/start/production-cluster.md on loopback: host names and TLS between the nodes, and if `coversClients`, TLS on all
 * other ports, users and permissions.
 */
export class SecuredSetup {
  readonly coversClients: boolean;
  /** The certificate of the authority, as PEM and as a file. Certificates are valid for the node's name, and for 127.0.0.1. */
  readonly ca: string;
  readonly caFile: string;
  readonly #authority: Authority;
  readonly #directory: string;
  readonly #agent: Agent;

  private constructor(authority: Authority, directory: string, coversClients: boolean) {
    this.coversClients = coversClients;
    this.ca = authority.cert;
    this.caFile = join(directory, 'ca.crt');
    this.#authority = authority;
    this.#directory = directory;
    this.#agent = new Agent({ secureContext: createSecureContext({ ca: this.ca }), keepAlive: true });
  }

  static async create(directory: string, coversClients: boolean): Promise<SecuredSetup> {
    const setup = new SecuredSetup(await (sharedAuthority ??= Authority.create('secured')), directory, coversClients);
    await writeFile(setup.caFile, setup.ca);
    return setup;
  }

  static hostOf(id: string): string {
    return `${id}${imitatedDomain}`;
  }

  /** Writes the node's certificate, and its configuration with the settings of `config` (YAML). Returns its flags. */
  async configure(ports: NodePorts, config: string): Promise<readonly string[]> {
    const { id, stompPort, wsPort, adminPort, openWireUri } = ports;
    const host = SecuredSetup.hostOf(id);
    const { cert, key, ca } = await this.#authority.certify(this.#directory, id, host);
    const given = (parse(config) ?? {}) as { readonly cluster?: object };
    const forClients = {
      ...access,
      tls: { cert, key },
      listeners: [
        { stomps: `127.0.0.1:${stompPort}`, advertise: `${host}:${stompPort}` },
        { wss: `127.0.0.1:${wsPort}`, advertise: `${host}:${wsPort}` },
        ...(openWireUri === null ? [] : [{ openwires: new URL(openWireUri).host }]),
      ],
      admin: { listen: `127.0.0.1:${adminPort}`, tls: true },
    };
    const cluster = { ...given.cluster, tls: { cert, key, ca } };
    const file = join(this.#directory, `${id}.yaml`);
    await writeFile(file, JSON.stringify({ ...given, ...(this.coversClients ? forClients : {}), cluster }));
    return ['--config', file];
  }

  /** Adds the imitation of lookups. `address`: the loopback address from which the node connects, if it matters. */
  launch({ nodeOptions = [], variables = {}, ...launch }: Launch, address: string | undefined): Launch {
    return {
      ...launch,
      nodeOptions: [...nodeOptions, '--import', new URL('imitated-lookups.ts', import.meta.url).href],
      variables: {
        ...variables,
        IMITATED_LOOKUPS: join(this.#directory, 'lookups.json'),
        ...(address === undefined ? {} : { IMITATED_ADDRESS: address }),
      },
    };
  }

  /** Applies to the lookups that the nodes begin from now on. */
  setLookups(faults: LookupFaults): void {
    const file = join(this.#directory, 'lookups.json');
    writeFileSync(`${file}.new`, JSON.stringify(faults));
    renameSync(`${file}.new`, file);
  }

  /** Like `fetch`, but trusts the test's authority, for which `fetch` has no option. */
  async fetch(url: string, { body, ...options }: AdminRequest): Promise<Response> {
    return new Promise((resolve, reject) => {
      const sent = request(url, { ...options, agent: this.#agent }, (answer) => {
        const respond = (content: string): void =>
          resolve(new Response(content || null, { status: answer.statusCode! }));
        text(answer).then(respond, reject);
      });
      sent.on('error', reject).end(body);
    });
  }
}
