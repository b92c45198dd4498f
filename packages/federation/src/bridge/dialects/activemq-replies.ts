import type { ForwardedMessage } from '@lockstep/core';
import {
  bareName,
  destinationName,
  escapeNamePart,
  homeBrokerOf,
  isTemporary,
  isTemporaryTopic,
  plainName,
  temporaryName,
  unescapeNamePart,
} from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';

import type { ConnectionAction, RemoteDelivery, RemoteEvent } from '../bridge-types.ts';
import { isLockstepTemporary } from './send-message.ts';

type Event = RemoteEvent<ForwardedMessage>;

/** A STOMP connection to the ActiveMQ. */
interface Connection {
  perform(action: ConnectionAction<ForwardedMessage>): void;
  end(): void;
}

/**
 * An *address* is a temporary destination that the link creates at ActiveMQ to receive replies. STOMP can delete one
 * only by ending its connection. So the addresses are spread over several connections, and the oldest connection ends
 * when all are full.
 */
const addressesPerConnection = 500;
const connectionsMax = 10;
/** After a failure, requests go without a reply address for this long. */
const pauseMs = 5000;
/** The most unacknowledged replies of one address. */
const prefetch = 100;
/**
 * The name of a temporary destination here ends with a session's id and then the id of its *home broker*, to which
 * replies are routed. This text imitates the end of a session's id, so that `homeBrokerOf` finds the id that follows.
 */
const sessionEnd = '-0000000000000000-0.';
/** A connection's number is for the bridge, which does not know the connections here. So all have the same one. */
const unnumbered = 0;
/** One temporary destination of ActiveMQ, and not a list, a pattern, or a name with options. */
const activeMqName = /^ID:[^,*>?\s\p{Cc}]+$/u;

export interface ActiveMqRepliesPorts {
  /** The id of the link's *bridge*, which represents the ActiveMQ as a broker in the network. */
  readonly peer: string;
  readonly clock: Clock;
  /** Whether the link brings messages here. If not, it creates no addresses. */
  readonly receives: boolean;
  /** Whether ActiveMQ can send map and object messages as JSON. */
  readonly converts: boolean;
  readonly connect: (report: (event: Event) => void) => Connection;
  /** Gets the events `reply` and `noReplyAddress`. */
  readonly report: (event: Event) => void;
}

/** A connection, and the temporary destinations that it owns. */
interface Owner {
  readonly connection: Connection;
  /** The connection's id at ActiveMQ; empty until it is open. */
  session: string;
  /** By `Address.local`. */
  readonly addresses: Map<string, Address>;
}

interface Address {
  readonly owner: Owner;
  /** The requester's temporary destination, to which the replies go on. */
  readonly local: string;
  /** ActiveMQ numbers a connection's temporary destinations from 1. */
  readonly number: number;
  /** The callbacks of `prepare` that wait for ActiveMQ to create the address; null: the wait is over. */
  waiting: (() => void)[] | null;
}

/**
 * Lets replies to temporary destinations cross a link to an ActiveMQ. A responder sees nothing but `reply-to`, so each
 * temporary destination needs a name at the other broker.
 *
 * - The requester is at ActiveMQ: `localReplyTo` makes a temporary name here that contains ActiveMQ's name, with the
 *   bridge as its home broker. Replies are routed to the bridge by that name alone, so any later master can route them.
 * - The requester is on this side: the link creates an address at ActiveMQ, and passes on the messages that arrive in
 *   it. Addresses end when the link goes down.
 *
 * For example, a request has `reply-to:/remote-temp-queue/1.a`. `prepare` subscribes to a new temporary queue at
 * ActiveMQ, which creates it. After the receipt, the request goes with that queue as its `reply-to` (`addressOf`). A
 * message in that queue is reported as a `reply` for /remote-temp-queue/1.a.
 *
 * Invariant: if `prepare` returns false, its `onReady` is called once the address exists or has failed, unless the link
 * ends before.
 */
export class ActiveMqReplies {
  readonly #ports: ActiveMqRepliesPorts;
  /** The oldest first. New addresses go to the last one. */
  #owners: Owner[] = [];
  readonly #bySubscription = new Map<string, Address>();
  /** No address is created until then: see `pauseMs`. */
  #pausedUntilMs = 0;
  #subscriptionCount = 0;

  constructor(ports: ActiveMqRepliesPorts) {
    this.#ports = ports;
  }

  /** ActiveMQ's `reply-to` as a destination of this broker. */
  localReplyTo(replyTo: string): string {
    if (!isTemporary(replyTo) || !activeMqName.test(bareName(replyTo))) return replyTo;
    // The result's bare name is `1.` followed by this text.
    const suffix = `${escapeNamePart(bareName(replyTo))}${sessionEnd}${this.#ports.peer}`;
    return temporaryName(isTemporaryTopic(replyTo) ? 'topic' : 'queue', 1, suffix);
  }

  /** Reverses `localReplyTo`; null: the destination's home is not this link's bridge. */
  remoteNameOf(destination: string): string | null {
    if (homeBrokerOf(destination) !== this.#ports.peer) return null;
    const escaped = bareName(destination).slice('1.'.length, -(sessionEnd + this.#ports.peer).length);
    const name = unescapeNamePart(escaped);
    // A client can make up a destination with an invalid name. Its messages go to a name that does not exist, so they
    // are dropped like those for any requester that has gone.
    return remoteName(destination, activeMqName.test(name) ? name : 'ID:nobody:0');
  }

  /**
   * Whether a request with this `reply-to` can be sent now. If not, its address is being created, and `onReady` follows
   * when that has succeeded or failed. The request must wait, because a JMS client refuses to reply to a destination
   * that does not exist yet.
   */
  prepare(replyTo: string, onReady: () => void): boolean {
    const { peer, receives } = this.#ports;
    const needsAddress = isLockstepTemporary(replyTo) || hasHomeOtherThan(peer, replyTo);
    if (!needsAddress || !receives) return true;
    const known = this.#find(replyTo);
    // During the pause after a failure, the request goes without an address.
    if (known === undefined && this.#ports.clock.monotonicMs() < this.#pausedUntilMs) return true;
    const { waiting } = known ?? this.#create(replyTo);
    waiting?.push(onReady);
    return waiting === null;
  }

  /** The `reply-to` that ActiveMQ gets in place of a temporary destination; null: there is none. */
  addressOf(replyTo: string): string | null {
    const address = this.#find(replyTo);
    const exists = address !== undefined && address.waiting === null;
    if (!exists) return this.remoteNameOf(replyTo);
    return remoteName(replyTo, `${address.owner.session}:${address.number}`);
  }

  /** Acknowledges a reply, unless its connection has ended. */
  acknowledge(delivery: RemoteDelivery<ForwardedMessage>): void {
    const owner = this.#bySubscription.get(delivery.subscription)?.owner;
    owner?.connection.perform({ type: 'acknowledge', connection: unnumbered, delivery });
  }

  /** The link is down. ActiveMQ deletes the addresses with their connections. */
  end(): void {
    for (const { connection } of this.#owners) connection.end();
  }

  /**
   * Finds the address for a destination, but only in the newer half of the connections. An older connection may end
   * before the reply arrives, so the destination then gets a new address.
   */
  #find(replyTo: string): Address | undefined {
    if (!isTemporary(replyTo)) return undefined;
    const recent = this.#owners.slice(-connectionsMax / 2);
    return recent.find(({ addresses }) => addresses.has(replyTo))?.addresses.get(replyTo);
  }

  /** A SUBSCRIBE to a temporary name makes ActiveMQ create the destination. */
  #create(local: string): Address {
    let owner = this.#owners.at(-1);
    if (owner === undefined || owner.addresses.size >= addressesPerConnection) owner = this.#addOwner();
    const address = { owner, local, number: owner.addresses.size + 1, waiting: [] };
    const id = `reply-${++this.#subscriptionCount}`;
    owner.addresses.set(local, address);
    this.#bySubscription.set(id, address);
    const destination = destinationName(isTemporaryTopic(local) ? 'temp-topic' : 'temp-queue', id);
    const subscription = {
      id,
      destination,
      selector: null,
      prefetch,
      acknowledges: true,
      converts: this.#ports.converts,
    };
    owner.connection.perform({ type: 'subscribe', connection: unnumbered, subscription });
    return address;
  }

  #addOwner(): Owner {
    const owner: Owner = {
      connection: this.#ports.connect((event) => this.#handleEvent(owner, event)),
      session: '',
      addresses: new Map(),
    };
    this.#owners.push(owner);
    if (this.#owners.length > connectionsMax) this.#remove(this.#owners[0]!);
    return owner;
  }

  #handleEvent(owner: Owner, event: Event): void {
    if (event.type === 'opened') owner.session = event.session;
    else if (event.type === 'receipt') stopWaiting(this.#bySubscription.get(event.id));
    else if (event.type === 'message') this.#receive(event.delivery);
    else if (event.type === 'refused' || event.type === 'closed') this.#fail(owner, event.reason);
  }

  #receive(delivery: RemoteDelivery<ForwardedMessage>): void {
    const address = this.#bySubscription.get(delivery.subscription);
    if (address === undefined) return;
    const message = { ...delivery.message, destination: plainName(address.local) };
    this.#ports.report({ type: 'reply', delivery: { ...delivery, message } });
  }

  #fail(owner: Owner, reason: string): void {
    if ([...owner.addresses.values()].some(({ waiting }) => waiting !== null))
      this.#pausedUntilMs = this.#ports.clock.monotonicMs() + pauseMs;
    this.#ports.report({ type: 'noReplyAddress', reason });
    this.#remove(owner);
  }

  #remove(owner: Owner): void {
    owner.connection.end();
    this.#owners = this.#owners.filter((one) => one !== owner);
    for (const [id, address] of this.#bySubscription) if (address.owner === owner) this.#bySubscription.delete(id);
    for (const address of owner.addresses.values()) stopWaiting(address);
  }
}

/** Whether the destination's name has a home broker, and that broker is not `broker`. */
function hasHomeOtherThan(broker: string, destination: string): boolean {
  const home = homeBrokerOf(destination);
  return home !== '' && home !== broker;
}

function stopWaiting(address: Address | undefined): void {
  if (address === undefined) return;
  const { waiting } = address;
  address.waiting = null;
  for (const onReady of waiting ?? []) onReady();
}

/** The STOMP name of ActiveMQ's temporary destination `name`, of the same kind as `local`. */
function remoteName(local: string, name: string): string {
  return destinationName(isTemporaryTopic(local) ? 'remote-temp-topic' : 'remote-temp-queue', name);
}
