import { formatAddress, NetworkError } from '@lockstep/kernel';
import type { Address, Connection, Listener, Network, NetworkErrorCode } from '@lockstep/kernel';

import type { SimRandom } from '../random.ts';
import type { EventOwner, Simulation } from '../simulation.ts';
import { SimLink } from './sim-link.ts';
import { SimConnection } from './sim-connection.ts';
import { SimStream } from './sim-stream.ts';
import type { StreamPath } from './sim-stream.ts';

const ANY_HOSTS = new Set(['', '0.0.0.0', '::']);
const OWN_HOSTS = new Set(['localhost', '127.0.0.1', '::1']);
const firstFreePort = 32_768;
const synRetryMs = 1_000;

interface PortHolder {
  readonly owner: EventOwner;
  readonly onConnection: (connection: Connection) => void;
}

interface NetworkHost {
  readonly name: string;
  powered: boolean;
  nextPort: number;
  readonly ports: Map<number, PortHolder>;
}

interface Pair {
  readonly client: SimConnection;
  readonly server: SimConnection;
  readonly clientHost: NetworkHost;
  readonly serverHost: NetworkHost;
  readonly toServer: SimStream;
  readonly toClient: SimStream;
}

function failure(code: NetworkErrorCode, what: string, address: Address): NetworkError {
  return new NetworkError(code, `${what} ${formatAddress(address)}: ${code}`);
}

/** The network between all simulated hosts, with its faults. */
export class SimWires {
  /** How long a system retransmits over a cut link before the connection breaks. */
  giveUpMs = 15_000;
  /** How often a link has been repaired. */
  heals = 0;
  /** Further names of hosts, as name servers return them. */
  readonly aliases: Map<string, string> = new Map();
  readonly #simulation: Simulation;
  readonly #random: SimRandom;
  readonly #hosts = new Map<string, NetworkHost>();
  readonly #links = new Map<string, SimLink>();
  readonly #pairs = new Set<Pair>();

  constructor(simulation: Simulation, random: SimRandom) {
    this.#simulation = simulation;
    this.#random = random;
  }

  addHost(name: string): void {
    this.#hosts.set(name, { name, powered: true, nextPort: firstFreePort, ports: new Map() });
  }

  /** The settings of one direction between two hosts. */
  link(from: string, to: string): SimLink {
    const key = `${from}>${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = new SimLink(from, to, this.#random.fork(key));
      this.#links.set(key, link);
    }
    return link;
  }

  /** Blocks all data from one host to the other. The opposite direction stays open. */
  cutOneWay(from: string, to: string): void {
    this.link(from, to).isCut = true;
  }

  cut(one: string, other: string): void {
    this.cutOneWay(one, other);
    this.cutOneWay(other, one);
  }

  /** Cuts the links between a host and all others. */
  isolate(name: string): void {
    for (const other of this.#hosts.keys()) if (other !== name) this.cut(name, other);
  }

  /** Repairs the links between the two hosts. */
  heal(one: string, other: string): void {
    this.heals++;
    this.link(one, other).isCut = false;
    this.link(other, one).isCut = false;
    this.#notifyStreams();
  }

  healAll(): void {
    this.heals++;
    for (const link of this.#links.values()) link.isCut = false;
    this.#notifyStreams();
  }

  /** Resets all connections between the two hosts, at both ends. */
  breakConnections(one: string, other: string): void {
    for (const pair of this.#pairs) {
      const names = [pair.clientHost.name, pair.serverHost.name];
      if (!names.includes(one) || !names.includes(other)) continue;
      pair.client.fail('reset');
      pair.server.fail('reset');
    }
  }

  /**
   * A host without power answers nothing and refuses nothing. When power returns, it resets connections that it no
   * longer knows.
   */
  setPower(name: string, powered: boolean): void {
    const host = this.#host(name);
    host.powered = powered;
    if (!powered) return;
    for (const pair of this.#pairs) {
      if (pair.clientHost === host && pair.client.isClosed) pair.toServer.sendReset();
      if (pair.serverHost === host && pair.server.isClosed) pair.toClient.sendReset();
    }
    this.#notifyStreams();
  }

  /** Releases the ports of a dead process. Its system closes its connections, unless the host has lost power. */
  removeOwner(owner: EventOwner, silently: boolean): void {
    for (const host of this.#hosts.values()) {
      for (const [port, holder] of host.ports) if (holder.owner === owner) host.ports.delete(port);
    }
    for (const pair of this.#pairs) {
      if (pair.client.owner === owner) pair.client.die(silently);
      if (pair.server.owner === owner) pair.server.die(silently);
    }
  }

  listen(owner: EventOwner, hostName: string, address: Address, onConnection: PortHolder['onConnection']): Listener {
    const host = this.#host(hostName);
    if (!ANY_HOSTS.has(address.host) && !OWN_HOSTS.has(address.host) && address.host !== hostName) {
      throw failure('other', 'listen', address);
    }
    if (host.ports.has(address.port)) throw failure('in-use', 'listen', address);
    const port = address.port === 0 ? this.#freePort(host) : address.port;
    const holder: PortHolder = { owner, onConnection };
    host.ports.set(port, holder);
    return {
      address: { host: address.host, port },
      close: () => {
        if (host.ports.get(port) === holder) host.ports.delete(port);
        return Promise.resolve();
      },
    };
  }

  connect(owner: EventOwner, hostName: string, address: Address, timeoutMs: number): Promise<Connection> {
    const from = this.#host(hostName);
    const name = this.aliases.get(address.host) ?? address.host;
    const to = OWN_HOSTS.has(name) || ANY_HOSTS.has(name) ? from : this.#hosts.get(name);
    return new Promise((resolve, reject) => {
      let settled = false;
      const settle = (delayMs: number, act: () => void): void => {
        this.#simulation.schedule(delayMs, 'connect', owner, () => {
          if (settled) return;
          settled = true;
          act();
        });
      };
      const refuse = (code: NetworkErrorCode, delayMs: number): void => {
        settle(delayMs, () => reject(failure(code, 'connect', address)));
      };
      if (to === undefined) {
        refuse('unreachable', 1);
        return;
      }
      refuse('timeout', timeoutMs);
      const attempt = (retryMs: number): void => {
        if (settled || owner.state === 'dead') return;
        if (this.#isBlocked(from, to) || this.#isBlocked(to, from)) {
          this.#simulation.schedule(retryMs, 'syn', null, () => attempt(retryMs * 2));
          return;
        }
        const back = this.link(to.name, from.name).latencyMs();
        const holder = to.ports.get(address.port);
        if (holder === undefined) {
          refuse('refused', back);
          return;
        }
        const pair = this.#createPair(owner, from, holder.owner, to, address);
        this.#simulation.schedule(0.001, 'accept', holder.owner, () => holder.onConnection(pair.server));
        this.#simulation.schedule(back, 'connected', owner, () => {
          if (settled) pair.client.destroy();
          else resolve(pair.client);
          settled = true;
        });
      };
      this.#simulation.schedule(this.link(from.name, to.name).latencyMs(), 'syn', null, () => attempt(synRetryMs));
    });
  }

  #createPair(owner: EventOwner, from: NetworkHost, holder: EventOwner, to: NetworkHost, address: Address): Pair {
    const local = { host: from.name, port: this.#freePort(from) };
    const remote = { host: to.name, port: address.port };
    const client = new SimConnection(this.#simulation, owner, local, remote);
    const server = new SimConnection(this.#simulation, holder, remote, local);
    const toServer = new SimStream(this.#simulation, this.#path(from, to), client, server);
    const toClient = new SimStream(this.#simulation, this.#path(to, from), server, client);
    const pair: Pair = { client, server, clientHost: from, serverHost: to, toServer, toClient };
    const onClosed = (): void => {
      if (client.isClosed && server.isClosed) this.#pairs.delete(pair);
    };
    client.attach(toServer, toClient, onClosed);
    server.attach(toClient, toServer, onClosed);
    this.#pairs.add(pair);
    return pair;
  }

  #path(from: NetworkHost, to: NetworkHost): StreamPath {
    const [link, back] = [this.link(from.name, to.name), this.link(to.name, from.name)];
    return {
      link,
      isBlocked: () => link.isCut || !from.powered || !to.powered,
      isReverseBlocked: () => back.isCut || !from.powered || !to.powered,
      giveUpMs: this.giveUpMs,
    };
  }

  #isBlocked(from: NetworkHost, to: NetworkHost): boolean {
    return !from.powered || !to.powered || this.link(from.name, to.name).isCut;
  }

  #notifyStreams(): void {
    for (const pair of this.#pairs) {
      pair.toServer.handleNetworkChange();
      pair.toClient.handleNetworkChange();
    }
  }

  #freePort(host: NetworkHost): number {
    while (host.ports.has(host.nextPort)) host.nextPort++;
    return host.nextPort++;
  }

  #host(name: string): NetworkHost {
    const host = this.#hosts.get(name);
    if (host === undefined) throw new Error(`there is no host ${name}`);
    return host;
  }
}

/** A process's access to the network. */
export class SimNetwork implements Network {
  readonly #wires: SimWires;
  readonly #owner: EventOwner;
  readonly #host: string;

  constructor(wires: SimWires, owner: EventOwner, host: string) {
    this.#wires = wires;
    this.#owner = owner;
    this.#host = host;
  }

  async listen(address: Address, onConnection: (connection: Connection) => void): Promise<Listener> {
    if (this.#owner.state === 'dead') return new Promise(() => {});
    return this.#wires.listen(this.#owner, this.#host, address, onConnection);
  }

  connect(address: Address, timeoutMs: number): Promise<Connection> {
    if (this.#owner.state === 'dead') return new Promise(() => {});
    return this.#wires.connect(this.#owner, this.#host, address, timeoutMs);
  }
}
