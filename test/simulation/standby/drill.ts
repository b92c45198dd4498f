import { importIntoRunning, reconcile, rejoinDisk } from '@lockstep/cli/offline';
import { silentLogger } from '@lockstep/kernel';
import type { BrokerId, NodeId } from '@lockstep/kernel';
import { BrokerNode } from '@lockstep/node';
import type { TakeoverResult } from '@lockstep/raft-log';
import type { ClientCommand } from '@lockstep/stomp-server/codec';

import { settingsOf } from '../networks/sim-broker.ts';
import { drawScenario } from '../scenario.ts';
import { bodyText, SimClient } from '../sim-client.ts';
import { nodeOptions } from '../sim-cluster.ts';
import { dataDirectory, Operator } from './operator.ts';
import type { Output } from './operator.ts';
import { destinations, TwoSites } from './two-sites.ts';
import type { SiteNode, SitesOptions } from './two-sites.ts';

export type Frame = readonly [ClientCommand, Readonly<Record<string, string>>, body?: string];

export const numbered = (prefix: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
export const sends = (destination: string, bodies: readonly string[], headers = {}): readonly Frame[] =>
  bodies.map((body) => ['SEND', { destination, ...headers }, body]);
export const durable = (name: string): Frame => [
  'SUBSCRIBE',
  { id: name, destination: '/topic/news', 'activemq.subscriptionName': name },
];

/** Two sites. The operator's commands run without interruption. */
export class Drill {
  readonly sites: TwoSites;
  readonly operator: Operator;
  #files = 0;

  constructor(options: Partial<SitesOptions>) {
    const logSizes = { snapshotBytes: 8192, appendBytesMax: 1 << 20, scrubPauseMs: 600_000, ...options.logSizes };
    this.sites = new TwoSites({ seed: 'way back', sizes: [1, 1], latencyMs: 1, ...options, logSizes });
    this.operator = new Operator(this.sites, this.sites.world.simulation.random.fork('operator'), () => {});
    this.operator.killChance = 0;
  }

  static async open(options: Partial<SitesOptions> = {}): Promise<Drill> {
    const drill = new Drill(options);
    await drill.sites.open();
    return drill;
  }

  get master(): SiteNode {
    return this.sites.active.find(({ node }) => node === this.sites.master)!;
  }

  /** Connects to a node, and returns a function that sends frames and tells whether the last one has its RECEIPT. */
  async connect(
    { id }: Pick<SiteNode, 'id'>,
    received: string[] = [],
    clientId = 'c',
  ): Promise<{ client: SimClient; say: (frames: readonly Frame[]) => () => boolean }> {
    let [isOpen, isConfirmed] = [false, false];
    const client = new SimClient('client', this.sites.world.host('clients').start(), [{ host: id, port: 61613 }], {
      connectHeaders: [['client-id', clientId]],
      connected: () => void (isOpen = true),
      frame: (_client, frame) => {
        isConfirmed ||= frame.command === 'RECEIPT';
        if (frame.command === 'MESSAGE')
          received.push(bodyText(frame) + (frame.header('redelivered') === 'true' ? '*' : ''));
      },
      disconnected() {},
    });
    await this.sites.until('a connection', () => isOpen);
    const say = (frames: readonly Frame[]): (() => boolean) => {
      for (const [i, [command, headers, body]] of frames.entries())
        client.send(command, Object.entries({ ...headers, ...(i === frames.length - 1 && { receipt: 'r' }) }), body);
      return () => isConfirmed;
    };
    return { client, say };
  }

  /** Sends frames to the master, and returns the messages that arrive. `*` marks a redelivered one. */
  async say(...frames: readonly Frame[]): Promise<readonly string[]> {
    const received: string[] = [];
    await this.sites.until('a master', () => this.sites.master !== null);
    const { client, say } = await this.connect(this.master, received);
    await this.sites.until('the RECEIPT', say(frames));
    await this.sites.pass(150);
    client.stop();
    return received;
  }

  take(destination: string, headers = {}): Promise<readonly string[]> {
    return this.say(['SUBSCRIBE', { id: '0', destination, ...headers }]);
  }

  /**
   * Repeats `takeover` at the first standby member until its site has a master. Returns the last result of the command.
   */
  async promoteStandby(): Promise<TakeoverResult | null> {
    const { sites } = this;
    const request = { planned: false, confirmed: true, without: [] };
    let result: TakeoverResult | null = null;
    sites.exchangeSites();
    for (let tries = 0; sites.master === null; tries++) {
      if (tries > 30) throw new Error(`the takeover fails: ${JSON.stringify(result)}`);
      await sites.pass(300);
      result = await sites.settle('the takeover', sites.active[0]!.node!.takeOver(request));
    }
    sites.world.wires.healAll();
    return result;
  }

  /** Kills the active site, lets the other one take over, and returns the files of `members rejoin` of `nodes`. */
  async takeOver(nodes: readonly SiteNode[] = this.sites.active): Promise<readonly string[]> {
    const { sites, operator } = this;
    for (const one of sites.active) sites.kill(one);
    await this.promoteStandby();
    const fromEntry = `${sites.master!.status().takeover!.position + 1}`;
    const files: string[] = [];
    for (const { host } of nodes) {
      const name = `${this.#files++}.jsonl`;
      await operator.require('rejoin', host, (ports, { disk }) =>
        rejoinDisk(dataDirectory, `${dataDirectory}/${name}`, { fromEntry }, ports, (change) => change(disk)),
      );
      files.push(await operator.keep(name, host.device.contentOf(name)));
    }
    return files;
  }

  reconcile(files: readonly string[], flags: object = { yes: true }): Promise<Output> {
    return this.operator.run(this.operator.desk, (ports) => reconcile(files, flags, ports));
  }

  import(file: string, flags: object = {}): Promise<Output> {
    return this.operator.run(this.operator.desk, (ports) => importIntoRunning(file, flags, ports));
  }
}

export const marked = (bodies: readonly string[]): readonly string[] => bodies.map((body) => `${body}*`);

/** Starts a broker that has a link to whichever site serves. It also retains `/topic/linked`. */
export async function startLinked(
  { sites }: { readonly sites: TwoSites },
  name: string,
  include: string[] = ['>'],
): Promise<BrokerNode> {
  const process = sites.world.host(name).start();
  const scenario = drawScenario(process.random, 1);
  const plan = {
    name: `${name}-sim`,
    from: name,
    to: 'sim',
    duplex: true,
    include,
    preferLocal: false,
    inFlightMax: 100,
  };
  const link = settingsOf(plan, { brokers: new Map([['sim', scenario]]) });
  const hosts = sites.all.filter(({ witness }) => !witness).map(({ id }) => `tcp://${id}:61613`);
  const far = await sites.settle(
    'the linked broker',
    BrokerNode.start({
      ...nodeOptions(name, [name as NodeId], process, process.disk, silentLogger, true, scenario),
      broker: name as BrokerId,
      destinations: {
        ...destinations,
        policyOf: (to) => destinations.policyOf(to.replace('/topic/linked', '/topic/history')),
      },
      links: { settings: [{ ...link, uri: `failover:(${hosts.join(',')})` }] },
    }),
  );
  await sites.until('the link', () => far!.services.links.details.some(({ state }) => state === 'open'));
  return far!;
}
