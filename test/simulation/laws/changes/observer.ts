import { aliasTargetOf, hostOf, isScheduleQueue, isTemporary } from '@lockstep/kernel';
import type { BrokerNode } from '@lockstep/node';

import { askAdminPort } from '../admin-port.ts';
import type { LawBroker } from '../law-broker.ts';
import type { Backstage } from '../backstage.ts';
import type { Scene } from '../law-check.ts';
import type { LawPeer } from '../law-peer.ts';
import { fuzzUsers } from '../run.ts';
import type { BrokerName, Client } from '../run.ts';

/** What the operator of a run can do. */
export interface Controls extends Backstage {
  readonly scene: Scene;
  readonly peers: readonly LawPeer[];
}

export interface QueueContents {
  readonly host: string;
  readonly positions: ReadonlySet<number>;
  /** Messages that have entered so far, and those that consumers or other brokers have taken. */
  readonly entered: number;
  readonly taken: number;
  readonly purged: number;
  readonly consumers: number;
  /** The queue's messages also depend on the connections: the queue ends with a client, or gets advisories. */
  readonly followsClients: boolean;
}

export interface Contents {
  /** By canonical name. */
  readonly queues: ReadonlyMap<string, QueueContents>;
}

/** What a user gets who connects with a value of `host`. */
export interface Login {
  readonly user: string;
  readonly sentHost: string | null;
  /** The host that it enters; null: it is refused. */
  readonly host: string | null;
  readonly refusal: string;
}

export interface Clients {
  readonly logins: readonly Login[];
  /** The open connections, each with the host that it is in. */
  readonly open: ReadonlyMap<LawPeer, string>;
  /** The names of the metrics that each user gets. */
  readonly metrics: ReadonlyMap<string, ReadonlySet<string>>;
  readonly isLinked: boolean;
}

/** Looks at a broker as its clients and monitors do. Only the messages are read from the master's state. */
export class Observer {
  readonly #controls: Controls;
  readonly #name: BrokerName;
  readonly #broker: LawBroker;

  constructor(controls: Controls, name: BrokerName) {
    this.#controls = controls;
    this.#name = name;
    this.#broker = controls.broker(name);
  }

  get master(): BrokerNode {
    return this.#broker.nodes.find(({ broker }) => broker.isMaster)!;
  }

  contents(): Contents {
    const { replica, status } = this.master.broker;
    const names = [...status.queueNames(), ...status.accountNames()];
    const positions = new Map(names.map((name) => [name, new Set<number>()]));
    for (const { destination, position } of replica.messages())
      positions.getOrInsertComputed(destination, () => new Set()).add(position);
    const queues = status.queueStatuses([...positions.keys()]).map(({ name, account, consumers, topic }) => {
      const { acknowledged = 0, autoAcknowledged = 0, forwarded = 0, moved = 0, purged = 0 } = account?.left ?? {};
      const outdated = account?.left.outdated ?? 0;
      const kind = replica.state.declarations.get(name)?.kind ?? '';
      const endsWithClient = isTemporary(name) || /exclusive|auto-delete/.test(kind);
      const contents = {
        host: hostOf(name),
        positions: positions.get(name)!,
        entered: account?.entered ?? 0,
        // The broker moves the messages of `A::A` to `A` for the readers of a stream.
        taken: acknowledged + autoAcknowledged + forwarded + outdated + (aliasTargetOf(name) === null ? 0 : moved),
        purged,
        consumers,
        followsClients: endsWithClient || isScheduleQueue(name) || (topic ?? '').includes('ActiveMQ.'),
      };
      return [name, contents] as const;
    });
    return { queues: new Map(queues) };
  }

  async clients(): Promise<Clients> {
    const { scene, peers } = this.#controls;
    const hosts = await this.#hostsBySession();
    const open = peers
      .filter(({ isOpen, broker }) => isOpen && broker === this.#name)
      .map((peer) => [peer, hosts.get(sessionOf(peer))!] as const);
    const clients = Object.values(scene.run.clients).filter(({ broker }) => broker === this.#name);
    const logins: Login[] = [];
    for (const client of new Map(clients.map((one) => [`${one.user} ${one.headers['host']}`, one])).values())
      logins.push(await this.#logIn(client));
    const metrics = new Map<string, ReadonlySet<string>>();
    // A scrape is costly, and all users have random permissions.
    for (const user of fuzzUsers.slice(0, 1)) metrics.set(user, await this.#scrape(user));
    if (scene.brokers.length > 1) await this.#reconnectLink();
    const isOpen = (name: BrokerName): boolean =>
      scene.nodes(name).some(({ services }) => services.links.details.some(({ state }) => state === 'open'));
    return { logins, open: new Map(open), metrics, isLinked: scene.brokers.every(isOpen) };
  }

  /** A link that stays open can be refused at its next CONNECT. */
  async #reconnectLink(): Promise<void> {
    const { scene, pass } = this.#controls;
    const nodes = scene.brokers.flatMap((name) => scene.nodes(name));
    const dialing = nodes.find(({ services }) => services.nodeLinks.settingsOf('link') !== undefined);
    for (const type of ['pause', 'resume'] as const) {
      void dialing?.services.links.execute({ type, link: 'link' });
      await pass(100);
    }
  }

  async #logIn({ user, broker, node, headers }: Client): Promise<Login> {
    const { connect, peers, pass } = this.#controls;
    const sentHost = headers['host'] ?? null;
    const peer = await connect('probe', { user, broker, node, headers: sentHost === null ? {} : { host: sentHost } });
    if (peer === null) return { user, sentHost, host: null, refusal: peers.at(-1)!.received[0]!.headers['message']! };
    const host = (await this.#hostsBySession()).get(sessionOf(peer))!;
    peer.close();
    await pass(5);
    return { user, sentHost, host, refusal: '' };
  }

  async #hostsBySession(): Promise<ReadonlyMap<string, string>> {
    const { items } = await this.#controls.world.simulation.run(() => this.master.services.clients.all('connections'));
    return new Map(items.map(({ id, host = '/' }) => [id, host]));
  }

  async #scrape(user: string): Promise<ReadonlySet<string>> {
    const request = { user, route: 'GET /metrics', parameters: {}, query: {} };
    const { answer } = await askAdminPort(this.#controls.world.simulation, this.#broker.member(0), request);
    // Leaves out the metrics about virtual hosts, which exist only while there are virtual hosts.
    return new Set(answer.match(/(?<=^# TYPE )lockstep_(?!host_)\w+/gm));
  }
}

function sessionOf({ received }: LawPeer): string {
  return received[0]!.headers['session']!;
}
