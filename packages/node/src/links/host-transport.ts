import { seriesInHost, seriesWithoutHost, splitComposite } from '@lockstep/core';
import type { ForwardedMessage } from '@lockstep/core';
import { isPresence, presenceDestination, presenceIn } from '@lockstep/federation';
import type { DemandRoute, LinkMessage } from '@lockstep/federation';
import { defaultHost, hostOf, inHost, plainName } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { LinkTransport, LinkTransportEvents } from './link-transport.ts';

type Message = LinkMessage<ForwardedMessage>;
type Rename = (name: string) => string;

export const otherHost =
  'messages of another virtual host wait for this link: restore its host, or return them with `lockstep links release`';
const missingPrefix = 'the destination of a message has no prefix such as /queue/: check the broker that has sent it';
const foreignName = 'the link was about to announce a destination of another virtual host: report this as a bug';

export interface HostTransportPorts {
  readonly clock: Clock;
}

/**
 * Confines a link's connection to the link's *virtual host*, a separate set of destinations within a broker. Inside
 * this broker, a name has the *mark* of its host, such as the `@shop` in /queue@shop/jobs. Names of the default host
 * have none. `inHost` adds the mark, `plainName` removes it, and `hostOf` reads it.
 *
 * Names on the wire have no mark. This class adds the mark to each name that arrives, and removes it from each name
 * that leaves. The other broker can therefore reach no other host, and need not know of hosts. For example, on a link
 * of the host `shop`, /queue/jobs arrives as /queue@shop/jobs, and leaves as /queue/jobs again.
 *
 * The id of the other broker's *series*, the numbering of its messages, gets the host too, because senders in two hosts
 * may state the same id.
 *
 * Invariant: no name of another host passes in either direction. Such a name ends the connection.
 */
export class HostTransport implements LinkTransport {
  /**
   * The link's virtual host. If another node relays the connection to this one, the owner sets it before the first
   * message.
   */
  host: string;
  readonly #ports: HostTransportPorts;
  readonly #events: LinkTransportEvents;
  readonly #inner: LinkTransport;
  /** The inner connection is closed or lost. */
  #isClosed = false;
  /** A wrong name was found. Nothing passes any more, and the connection ends in the next turn. */
  #isBroken = false;

  /** `open` opens the connection that this one wraps. */
  constructor(
    host: string,
    ports: HostTransportPorts,
    events: LinkTransportEvents,
    open: (events: LinkTransportEvents) => LinkTransport,
  ) {
    this.host = host;
    this.#ports = ports;
    this.#events = events;
    this.#inner = open({
      message: (_source, message) => this.#receive(renameAll(message, this.#toCanonical)),
      lost: (_source, reason, refused) => {
        this.#isClosed = true;
        events.lost(this, reason, refused);
      },
    });
  }

  /**
   * Adds the mark of the host. A *presence*, the announcement that a broker can be reached, uses a reserved name in
   * place of a destination. Each host has its own such name.
   */
  readonly #toCanonical: Rename = (name) => (isPresence(name) ? presenceIn(this.host) : inHost(this.host, name));

  /**
   * Removes the mark of the host. A name of another host would then look like a name of this host, so such a name ends
   * the link's connection.
   */
  readonly #toPlain: Rename = (name) => {
    if (hostOf(name) !== this.host) this.#break(foreignName);
    return isPresence(name) ? presenceDestination : plainName(name);
  };

  /**
   * Sends nothing if the message has a name of another host. `#toPlain` can set `#isBroken` during the renaming, which
   * is why that is checked twice.
   */
  send(message: Message): void {
    if (this.#isBroken) return;
    // Only `handOver` and `pass` carry a client's message.
    if (!('message' in message)) {
      const plain = renameAll(withStatedSeries(message), this.#toPlain);
      return this.#isBroken ? undefined : this.#inner.send(plain);
    }
    // The link's filter keeps other hosts out. But the link may have numbered this message before the configuration
    // gave the link another host.
    if (hostOf(message.message.destination) !== this.host) return this.#break(otherHost);
    this.#inner.send(this.host === defaultHost ? message : renameAll(message, plainName));
  }

  get unsentBytes(): number {
    return this.#inner.unsentBytes ?? 0;
  }

  flush(): void {
    this.#inner.flush();
  }

  close(reason: string): void {
    if (!this.#isClosed) this.#inner.close(reason);
    this.#isClosed = true;
  }

  #receive(message: Message): void {
    // A name without a prefix such as /queue/ can't have the mark of a host, and would belong to the default host. A
    // destination can be a list of names, so each is checked.
    const names = 'message' in message && this.host !== defaultHost ? splitComposite(message.message.destination) : [];
    if (names.some((name) => hostOf(name) !== this.host)) this.#break(missingPrefix);
    if (!this.#isBroken) this.#events.message(this, withHostedSeries(message, this.host));
  }

  /**
   * Stops all messages at once, and reports the loss in the next turn of the event loop, so that the link does not get
   * an event within its own `send`.
   */
  #break(reason: string): void {
    this.#isBroken = true;
    this.#ports.clock.atNextTurn(() => {
      if (this.#isClosed) return;
      this.close(reason);
      this.#events.lost(this, reason, null);
    });
  }
}

/**
 * Adds the host to a series in which the other broker sends. The replies `ended` and `located` stay as they are,
 * because they name a series of this broker.
 */
function withHostedSeries(message: Message, host: string): Message {
  if (!('series' in message) || message.type === 'ended' || message.type === 'located') return message;
  const series = seriesInHost(message.series, host);
  return series === message.series ? message : { ...message, series };
}

/**
 * Removes the host from the series in a reply (`progress`, `ended` or `located`), so that the other broker gets its
 * series as it has stated it. This reverses `withHostedSeries`.
 */
function withStatedSeries(message: Message): Message {
  if (message.type === 'located') return { ...message, series: seriesWithoutHost(message.series) };
  if (!('progress' in message)) return message;
  const progress = { ...message.progress, id: seriesWithoutHost(message.progress.id) };
  return 'series' in message
    ? { ...message, progress, series: seriesWithoutHost(message.series) }
    : { ...message, progress };
}

/**
 * Renames all destinations in the message. Some of the fields with names are easy to miss:
 *
 * - `formerClaims`: the queues of exclusive consumers.
 * - `creditKey`: the queue or pattern for which the receiver allows a number of messages.
 * - `shared`: the topics that a refusal holds up.
 *
 * The switch has no default case, so that a new kind of message does not compile until it is listed here.
 */
function renameAll(message: Message, rename: Rename): Message {
  switch (message.type) {
    case 'hello': {
      const { formerClaims } = message;
      if (formerClaims === undefined) return message;
      const queues = formerClaims.queues.map(([queue, claim]) => [rename(queue), claim] as const);
      return { ...message, formerClaims: { ...formerClaims, queues } };
    }
    case 'demand': {
      const brokers = message.announcement.brokers.map(({ broker, set, unset }) => ({
        broker,
        set: set.map((route) => renameRoute(route, rename)),
        unset: unset.map(rename),
      }));
      return { ...message, announcement: { ...message.announcement, brokers } };
    }
    case 'grant':
      return { ...message, limits: message.limits.map(([creditKey, limit]) => [rename(creditKey), limit] as const) };
    case 'closeCredit':
      return { ...message, creditKeys: message.creditKeys.map(rename) };
    case 'handOver':
    case 'pass': {
      const creditKey = message.creditKey && rename(message.creditKey);
      const carried = renameCarried(message.message, rename);
      const isSame = creditKey === message.creditKey && carried === message.message;
      return isSame ? message : { ...message, creditKey, message: carried };
    }
    case 'taken': {
      const shared = message.shared?.map(({ topics, numbers }) => ({ topics: topics.map(rename), numbers }));
      return shared === undefined ? message : { ...message, shared };
    }
    case 'gap':
      return { ...message, topics: message.topics.map(rename) };
    case 'begin':
    case 'progress':
    case 'end':
    case 'ended':
    case 'locate':
    case 'located':
    case 'time':
      return message;
  }
}

/** A *route* is a broker's demand (`want`) for a destination. `except` has the queues that a pattern leaves out. */
function renameRoute(route: DemandRoute, rename: Rename): DemandRoute {
  const { destination, want } = route;
  const renamed = want?.except === undefined ? want : { ...want, except: want.except.map(rename) };
  return { ...route, destination: rename(destination), want: renamed };
}

/**
 * Renames a client's message. Only a dead letter has further names: its original destination, and perhaps its `home`,
 * the queue and topic from which it comes. Any other message is copied only if its destination changes.
 */
function renameCarried(message: ForwardedMessage, rename: Rename): ForwardedMessage {
  const { deadLetter, home } = message;
  const destination = rename(message.destination);
  if (!deadLetter) return destination === message.destination ? message : { ...message, destination };
  return {
    ...message,
    destination,
    deadLetter: { ...deadLetter, originalDestination: rename(deadLetter.originalDestination) },
    ...(home && { home: { ...home, queue: rename(home.queue), topic: home.topic && rename(home.topic) } }),
  };
}
