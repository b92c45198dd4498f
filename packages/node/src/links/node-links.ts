import { datedExpiryBit, withLocalExpiry, withTimeLeft } from '@lockstep/core';
import type { AdvisoryEvent, ForwardedMessage, LinkOverflow, OversizedMessages, SeriesId } from '@lockstep/core';
import { faultTexts } from '@lockstep/federation';
import type {
  Bridges,
  BrokerLink,
  BrokerLinksOptions,
  ConnectionPort,
  EndedSubscriptions,
  FurtherLink,
  LinkDetails,
  LinkHello,
  LinkInput,
  LinkMessage,
  LinkObstacle,
  LinkRefusal,
  LostDemand,
  MasterLinks,
  RemoteBacklog,
  RemoteCapacity,
  SubscriptionKeeper,
} from '@lockstep/federation';
import { assert, defaultHost, inHost, WakeTimer } from '@lockstep/kernel';
import type { Connection, Logger, Timer } from '@lockstep/kernel';

import { HostTransport } from './host-transport.ts';
import { IncomingNames } from './incoming-names.ts';
import type { IncomingNamesPorts } from './incoming-names.ts';
import { compareFilters, compareLinks, describeEndedLinks } from './link-changes.ts';
import type { FilterChange } from './link-changes.ts';
import { LinkClocks } from './link-clocks.ts';
import type { TimeDifference } from './link-clocks.ts';
import { LinkLogger } from './link-logger.ts';
import { incomingLinkOptions, networkOptions, outgoingLinkOptions, withRestrictions } from './link-options.ts';
import type { LinkSettings } from './link-settings.ts';
import { openLinkConnection } from './link-transport.ts';
import type { EstablishedTransport, LinkTransport, LinkTransportEvents, LinkWirePorts } from './link-transport.ts';
import { MessageLocator } from './message-locator.ts';
import type { MessageLocatorPorts } from './message-locator.ts';

/** The public members of `MasterLinks`, so that a test can replace it. */
export type BrokerLinks = Pick<MasterLinks, keyof MasterLinks>;

export interface NodeLinksPorts extends LinkWirePorts, IncomingNamesPorts {
  /** This logical broker's id. */
  readonly broker: string;
  readonly logger: Logger;
  /** The broker's time. */
  readonly now: () => number;
  readonly isMaster: () => boolean;
  /**
   * Opens the links of this *mastership*, the period in which this node is the master. Null: the broker's identity is
   * not committed yet, or its nodes have not reported their consumers.
   */
  readonly open: (options: BrokerLinksOptions, connections: ConnectionPort) => BrokerLinks | null;
  /** The links that the log knows. Operators see these while `open` returns null. */
  readonly absentLinks: () => readonly LinkDetails[];
  /** Whether this broker has had links. Then other brokers may still have demand or wait for messages. */
  readonly hasLinked: () => boolean;
  /**
   * The links that the log has paused. The set is replaced at each change, so `followPauses` compares only its
   * identity.
   */
  readonly pausedLinks: () => ReadonlySet<string>;
  /** Connects to the remote broker. Rejects with an error whose message is for operators. */
  readonly dial: (link: LinkSettings) => Promise<EstablishedTransport>;
  /** The *bridges*, which translate between a link and a broker of another product. */
  readonly bridges: Pick<Bridges, 'admits' | 'obstacles'>;
  /** Looks after the links' durable subscriptions at other products while the links are open. */
  readonly keeper: Pick<SubscriptionKeeper<LinkSettings>, 'begin' | 'end' | 'setLinks'>;
  readonly advise: (advisoryEvent: AdvisoryEvent) => void;
  /** The id that this broker has given to the message with that number in another broker's *series* of numbers. */
  readonly idOfTransfer: MessageLocatorPorts['idOf'];
  /** An event has arrived: call `flush` at the end of this turn of the event loop. */
  readonly wake: () => void;
  /** For simulations: overrides the most routes that a link puts into one announcement of demand. */
  readonly announcedRoutesMax?: number | undefined;
  /** For tests: each `flush` compares the connections with the state of their links. */
  readonly checksInvariants: boolean;
}

/** Interval between attempts to open the links of a mastership. */
const openRetryMs = 100;

/**
 * The time that other brokers have to reconnect to a new master. After it, the master reports each link that has no
 * connection and has *bound* messages, which have left their queues and lack the other broker's answer.
 */
const reconnectTimeMs = 60_000;

/**
 * The connections of this broker's links, whichever side has opened them. `MasterLinks` decides what a link
 * sends, and calls `connect`, `send` and `close` here. This class reports back what the connections bring. It also
 * applies the settings, and passes on operators' questions, which have empty answers unless this node is the master.
 *
 * For example, Lyon connects. `accept` puts the connection into `#unnamed`. Its first message, the *hello*, names
 * Lyon's link `hub`. The link `lyon/hub` is then added to `#links`, and the connection moves to `#connections`.
 *
 * Invariants:
 *
 * - Links and connections begin and end with the mastership. The next master finds the messages in flight in the log.
 * - A link has at most one connection. Events of a replaced connection, or of an outdated attempt, are ignored.
 */
export class NodeLinks implements ConnectionPort {
  readonly #ports: NodeLinksPorts;
  /** Logs the links that go up or down. `scheduleCheck` makes the next `logChanges` look for them. */
  readonly #logger: LinkLogger;
  #settings: ReadonlyMap<string, LinkSettings>;
  /** The result of `pausedLinks` at the last `followPauses`. */
  #paused: ReadonlySet<string> = new Set();
  /** Asks other brokers which id a transferred message has there, and answers their questions. */
  readonly #locator: MessageLocator;
  readonly #clocks: LinkClocks;
  /** Decides what the links send. Null: this node is not the master, or its links are not open. */
  #links: BrokerLinks | null = null;
  /**
   * True from the first request or attempt to open the links until an attempt succeeds. Meanwhile the master collects
   * changes for the links, and only open links consume them. So the attempts continue even if no link is configured any
   * more.
   */
  #isOpening = false;
  /** By link. */
  readonly #connections = new Map<string, LinkTransport>();
  /** The link that each connection belongs to, once known. */
  readonly #linkNames = new WeakMap<LinkTransport, string>();
  /**
   * Incoming connections that belong to no link yet. The value is null until the hello arrives. A connection stays here
   * with its hello only while the links of this mastership are not open.
   */
  readonly #unnamed = new Map<LinkTransport, LinkHello | null>();
  /**
   * For each link that another broker has opened: its directions, filter, limits and host as JSON. A link that
   * reconnects with the same options continues. With other options, it is added anew.
   */
  readonly #incomingOptions = new Map<string, string>();
  /** Names the incoming links, and knows their virtual hosts. */
  readonly #incomingNames: IncomingNames;
  /** By link: the number of the latest attempt to connect. The result of an attempt with another number is ignored. */
  readonly #attempts = new Map<string, number>();
  readonly #events: LinkTransportEvents = {
    message: (from, message) => this.#handleMessage(from, message),
    lost: (from, reason, refused) => this.#handleLost(from, reason, refused),
  };
  /** Runs for `reconnectTimeMs` after the links have opened. */
  #reconnectTimer: Timer | null = null;
  /** Causes a `flush` when work is due without an event. */
  readonly #turnTimer: WakeTimer;

  constructor(settings: readonly LinkSettings[], ports: NodeLinksPorts) {
    this.#settings = byName(settings);
    this.#ports = ports;
    this.#incomingNames = new IncomingNames(ports, (link) => this.#connections.has(link));
    this.#turnTimer = new WakeTimer(ports.clock, () => ports.wake());
    this.#locator = new MessageLocator({
      clock: ports.clock,
      idOf: ports.idOfTransfer,
      send: (link, message) => {
        this.#connections.get(link)?.send(message);
        this.#connections.get(link)?.flush();
      },
    });
    this.#clocks = new LinkClocks(ports.clock, ports.now);
    this.#logger = new LinkLogger(ports.logger, ports.advise, (name) => this.#settings.has(name));
  }

  /** Configured links and those that other brokers have opened; empty unless this node is the master. */
  get details(): readonly LinkDetails[] {
    return this.#links?.details ?? (this.#isOpening ? this.#ports.absentLinks() : []);
  }

  /** The other brokers that want the queue's messages now. */
  remoteDemand(queue: string): readonly RemoteCapacity[] {
    return this.#links?.remoteDemand(queue) ?? [];
  }

  /** Whether the link's other broker has answered in this mastership. Until then, its consumers are unknown. */
  hasConnected(link: string): boolean {
    return this.#links?.hasConnected(link) === true;
  }

  /** The other brokers that have had consumers of the queue. */
  lostDemand(queue: string): readonly LostDemand[] {
    return this.#links?.lostDemand(queue) ?? [];
  }

  /**
   * The destinations whose messages other Lockstep brokers refuse. Links to other products know the cause, and have
   * `obstacles` instead.
   */
  get refusals(): readonly LinkRefusal[] {
    return (this.#links?.refusals ?? []).filter(
      ({ link }) => (this.settingsOf(link)?.peer ?? 'lockstep') === 'lockstep',
    );
  }

  get oversized(): readonly OversizedMessages[] {
    return this.#links?.oversized ?? [];
  }

  /** Why links to other products leave messages where they are. */
  get obstacles(): readonly LinkObstacle[] {
    return this.#ports.bridges.obstacles.map((one) => ({
      ...one,
      destination: inHost(this.hostOf(one.link), one.destination),
    }));
  }

  /** Sends this broker's time to the neighbours if that is due, and returns the known differences of their times. */
  compareTimes(): readonly TimeDifference[] {
    // Only open links may send the time, because a link's own hello must be its first message.
    const open = new Set(this.details.filter(({ state }) => state === 'open').map(({ name }) => name));
    return this.#clocks.compare([...this.#connections].filter(([name]) => open.has(name)));
  }

  /** The virtual host that the link serves here. */
  hostOf(link: string): string {
    return this.#settings.get(link)?.localHost ?? this.#incomingNames.hostOf(link) ?? defaultHost;
  }

  /** The topic messages that are kept for each broker that is unreachable, or has returned without its data. */
  get awayBacklogs(): readonly RemoteBacklog[] {
    return this.#links?.awayBacklogs ?? [];
  }

  /** The brokers that have lately started without their data, so that their durable subscriptions have ended. */
  get endedSubscriptions(): readonly EndedSubscriptions[] {
    return this.#links?.endedSubscriptions ?? [];
  }

  /** The full queues that have lately missed topic messages from links. */
  get overflows(): readonly LinkOverflow[] {
    return this.#links?.overflows ?? [];
  }

  /** The links between other brokers, by the link of this broker that leads towards them. */
  get furtherLinks(): ReadonlyMap<string, readonly FurtherLink[]> {
    return this.#links?.furtherLinks ?? new Map();
  }

  /**
   * Gives a broker that has returned without its data the kept messages of the topics that it wants durably now.
   * Returns the number of these topics and patterns.
   */
  handOverBacklog(broker: string, host: string): number {
    this.#ports.wake();
    return this.#links?.handOverBacklog(broker, host) ?? 0;
  }

  /** Deletes the topic messages that are kept for the broker, and ends its demand. False: try again later. */
  discardBacklog(broker: string, host: string): boolean {
    const done = this.#links?.discardBacklog(broker, host) ?? false;
    this.#ports.wake();
    return done;
  }

  /** Deletes the topic messages that are too large for the broker, and returns their number; null: try again later. */
  discardOversized(broker: string, host: string): number | null {
    this.#ports.wake();
    return this.#links?.discardOversized(broker, host) ?? null;
  }

  /** Ends other brokers' durable demand for the topics of a virtual host that has no links any more. */
  discardHost(host: string): void {
    this.#links?.discardHost(host);
    this.#ports.wake();
  }

  /** The id that the other broker has given to the message with that number; null: it can't tell now. */
  locate(link: string, series: SeriesId, number: number): Promise<number | null> {
    return this.#locator.locate(link, series, number);
  }

  settingsOf(name: string): LinkSettings | undefined {
    return this.#settings.get(name);
  }

  /** The links whose connections `reload` would end. */
  endedBy(settings: readonly LinkSettings[]): ReturnType<typeof describeEndedLinks> {
    return describeEndedLinks(compareLinks(this.#settings, settings), this.details);
  }

  /** The links to which `reload` would give other filters. */
  filtersChangedBy(settings: readonly LinkSettings[]): readonly FilterChange[] {
    return compareFilters(this.#settings, settings);
  }

  /**
   * Applies new settings: adds new links, restarts changed ones and removes the others. If an option of all links has
   * changed, all restart. Links that are not open yet get the settings when they open.
   */
  reload(settings: readonly LinkSettings[]): void {
    const { removed, renewed, restartsAll } = compareLinks(this.#settings, settings);
    const before = this.#settings;
    this.#settings = byName(settings);
    this.#ports.keeper.setLinks(settings);
    const links = this.#links;
    if (links === null) return this.#ports.wake();
    if (restartsAll) return this.#restart('the configuration has changed');
    for (const name of removed) this.#removeLink(name, links);
    for (const link of renewed) {
      if (before.has(link.name)) this.#removeLink(link.name, links);
      this.#addLink(outgoingLinkOptions(link, this.#ports.bridges), links);
    }
    this.#ports.wake();
  }

  /**
   * Accepts a connection from another broker, direct or relayed by a slave. The connection ends unless this node is the
   * master. `host`: the virtual host that has admitted it; null: the slave names it in the first frame.
   */
  accept(connection: Connection, host: string | null = defaultHost): void {
    const onRelayedHost = host === null ? (named: string) => void (transport.host = named) : undefined;
    // The wrapper confines the connection to one virtual host.
    const transport = new HostTransport(host ?? defaultHost, this.#ports, this.#events, (events) =>
      openLinkConnection(connection, false, this.#ports, events, onRelayedHost),
    );
    this.#unnamed.set(transport, null);
    this.#ports.wake();
  }

  /**
   * Opens the links of this mastership even though none is configured. A broker that has never had a link can then keep
   * messages for other brokers, as soon as `hasLinked` is true.
   */
  open(): void {
    this.#isOpening = true;
    this.#ports.wake();
  }

  /** A master with links has work in each turn of the event loop in which anything has happened. */
  get hasWork(): boolean {
    return this.#isInUse || (this.#ports.isMaster() && (this.#settings.size > 0 || this.#ports.hasLinked()));
  }

  get #isInUse(): boolean {
    return this.#links !== null || this.#isOpening || this.#unnamed.size > 0;
  }

  /**
   * Runs after the broker's own work in a turn. It ends the links on a node that is not the master any more. On the
   * master, it opens them if need be, lets them work, and writes what they have sent.
   */
  flush(): void {
    if (!this.#ports.isMaster()) {
      if (this.#isInUse) this.end('the master has changed');
      return;
    }
    if (this.#links === null && this.hasWork) this.#openLinks();
    if (this.#links === null) return;
    this.followPauses();
    this.#links.processTurn();
    for (const connection of this.#connections.values()) connection.flush();
    this.#logger.logChanges(this.#links);
    this.#turnTimer.schedule(this.#links.nextTurnInMs);
    if (this.#ports.checksInvariants) this.#checkInvariants(this.#links);
    // `isOutdated`: this broker is taking a new *incarnation*, the number by which other brokers notice a loss of data.
    // Each hello has stated the old number, so all links must connect again.
    if (this.#links.isOutdated) this.#restart(faultTexts.outdated);
  }

  /** Closes all connections and ends the links of this mastership. */
  end(reason: string): void {
    this.#turnTimer.cancel();
    this.#reconnectTimer?.cancel();
    for (const connection of [...this.#connections.values(), ...this.#unnamed.keys()]) connection.close(reason);
    for (const name of this.#connections.keys()) this.#locator.handleDisconnect(name);
    this.#connections.clear();
    this.#unnamed.clear();
    this.#incomingOptions.clear();
    this.#attempts.clear();
    this.#links?.close();
    this.#links = null;
    this.#isOpening = false;
    this.#logger.reset();
    this.#ports.keeper.end();
  }

  /** Pauses and resumes the links whose state in the log has changed. Each `flush` does this too. */
  followPauses(): void {
    const before = this.#paused;
    const after = this.#ports.pausedLinks();
    if (before === after) return;
    this.#paused = after;
    for (const name of [...before, ...after]) if (before.has(name) !== after.has(name)) this.#reportPause(name);
  }

  #isPaused(name: string): boolean {
    return this.#ports.pausedLinks().has(name);
  }

  #reportPause(name: string): void {
    this.#reportEvent(name, { type: this.#isPaused(name) ? 'pause' : 'resume' });
  }

  /** Returns the bound messages of a link that is down to their queues. False: nothing has happened. */
  release(name: string): boolean {
    const done = this.#links?.release(name) ?? false;
    if (done) this.#incomingOptions.delete(name);
    if (done) this.#incomingNames.release(name);
    this.#ports.wake();
    return done;
  }

  /** Starts an attempt to connect a configured link. `#links` gets the result as `connected` or `disconnected`. */
  connect(name: string): void {
    const { dial } = this.#ports;
    const link = this.#settings.get(name);
    if (link === undefined) return;
    const attempt = (this.#attempts.get(name) ?? 0) + 1;
    this.#attempts.set(name, attempt);
    const links = this.#links;
    const isCurrent = (): boolean => this.#links === links && this.#attempts.get(name) === attempt;
    dial(link).then(
      (reached) => {
        if (!isCurrent()) return reached.discard();
        const { localHost = defaultHost } = link;
        this.#attach(name, new HostTransport(localHost, this.#ports, this.#events, (events) => reached.open(events)));
      },
      (error: unknown) => {
        const reason = error instanceof Error ? error.message : String(error);
        if (isCurrent()) this.#reportEvent(name, { type: 'disconnected', reason, refused: null });
      },
    );
  }

  /**
   * Sends a message of the link's protocol. Some of these carry a client's message in their field `message`. If a
   * broker has computed that message's expiry from its own clock (`datedExpiryBit`), the remaining lifetime is sent
   * too, because the receiver's clock may differ.
   */
  send(name: string, message: LinkMessage<ForwardedMessage>): void {
    const connection = this.#connections.get(name);
    if (message.type === 'hello') connection?.send(withRestrictions(message, this.#settings.get(name)));
    else if ('message' in message && (message.message.envelope & datedExpiryBit) !== 0)
      connection?.send({ ...message, message: withTimeLeft(message.message, this.#ports.now()) });
    else connection?.send(message);
  }

  countUnsentBytes(name: string): number {
    return this.#connections.get(name)?.unsentBytes ?? 0;
  }

  /** Closes the link's connection, and makes a running attempt to connect outdated. */
  close(name: string, reason: string): void {
    this.#attempts.set(name, (this.#attempts.get(name) ?? 0) + 1);
    this.#logger.scheduleCheck();
    this.#connections.get(name)?.close(reason);
    this.#connections.delete(name);
    this.#locator.handleDisconnect(name);
  }

  #checkInvariants({ details }: BrokerLinks): void {
    // A link is `greeting` from its connection until the other side's hello, and then `open`.
    const connected = details.filter(({ state }) => state === 'greeting' || state === 'open');
    for (const { name } of connected) assert(this.#connections.has(name), 'a connected link has a connection');
    assert(connected.length === this.#connections.size, 'each connection belongs to a connected link');
    for (const hello of this.#unnamed.values()) assert(hello === null, 'no hello waits while the links are open');
  }

  /** Ends all links. The next `flush` opens them again. */
  #restart(reason: string): void {
    this.end(reason);
    this.#turnTimer.schedule(0);
  }

  #openLinks(): void {
    assert(this.#connections.size === 0, 'connections end with their mastership');
    const settings = [...this.#settings.values()];
    this.#links = this.#ports.open(networkOptions(settings), this);
    this.#isOpening = this.#links === null;
    if (this.#links === null) return this.#turnTimer.schedule(openRetryMs);
    this.#ports.keeper.begin();
    this.#reconnectTimer = this.#ports.clock.setTimer(reconnectTimeMs, () => {
      this.#logger.endReconnectTime();
      this.#ports.wake();
    });
    for (const link of settings) this.#addLink(outgoingLinkOptions(link, this.#ports.bridges), this.#links);
    for (const [connection, hello] of [...this.#unnamed])
      if (hello !== null) this.#openIncomingLink(connection, hello, this.#links);
  }

  #addLink(link: BrokerLink, links: BrokerLinks): void {
    links.add({ ...link, announcedRoutesMax: this.#ports.announcedRoutesMax ?? link.announcedRoutesMax });
    if (this.#isPaused(link.name)) links.notify(link.name, { type: 'pause' });
  }

  #removeLink(name: string, links: BrokerLinks): void {
    const reason = 'the link was changed in the configuration or removed from it';
    links.remove(name, reason);
    this.close(name, reason);
  }

  #reportEvent(name: string, input: LinkInput<ForwardedMessage>): void {
    this.#links?.notify(name, input);
    this.#logger.scheduleCheck();
    this.#ports.wake();
  }

  #handleMessage(connection: LinkTransport, message: LinkMessage<ForwardedMessage>): void {
    if (this.#unnamed.has(connection)) return this.#handleFirstMessage(connection, message);
    const name = this.#linkNameOf(connection);
    if (name === undefined) return;
    if (message.type === 'locate' || message.type === 'located') return this.#locator.handleMessage(name, message);
    if (message.type === 'time') return this.#clocks.handleNotice(connection, message);
    if (message.type === 'hello') {
      this.#clocks.handleHello(connection, message);
      this.#locator.handleHello(name);
      this.#logger.scheduleCheck();
    }
    // Reverses `send`: the remaining lifetime of a client's message becomes an expiry by this broker's clock.
    const isDated = 'message' in message && (message.message.envelope & datedExpiryBit) !== 0;
    const local = isDated ? { ...message, message: withLocalExpiry(message.message, this.#ports.now()) } : message;
    this.#links?.notify(name, { type: 'received', message: local });
    this.#ports.wake();
  }

  /** Handles the first message of an incoming connection, which names the link. */
  #handleFirstMessage(connection: LinkTransport, message: LinkMessage<ForwardedMessage>): void {
    if (message.type !== 'hello') {
      this.#unnamed.delete(connection);
      return connection.close('the first message of a link must be a hello');
    }
    if (message.broker === this.#ports.broker) {
      this.#unnamed.delete(connection);
      // The other broker has this broker's id. It notices that from the hello in reply, and then retries only at the
      // longest interval.
      connection.send({ ...message, sends: message.takes, takes: message.sends });
      return connection.close(faultTexts['same-id']);
    }
    this.#unnamed.set(connection, message);
    if (this.#links === null) this.#ports.wake();
    else this.#openIncomingLink(connection, message, this.#links);
  }

  /** Gives the connection to the link that its hello names. It replaces an earlier connection of that link. */
  #openIncomingLink(connection: LinkTransport, hello: LinkHello, links: BrokerLinks): void {
    this.#unnamed.delete(connection);
    const host = hostOfConnection(connection);
    const claim = this.#incomingNames.claim(hello, host);
    if ('refusal' in claim) return connection.close(claim.refusal);
    const { name } = claim;
    const { sends, takes, filter, bytesPerSecondMax, messageBytesMax } = hello;
    const options = JSON.stringify([sends, takes, filter, bytesPerSecondMax, messageBytesMax, host]);
    const previous = this.#connections.get(name);
    if (previous !== undefined) {
      this.#connections.delete(name);
      links.notify(name, { type: 'disconnected', reason: 'replaced by a new connection', refused: null });
      previous.close('replaced by a new connection');
    }
    if (this.#incomingOptions.get(name) !== options) {
      this.#addLink(incomingLinkOptions(name, hello, host), links);
      this.#incomingOptions.set(name, options);
    }
    this.#attach(name, connection);
    this.#clocks.handleHello(connection, hello);
    this.#locator.handleHello(name);
    this.#reportEvent(name, { type: 'received', message: hello });
  }

  #handleLost(connection: LinkTransport, reason: string, refused: number | null): void {
    if (this.#unnamed.delete(connection)) return;
    const name = this.#linkNameOf(connection);
    if (name === undefined) return;
    this.#connections.delete(name);
    this.#locator.handleDisconnect(name);
    this.#reportEvent(name, { type: 'disconnected', reason, refused });
  }

  #attach(name: string, connection: LinkTransport): void {
    this.#connections.set(name, connection);
    this.#linkNames.set(connection, name);
    this.#reportEvent(name, { type: 'connected' });
  }

  /** undefined: a newer connection of the link has replaced this one. */
  #linkNameOf(connection: LinkTransport): string | undefined {
    const name = this.#linkNames.get(connection);
    return name !== undefined && this.#connections.get(name) === connection ? name : undefined;
  }
}

function hostOfConnection(connection: LinkTransport): string {
  return connection instanceof HostTransport ? connection.host : defaultHost;
}

function byName(settings: readonly LinkSettings[]): ReadonlyMap<string, LinkSettings> {
  return new Map(settings.map((link) => [link.name, link]));
}
