import type { BrokerAddress, ClientConnection } from '@lockstep/client/connection';
import { DestinationPattern, hasWildcard, isComposite, LinkFilter } from '@lockstep/core';
import type { ForwardedMessage } from '@lockstep/core';
import type { Clock, Random } from '@lockstep/kernel';

import { BridgeMemory } from './bridge-memory.ts';
import type { DrainedQueue } from './bridge-memory.ts';
import type { BridgeOptions } from './bridge-options.ts';
import { bridgeFilterOf } from './bridge-settings.ts';
import type { BridgeSettings } from './bridge-settings.ts';
import type { LocalStore } from './bridge-types.ts';
import { Bridge } from './bridge.ts';
import { BridgeConnection } from './connections/bridge-connection.ts';
import type { BridgeConnectionPorts, BridgeEvents } from './connections/bridge-connection.ts';
import { LinkedExchanges } from './connections/linked-exchanges.ts';
import { chooseDialect } from './dialects/choose-dialect.ts';
import type { Dialect } from './dialects/dialect.ts';
import { RabbitQueues } from './dialects/rabbit-queues.ts';
import type { SubscriptionKeeper } from './fetch/subscription-keeper.ts';
import type { LinkObstacle } from './link-obstacle.ts';

export interface BridgesPorts {
  /** This logical broker's id. */
  readonly broker: string;
  readonly clock: Clock;
  readonly random: Random;
  /** The links' durable subscriptions at other products. */
  readonly keeper: Pick<SubscriptionKeeper<BridgeSettings>, 'recordedFor' | 'keepTopics' | 'obstacles'>;
  /** Returns the bridge's view of this broker's limits and stored messages. `host`: the link's virtual host. */
  readonly storeOf: (link: string, host?: string) => LocalStore;
  /** The logical broker's clock, which never goes back, in milliseconds since the epoch. */
  readonly now: () => number;
  /** For tests: the bridges check their state at each flush. */
  readonly checksInvariants: boolean;
}

/** Connects to one address of a link, and logs in. Rejects with an error whose message is for operators. */
type DialAddress = (address: BrokerAddress, clientId?: string) => Promise<ClientConnection>;

/** The state of a link that outlives its bridges. */
interface BridgedLink {
  /** What one bridge leaves for the next, such as the ids of stored messages and the counts of drained ones. */
  readonly memory: BridgeMemory;
  /** Which addresses work for the queues of a RabbitMQ. */
  readonly rabbitQueues: RabbitQueues;
  /** Runs the link's latest bridge, which may have ended; null: the link has never been up. */
  connection: BridgeConnection | null;
}

/**
 * The bridges of a node's links to other products. A *bridge* translates between a link's protocol and plain STOMP.
 * Each time such a link comes up, `open` assembles a new bridge from the link's settings and from the product that has
 * answered. Its parts are:
 *
 *   `BridgeConnection`   takes the link's messages, and runs the parts below.
 *   `Bridge`             decides what to send and to subscribe to. It does no I/O.
 *   `RemoteConnection`   is one of the STOMP connections that the `Bridge` asks for.
 *   `Dialect`            tells these parts how the product differs from others.
 *
 * Invariant: all bridges of a link share one `BridgeMemory`. `obstacles` and `admits` ask only the latest bridge.
 */
export class Bridges {
  readonly #ports: BridgesPorts;
  /** By the link's name. An entry stays when its link goes down or is removed. */
  readonly #links = new Map<string, BridgedLink>();

  constructor(ports: BridgesPorts) {
    this.#ports = ports;
  }

  /** Why the bridges leave messages where they are. */
  get obstacles(): readonly LinkObstacle[] {
    const nowMs = this.#ports.clock.monotonicMs();
    const ofBridges = [...this.#links].flatMap(([link, { connection }]) =>
      (connection?.bridge?.obstacles(nowMs) ?? []).map((obstacle) => ({ ...obstacle, link })),
    );
    return [...ofBridges, ...this.#ports.keeper.obstacles];
  }

  /**
   * Whether the link's bridge takes a message of this destination and size now. A link without a bridge always does.
   */
  admits(link: string, destination: string, bytes: number): boolean {
    const bridge = this.#links.get(link)?.connection?.bridge;
    return bridge?.admits(destination, bytes, this.#ports.clock.monotonicMs()) ?? true;
  }

  /** Progress of the queues that the link *drains*: it fetches all their messages, with or without consumers here. */
  drainProgress(link: BridgeSettings): readonly DrainedQueue[] {
    const { clock } = this.#ports;
    // The bridge notes times by the monotonic clock, and operators need those of the wall clock.
    const toWallMs = clock.wallMs() - clock.monotonicMs();
    return this.#stateOf(link).memory.drained.queues.map((queue) => {
      return { ...queue, lastMs: queue.lastMs === null ? null : Math.round(queue.lastMs + toWallMs) };
    });
  }

  /** Starts the link's traffic. `first`: the connection with which the link has come up. It has logged in. */
  open(link: BridgeSettings, first: ClientConnection, dial: DialAddress, events: BridgeEvents): BridgeConnection {
    const { clock, random, keeper } = this.#ports;
    const state = this.#stateOf(link);
    const { peer: configuredProduct } = link;
    const dialect = chooseDialect(first, configuredProduct);
    const options = this.#bridgeOptions(link, dialect, state.memory);
    const configuredDestinations = [...options.listed, ...link.drains];
    const ports: BridgeConnectionPorts = {
      clock,
      random,
      dialect,
      // All further connections go to the address of the first one. The other addresses of the URI may belong to
      // brokers with other queues and consumers.
      dial: async (clientId) => dial(first.broker, clientId),
      exchanges: new LinkedExchanges(link.exchanges ?? []),
      listed: configuredDestinations,
      // A fetched dead letter names its original destination, and a retry here moves it to that destination. A remote
      // sender can forge the name, so it must be a single destination to which the link may bring messages anyway.
      mayReach: (name) =>
        !isComposite(name) && !hasWildcard(name) && (options.filter.passes(name) || isDrained(link, name)),
      rabbitQueues: state.rabbitQueues,
      replyOptions: {
        peer: options.peer,
        receives: link.duplex || link.drains.length > 0,
        // ActiveMQ needs the library XStream both to report its consumers and to convert map and object messages to
        // JSON. So a broker that reports can also convert.
        converts: options.reportsConsumers,
      },
      keepTopics: (topics) =>
        keeper.keepTopics(link.name, topics, (recorded) => state.connection?.setRecorded(recorded)),
    };
    state.connection = new BridgeConnection(first, new Bridge(options), ports, events);
    return state.connection;
  }

  /** Returns the link's state, which it creates if need be, and updates its drained queues from the settings. */
  #stateOf({ name, drains }: BridgeSettings): BridgedLink {
    const state = this.#links.getOrInsertComputed(name, () => ({
      memory: new BridgeMemory(),
      rabbitQueues: new RabbitQueues(name),
      connection: null,
    }));
    state.memory.drained.setDrains(drains);
    return state;
  }

  #bridgeOptions(link: BridgeSettings, dialect: Dialect, memory: BridgeMemory): BridgeOptions<ForwardedMessage> {
    const { broker, keeper, storeOf, now, checksInvariants } = this.#ports;
    const { name, peer: configuredProduct, include, statics } = link;
    const reportsConsumers = configuredProduct === 'activemq';
    // The id of a Lockstep broker has no colon, so this id is unique in the network.
    const remoteBrokerId = `${configuredProduct}:${name}`;
    // These destinations are sent even if no consumer is known there. A broker that does not report its consumers is
    // assumed to want all that the link includes.
    const alwaysSent = reportsConsumers ? statics : [...new Set([...include, ...statics])];
    return {
      broker,
      peer: remoteBrokerId,
      link: name,
      dialect,
      reportsConsumers,
      fetches: link.duplex,
      drains: link.drains,
      filter: new LinkFilter(bridgeFilterOf(link)),
      prefetch: link.inFlightMax,
      listed: alwaysSent,
      exchanges: (link.exchanges ?? []).map(({ pattern }) => pattern),
      replies: dialect.replyPatternOf(name),
      memory,
      recorded: keeper.recordedFor(name),
      store: storeOf(name, link.localHost),
      openedMs: now(),
      sizeOf: ({ headerBlock, body }) => headerBlock.length + body.length,
      checksInvariants,
    };
  }
}

function isDrained({ drains }: BridgeSettings, queue: string): boolean {
  return drains.some((pattern) => DestinationPattern.parse(pattern)?.covers(queue) === true);
}
