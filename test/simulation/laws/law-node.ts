import { AdminAuthenticator } from '@lockstep/admin';
import { loadConfig } from '@lockstep/config';
import type { NodeSettings } from '@lockstep/config';
import { exchangesByHost, silentLogger } from '@lockstep/kernel';
import type { ExchangeNames, Logger } from '@lockstep/kernel';
import { BrokerNode, DestinationPolicies } from '@lockstep/node';
import { NodeSecurity } from '@lockstep/security';
import { progressOf, Reloader } from '@lockstep/server';
import { SimMemory } from '@lockstep/testkit';
import type { SimHost, SimProcess } from '@lockstep/testkit';

import { nodeNames, operator, passcode, userEntry } from './run.ts';
import type { Run } from './run.ts';

export const stompPort = 61_613;

const noExchanges = exchangesByHost([]);
const ignore = (): void => {};
function noService(): never {
  throw new Error('the simulation has no directory and no issuer');
}

/** Reads the file of a node. @throws ConfigError */
function readFile(run: Run, broker: string, node: string): NodeSettings {
  const members = nodeNames(run, broker).map((name) => [name, `${name}:61619`] as const);
  const values = {
    broker,
    node,
    data: 'data',
    listeners: [{ stomp: `${node}:${stompPort}`, anonymous: run.isOpen === true }],
    ...(members.length > 1 && { cluster: { members: Object.fromEntries(members), secret: 'shared by the members' } }),
    users: run.isOpen === true ? [] : [userEntry(operator)],
    secrets: { link: passcode },
    ...run.file,
  };
  return loadConfig({
    file: { yaml: { name: 'node.yaml', values, scalars: [], oddBlank: null, locate: () => '' }, directory: '' },
    environment: {},
    flags: {},
    anonymous: false,
    memoryBytes: 1024 ** 3,
    ...run.repetition?.machine,
    workingDirectory: '',
    resolvePath: (_directory, path) => path,
    exists: () => false,
  });
}

/** One process of a node: what the program assembles from a file and the broker's settings, on simulated ports. */
export class LawNode {
  readonly process: SimProcess;
  readonly file: NodeSettings;
  readonly security: NodeSecurity;
  readonly policies: DestinationPolicies;
  readonly gate: AdminAuthenticator;
  readonly memory: SimMemory = new SimMemory();
  /** Null until it has started. */
  node: BrokerNode | null = null;
  readonly #reloader = new Reloader([]);

  constructor(run: Run, broker: string, host: SimHost, log: Logger | null, onFailure: (error: unknown) => void) {
    if (run.repetition !== undefined) host.device.capacityBytes = run.repetition.machine.diskBytes;
    this.process = host.start();
    const { clock, random } = this.process;
    this.file = readFile(run, broker, host.name);
    // The real hasher works in other threads. All users have the same password.
    const hasher = {
      matches: (given: string, _hash: unknown, done: (matches: boolean) => void) =>
        void clock.setTimer(0, () => done(given === passcode)),
      fingerprint: (login: string, given: string) => `${login}:${given}`,
    };
    this.security = new NodeSecurity(this.file.security, hasher, clock, { ldap: noService, oidc: noService });
    this.security.useLogProgress(() => progressOf(this.node, false, false));
    this.policies = new DestinationPolicies(this.file.destinations);
    const port = { port: 'admin', cookie: 'session', isForOperators: this.file.adminIsForOperators } as const;
    this.gate = new AdminAuthenticator({ ...port, security: this.security, clock, random });
    this.#start(log ?? silentLogger, onFailure).catch(onFailure);
  }

  readonly exchanges = (host: string): ExchangeNames => (this.#reloader.exchangeNames ?? noExchanges).of(host);

  async #start(log: Logger, onFailure: (error: unknown) => void): Promise<void> {
    const { file, security, policies: destinations } = this;
    const { clock, random, disk, network } = this.process;
    const node = await BrokerNode.start({
      ...file,
      checksInvariants: true,
      memoryGauge: this.memory,
      version: '1.0.0-simulated',
      hostName: file.node,
      clock,
      random,
      disk,
      network,
      log,
      destinations,
      exchangeNames: this.exchanges,
      alarms: { finders: [], adviseAlarmAfter: (name, ms) => this.#reloader.adviseAlarmAfter(destinations, name, ms) },
      links: { settings: file.links },
      access: security,
      cluster: { ...file.cluster, secret: null },
    });
    this.node = node;
    node.onFailure(onFailure);
    this.#reloader.begin({
      settings: file,
      secret: null,
      read: async () => file,
      clientTransports: { security, renewTls: ignore },
      https: null,
      peers: { renewTls: ignore },
      destinations,
      links: { renew: ignore },
      node,
      log: { ...log, always: ignore, setLevel: ignore, fatal: ignore, finish: ignore },
      auditFile: { open: ignore, reopen: ignore },
    });
    node.appliedSettings.follow(this.#reloader);
  }
}
