import { openNodeConnection, parseBrokerUri, StompClientError } from '@lockstep/client/connection';
import type { BrokerAddress, ClientConnection } from '@lockstep/client/connection';
import { DestinationPattern } from '@lockstep/core';
import type { ForwardedMessage } from '@lockstep/core';
import { Bridge, BridgeMemory } from '@lockstep/federation';
import type { DrainedQueue, LocalStore } from '@lockstep/federation';
import { ResumedConnection, formatAddress, NetworkError } from '@lockstep/kernel';
import type { Connection, Random } from '@lockstep/kernel';

import type { BrokerNodeOptions } from '../assembly/node-options.ts';
import { BridgeConnection } from './bridge-connection.ts';
import type { LinkObstacle } from './link-obstacle.ts';
import { bridgeOptions } from './link-options.ts';
import type { LinkSettings } from './link-settings.ts';
import { openLinkConnection, heartBeatMs } from './link-transport.ts';
import type { LinkWirePorts, EstablishedTransport, LinkTransportEvents } from './link-transport.ts';
import { LinkedExchanges } from './linked-exchanges.ts';
import { RabbitQueues } from './rabbit-queues.ts';
import type { SubscriptionKeeper } from './subscription-keeper.ts';

export interface LinkConnectorPorts extends LinkWirePorts {
  /** This logical broker's id. */
  readonly broker: string;
  readonly random: Random;
  /** Connects and logs in (`dialLink`). `address`: the only one to try. */
  readonly dial: (link: LinkSettings, address?: BrokerAddress, clientId?: string) => Promise<ClientConnection>;
  /** The links' durable subscriptions at other products. */
  readonly keeper: Pick<SubscriptionKeeper, 'recordedFor' | 'keepTopics' | 'obstacles'>;
  /** Returns what the link's bridge may read of this broker. `host`: the link's virtual host. */
  readonly storeOf: (link: string, host?: string) => LocalStore;
  /** The logical broker's clock, which never goes back, in milliseconds since the epoch. */
  readonly now: () => number;
  /** For tests: the bridges check their state at each flush. */
  readonly checksInvariants: boolean;
}

/**
 * State of a link to another product that outlives its connections. `connection` is the latest one, which may have
 * ended.
 */
interface BridgedLink {
  /** What one bridge leaves for the next, such as the ids of stored messages and the counts of drained ones. */
  readonly memory: BridgeMemory;
  /** The addresses of a RabbitMQ's queues. Unused for other products. */
  readonly queues: RabbitQueues;
  connection: BridgeConnection | null;
}

/**
 * Connects links to remote brokers. Another Lockstep broker speaks the links' own protocol on that connection. Any
 * other product gets a `Bridge`, which translates that protocol to plain STOMP, and opens further connections.
 *
 * Of a link's settings, `peer` is the kind of the remote broker, and `uri` lists its addresses. `host` is the virtual
 * host there, and `localHost` the one here. `drains` are the remote queues whose messages all come here. `exchanges`
 * are those of a RabbitMQ that stand for topics here.
 */
export class LinkConnector {
  readonly #ports: LinkConnectorPorts;
  /** By the link's name. An entry stays when its link goes down or is removed. */
  readonly #bridged = new Map<string, BridgedLink>();

  constructor(ports: LinkConnectorPorts) {
    this.#ports = ports;
  }

  /** Why the bridges leave messages where they are. */
  get obstacles(): readonly LinkObstacle[] {
    const nowMs = this.#ports.clock.monotonicMs();
    const ofBridges = [...this.#bridged].flatMap(([link, { connection }]) =>
      (connection?.bridge?.obstacles(nowMs) ?? []).map((obstacle) => ({ ...obstacle, link })),
    );
    return [...ofBridges, ...this.#ports.keeper.obstacles];
  }

  /**
   * Whether the link's bridge takes a message of this destination and size now. A link without a bridge always does.
   */
  admits(link: string, destination: string, bytes: number): boolean {
    const bridge = this.#bridged.get(link)?.connection?.bridge;
    return bridge?.admits(destination, bytes, this.#ports.clock.monotonicMs()) ?? true;
  }

  /**
   * Connects and logs in. The caller must at once either `open` the result, which starts the link's traffic, or
   * `discard` it. Rejects with an error whose message is for operators.
   */
  async connect(link: LinkSettings): Promise<EstablishedTransport> {
    const { clock, dial } = this.#ports;
    const client = await dial(link);
    if (link.peer === 'lockstep') {
      // The STOMP client has only logged in. The link takes over its stream, with the bytes that have arrived since.
      const resumed = client.release((stream) => new ResumedConnection(stream, clock));
      return wrapLockstepConnection(resumed, this.#ports);
    }
    return { open: (events) => this.#openBridge(link, client, events), discard: () => client.destroy() };
  }

  /** Progress of the queues that the link *drains*: it fetches all their messages, with or without consumers here. */
  drainProgress(link: LinkSettings): readonly DrainedQueue[] {
    const { clock } = this.#ports;
    // The bridge notes times by the monotonic clock, and operators need those of the wall clock.
    const toWallMs = clock.wallMs() - clock.monotonicMs();
    return this.#stateOf(link).memory.drained.queues.map((queue) => {
      return { ...queue, lastMs: queue.lastMs === null ? null : Math.round(queue.lastMs + toWallMs) };
    });
  }

  /** Returns the link's state, which it creates if need be, and updates its drained queues from the settings. */
  #stateOf({ name, drains }: LinkSettings): BridgedLink {
    const state = this.#bridged.getOrInsertComputed(name, () => ({
      memory: new BridgeMemory(),
      queues: new RabbitQueues(name),
      connection: null,
    }));
    state.memory.drained.setDrains(drains);
    return state;
  }

  #openBridge(link: LinkSettings, client: ClientConnection, events: LinkTransportEvents): BridgeConnection {
    const { broker, clock, dial, storeOf, now, keeper, checksInvariants } = this.#ports;
    const state = this.#stateOf(link);
    const remote = { session: client.connectedHeader('session'), server: client.connectedHeader('server') };
    const options = bridgeOptions(link, remote);
    const bridge = new Bridge<ForwardedMessage>({
      ...options,
      broker,
      memory: state.memory,
      recorded: keeper.recordedFor(link.name),
      store: storeOf(link.name, link.localHost),
      openedMs: now(),
      checksInvariants,
      sizeOf: ({ headerBlock, body }) => headerBlock.length + body.length,
    });
    // `marks` makes the random ids by which an ActiveMQ's frames are told apart. A fetched message's `reply-to`
    // keeps its name if it is `listed`, and a dead letter's original destination is believed only if the link `admits`
    // it.
    const ports = {
      clock,
      // All further connections go to the address of the first one. The other addresses of the URI may belong to
      // brokers with other queues and consumers.
      dial: async (clientId?: string) => dial(link, client.broker, clientId),
      rabbit: options.product === 'rabbitmq' ? state.queues : null,
      marks: options.product === 'activemq' ? this.#ports.random : null,
      exchanges: new LinkedExchanges(link.exchanges ?? []),
      replies:
        options.product === 'activemq'
          ? { peer: options.peer, receives: link.duplex || link.drains.length > 0, converts: options.reportsConsumers }
          : null,
      keepTopics: (topics: readonly string[]) =>
        keeper.keepTopics(link.name, topics, (recorded) => state.connection?.setRecorded(recorded)),
      listed: [...options.listed, ...link.drains],
      admits: (destination: string) => options.filter.passes(destination) || isDrained(link, destination),
    };
    state.connection = new BridgeConnection(client, bridge, ports, events);
    return state.connection;
  }
}

function isDrained({ drains }: LinkSettings, queue: string): boolean {
  return drains.some((pattern) => DestinationPattern.parse(pattern)?.covers(queue) === true);
}

/** Wraps a connection to another Lockstep broker. */
export function wrapLockstepConnection(connection: Connection, ports: LinkWirePorts): EstablishedTransport {
  return {
    open: (events) => openLinkConnection(connection, true, ports, events),
    discard: () => {
      // `start` must be called exactly once, even for a connection that is not used.
      connection.start({ data() {}, drain() {}, end() {}, close() {} });
      connection.destroy();
    },
  };
}

const connectTimeoutMs = 3000;

/**
 * Connects and logs in to the other broker. Tries each address of the link's URI once, or `only`. Rejects with an error
 * that tells operators why the last attempt failed.
 */
export async function dialLink(
  link: LinkSettings,
  ports: Pick<BrokerNodeOptions, 'network' | 'clock' | 'random' | 'links'>,
  only?: BrokerAddress,
  clientId?: string,
): Promise<ClientConnection> {
  const { network, clock } = ports;
  // If present, it opens the link's connections through the protocols between TCP and STOMP.
  const dialOf = ports.links?.dialOf;
  const options = {
    network,
    clock,
    heartBeatMs,
    connectTimeoutMs,
    login: link.login,
    passcode: link.passcode,
    ...(link.peer === 'lockstep' ? { headers: linkHeaders(link) } : {}),
    ...(clientId === undefined ? {} : { headers: [['client-id', clientId] as const] }),
    ...(link.host === null ? {} : { host: link.host }),
    ...(dialOf === undefined ? {} : { dial: dialOf(link) }),
  };
  let failure = new Error("the link's URI has no address");
  for (const broker of only === undefined ? orderAddresses(link.uri, ports.random) : [only]) {
    try {
      return await openNodeConnection(broker, options);
    } catch (error) {
      if (!(error instanceof StompClientError)) throw error;
      const address = formatAddress(broker.address);
      // The broker has refused the login, and its other nodes would, too.
      if (error.code === 'refused')
        throw new Error(`the remote broker at ${address} refuses the link: ${error.message}${causeOf(error)}`, {
          cause: error,
        });
      const where = error.message.includes(address) ? '' : `${address}: `;
      failure = new Error(`${where}${error.message}${causeOf(error)}`, { cause: error });
    }
  }
  throw failure;
}

/** The network's error in parentheses; empty: there is none. */
function causeOf(error: Error): string {
  const { cause } = error;
  if (!(cause instanceof NetworkError)) return cause instanceof Error ? causeOf(cause) : '';
  if (cause.code === 'unresolved') return ` (${cause.message})`;
  // The code is enough for most errors, but a certificate problem needs its description.
  return cause.code === 'untrusted' ? ` (untrusted: ${cause.message})` : ` (${cause.code})`;
}

/** Returns the URI's addresses, shuffled if the URI asks for that. */
function orderAddresses(uri: string, random: Random): readonly BrokerAddress[] {
  const { brokers, randomize } = parseBrokerUri(uri);
  const order = [...brokers];
  if (!randomize) return order;
  for (let i = order.length - 1; i > 0; i--) {
    const other = random.below(i + 1);
    [order[i], order[other]] = [order[other]!, order[i]!];
  }
  return order;
}

/**
 * Returns the link's extra headers for CONNECT. By default, `host` is the server's name, which the other broker may
 * take as an alias of its default host. A `host` that the settings name must match exactly, which `lockstep-exact-host`
 * asks for.
 */
function linkHeaders({ name, host, uri }: LinkSettings): readonly (readonly [string, string])[] {
  const namesHost = host !== null && !parseBrokerUri(uri).brokers.some(({ address }) => address.host === host);
  return [['lockstep-link', name], ...(namesHost ? [['lockstep-exact-host', 'true'] as const] : [])];
}
