import { toClientError } from '@lockstep/client/connection';
import type { ClientConnection } from '@lockstep/client/connection';
import type { ForwardedMessage } from '@lockstep/core';
import { allConsumerAdvisories, WakeTimer } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { LinkMessage } from '../../protocol/messages.ts';
import type { BridgeAction, ConnectionAction, DurableSubscription, RemoteEvent } from '../bridge-types.ts';
import type { Bridge } from '../bridge.ts';
import { ActiveMqReplies } from '../dialects/activemq-replies.ts';
import type { ActiveMqRepliesPorts } from '../dialects/activemq-replies.ts';
import { disconnect, requestReceipt } from './client-frames.ts';
import { RemoteConnection } from './remote-connection.ts';
import type { RemoteConnectionPorts } from './remote-connection.ts';

/** The id of a receipt that is requested right after the subscription to ActiveMQ's reports of its consumers. */
const probe = 'advisories';
/** An ActiveMQ that cannot load XStream closes the connection when it reads that subscription, without an ERROR. */
const missingXStream =
  'at the subscription to its advisories; if this repeats, ActiveMQ probably lacks XStream: add `xstream.jar` and `jettison.jar` to its `lib` directory (Debian: libxstream-java, libjettison-java), and restart it';

export interface BridgeConnectionPorts extends Omit<RemoteConnectionPorts, 'activeMqReplies'> {
  /** For `ActiveMqReplies`, which fetches the replies to requests from an ActiveMQ on connections of its own. */
  readonly replyOptions: Pick<ActiveMqRepliesPorts, 'peer' | 'receives' | 'converts'>;
  /**
   * Asks the replicated log to record durable subscriptions to exactly these topics. `setRecorded` brings the result.
   */
  readonly keepTopics: (topics: readonly string[]) => void;
}

/** The reports to the link. They have the form of those from a connection to a Lockstep broker. */
export interface BridgeEvents {
  message(from: BridgeConnection, message: LinkMessage<ForwardedMessage>): void;
  /**
   * The link is down. This is the last call, and is not made after `close`. A connection to a Lockstep broker can name
   * in `refused` the message that has ended it. Here it is always null, because no message can end the link.
   */
  lost(from: BridgeConnection, reason: string, refused: null): void;
}

/**
 * The connections of a link to a broker that speaks only STOMP. A `Bridge` translates between the link's protocol and
 * plain STOMP, and does no I/O. This class gives it the link's messages and the connections' events, and performs the
 * actions that it returns.
 *
 * For example, the link sends a message, and the bridge asks for a SEND on its connection 3, which is opened for it.
 * The RECEIPT comes back as an event, and the bridge returns a confirmation for the link.
 *
 * Invariant: the link is up as long as its first connection is. That connection carries only *advisories*, ActiveMQ's
 * reports of its consumers, so no message or destination can end it.
 *
 * The *link* is the part of this broker that decides what the other broker gets. It calls `send`, `flush` and `close`.
 */
export class BridgeConnection {
  /** The connection with which the link came up. It has already logged in. */
  readonly #first: ClientConnection;
  /** The connections for messages, by the number that the bridge has given them. */
  readonly #others = new Map<number, RemoteConnection>();
  readonly #bridge: Bridge<ForwardedMessage>;
  readonly #ports: RemoteConnectionPorts & Pick<BridgeConnectionPorts, 'keepTopics'>;
  readonly #events: BridgeEvents;
  /** Causes `#flushBridge` when the bridge has work that no event triggers, such as the end of a pause. */
  readonly #timer: WakeTimer;
  /** Messages for the link. `#flushBridge` delivers them, so that the link is not called within its own calls. */
  readonly #messagesForLink: LinkMessage<ForwardedMessage>[] = [];
  /** The subscription to the advisories is sent, and no frame has come since. */
  #isProbing = false;
  /** `#flushBridge` is scheduled for the end of this turn of the event loop. */
  #isFlushScheduled = false;
  /** The link is closed or lost. The bridge gets no further call, and the link no further message. */
  #isOver = false;

  constructor(
    first: ClientConnection,
    bridge: Bridge<ForwardedMessage>,
    ports: BridgeConnectionPorts,
    events: BridgeEvents,
  ) {
    this.#first = first;
    this.#bridge = bridge;
    const activeMqReplies = new ActiveMqReplies({
      ...ports.replyOptions,
      clock: ports.clock,
      // The bridge does not know these connections, so they need no number.
      connect: (report) => new RemoteConnection(0, this.#ports, report),
      report: (event) => this.#handleEvent(event),
    });
    this.#ports = { ...ports, activeMqReplies };
    this.#events = events;
    this.#timer = new WakeTimer(ports.clock, () => this.#scheduleFlush());
    first.listen({
      frame: (frame) => this.#handleFrame(frame),
      closed: ({ message }) => this.#lose(this.#isProbing ? `${message} ${missingXStream}` : message),
    });
  }

  /** null: the link is down. */
  get bridge(): Bridge<ForwardedMessage> | null {
    return this.#isOver ? null : this.#bridge;
  }

  send(message: LinkMessage<ForwardedMessage>): void {
    if (this.#isOver) return;
    const actions: BridgeAction<ForwardedMessage>[] = [];
    this.#bridge.handleLinkMessage(message, this.#ports.clock.monotonicMs(), actions);
    this.#perform(actions);
    this.#scheduleFlush();
  }

  /** Tells the bridge the link's durable subscriptions, after the log has changed them. */
  setRecorded(subscriptions: readonly DurableSubscription[]): void {
    this.#handleEvent({ type: 'recorded', subscriptions });
  }

  /** Does nothing, because `send` has already scheduled `#flushBridge`. */
  flush(): void {}

  close(): void {
    if (this.#isOver) return;
    this.#end(true);
    disconnect(this.#first, this.#ports.clock);
  }

  #scheduleFlush(): void {
    if (this.#isFlushScheduled || this.#isOver) return;
    this.#isFlushScheduled = true;
    this.#ports.clock.atTurnEnd(() => this.#flushBridge());
  }

  /**
   * Lets the bridge do its due work, and then gives the link its messages. The link may send or close while it handles
   * one. Its `send` schedules another `#flushBridge`.
   */
  #flushBridge(): void {
    this.#isFlushScheduled = false;
    if (this.#isOver) return;
    const nowMs = this.#ports.clock.monotonicMs();
    const actions: BridgeAction<ForwardedMessage>[] = [];
    this.#bridge.flush(nowMs, actions);
    this.#perform(actions);
    this.#timer.schedule(this.#bridge.nextMs(nowMs) - nowMs);
    for (const message of this.#messagesForLink.splice(0)) if (!this.#isOver) this.#events.message(this, message);
  }

  /** Handles a frame of the first connection. Anything but an advisory or the receipt of `probe` ends the link. */
  #handleFrame(frame: Frame): void {
    this.#isProbing = false;
    if (frame.command === 'RECEIPT' && frame.header('receipt-id') === probe) return;
    if (frame.command === 'ERROR') this.#lose(`the remote broker says: ${toClientError(frame).message}`);
    else if (frame.command !== 'MESSAGE') this.#lose(toClientError(frame).message);
    else this.#handleEvent({ type: 'advisory', topic: frame.header('destination') ?? '', body: frame.body });
  }

  #handleEvent(event: RemoteEvent<ForwardedMessage>): void {
    if (this.#isOver) return;
    if (event.type === 'closed') this.#others.delete(event.connection);
    const actions: BridgeAction<ForwardedMessage>[] = [];
    this.#bridge.handleRemoteEvent(event, this.#ports.clock.monotonicMs(), actions);
    this.#perform(actions);
    this.#scheduleFlush();
  }

  #perform(actions: readonly BridgeAction<ForwardedMessage>[]): void {
    for (const action of actions) {
      if (action.type === 'toLink') this.#messagesForLink.push(action.message);
      else if (action.type === 'subscribeToAdvisories') this.#subscribeToAdvisories();
      else if (action.type === 'keepTopics') this.#ports.keepTopics(action.topics);
      else if (action.type === 'acknowledgeReply') this.#ports.activeMqReplies.acknowledge(action.delivery);
      else this.#connectionFor(action)?.perform(action);
    }
  }

  /** Opens the connection at its first action. undefined: the connection is closed already. */
  #connectionFor(action: ConnectionAction<ForwardedMessage>): RemoteConnection | undefined {
    const id = action.connection;
    const known = this.#others.get(id);
    // Only these actions can be the first of a connection.
    if (known !== undefined || !['send', 'begin', 'subscribe'].includes(action.type)) return known;
    const clientId = action.type === 'subscribe' ? action.subscription.durableName : undefined;
    const opened = new RemoteConnection(id, this.#ports, (event) => this.#handleEvent(event), clientId);
    this.#others.set(id, opened);
    return opened;
  }

  #subscribeToAdvisories(): void {
    this.#first.write('SUBSCRIBE', [
      ['id', 'advisories'],
      ['destination', allConsumerAdvisories],
      ['ack', 'auto'],
      // Makes ActiveMQ write the advisories as JSON, for which it needs the library XStream.
      ['transformation', 'jms-advisory-json'],
    ]);
    // A receipt shows that ActiveMQ has accepted the subscription. It is requested separately, because ActiveMQ does
    // not start the deliveries of a pattern properly if the SUBSCRIBE itself requests one.
    requestReceipt(this.#first, probe, probe);
    this.#isProbing = true;
  }

  #lose(reason: string): void {
    if (this.#isOver) return;
    this.#end(false);
    this.#first.destroy();
    this.#events.lost(this, reason, null);
  }

  /** `isRequested`: this broker has closed the link, and has not lost it. */
  #end(isRequested: boolean): void {
    this.#isOver = true;
    this.#timer.cancel();
    this.#bridge.end(isRequested, this.#ports.clock.monotonicMs());
    for (const connection of this.#others.values()) connection.end();
    this.#ports.activeMqReplies.end();
  }
}
