import { hasWildcard, isComposite } from '@lockstep/core';
import type { ForwardedMessage } from '@lockstep/core';
import { isDeletedTemporaryError, isTemporary } from '@lockstep/kernel';
import type { Clock, LinkedExchange, Random, Timer } from '@lockstep/kernel';
import { toClientError } from '@lockstep/client/connection';
import type { ClientConnection } from '@lockstep/client/connection';
import { encodeUtf8, joinKept, StompError } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { ConnectionAction, ConnectionFault, RemoteEvent, RemoteSubscription } from '../bridge-types.ts';
import { ActiveMqParser } from '../dialects/activemq-parser.ts';
import type { ActiveMqReplies } from '../dialects/activemq-replies.ts';
import type { RabbitQueues } from '../dialects/rabbit-queues.ts';
import { topicOfFetched } from './linked-exchanges.ts';
import type { LinkedExchanges } from './linked-exchanges.ts';
import type { RelayCodec } from './relay-codec.ts';

/** Time for the remote broker to confirm DISCONNECT. It may first write all the messages that it has prefetched. */
const disconnectTimeoutMs = 60_000;
const disconnectReceipt = 'disconnect';
/** Id of an empty transaction, and of its receipt. */
const probeId = 'probe';
/** Priority of the bridge's subscriptions, so that the remote broker's own consumers come first. */
const subscriptionPriority = -5;
/** Names the brokers that have forwarded the message. */
const pathHeader = 'lockstep-path';

/** Marks a message of which ActiveMQ may have left out the body. Headers that begin with `lockstep-` would not cross a link. */
const unknownBodyLine = encodeUtf8('x-lockstep-body:unknown\n');
/** The end of the id of a message that ActiveMQ has got over STOMP, whose session has the number -1. */
const idOfStompSender = /:-1:\d+:\d+$/;

type Action = ConnectionAction<ForwardedMessage>;

export interface RemoteConnectionPorts {
  readonly clock: Clock;
  readonly codec: RelayCodec;
  /** Opens another connection to the same address. Rejects with an error whose message is for operators. */
  readonly dial: (clientId?: string) => Promise<ClientConnection>;
  /**
   * Translates destinations and `reply-to` to RabbitMQ's addresses and back, and learns from its errors which address a
   * queue needs. null: the remote broker is not RabbitMQ.
   */
  readonly rabbit: RabbitQueues | null;
  /** The source of the random `#mark` of each connection; null: the remote broker is not ActiveMQ. */
  readonly marks: Random | null;
  /**
   * The exchanges of a RabbitMQ that stand for topics here. `addressOf` gives the address for sending to a topic, and
   * `find` the exchange for a subscription. Both find nothing for other destinations.
   */
  readonly exchanges: LinkedExchanges;
  /** The destinations that the link's configuration names. */
  readonly listed: readonly string[];
  /** Whether the link's settings admit messages for this queue or topic. */
  readonly admits: (destination: string) => boolean;
  /** Translates temporary destinations; null: the remote broker is not ActiveMQ. */
  readonly replies: ActiveMqReplies | null;
}

/**
 * The headers that name a durable subscription in SUBSCRIBE, and delete it in UNSUBSCRIBE. ActiveMQ also needs the name
 * as the connection's `client-id`. RabbitMQ's queue begins like those that it names itself, to match the same
 * permissions.
 */
export function remoteDurableHeaders(name: string, isRabbit: boolean): readonly [string, string][] {
  if (!isRabbit) return [['activemq.subscriptionName', name]];
  return [
    ['durable', 'true'],
    ['auto-delete', 'false'],
    ['x-queue-name', `stomp-subscription-${name}`],
  ];
}

/**
 * One STOMP connection to another product, such as ActiveMQ or RabbitMQ. The link's `Bridge` decides what happens on
 * it. This class turns the bridge's actions into frames, and the frames that arrive into events.
 *
 * For example, the action `subscribe` becomes a SUBSCRIBE, each MESSAGE becomes the event `message`, and the action
 * `acknowledge` an ACK. Invariant: actions are written in order, even if they come before the connection is open, and
 * no event follows `closed`.
 */
export class RemoteConnection {
  /** The bridge's number for this connection. */
  readonly #id: number;
  readonly #ports: RemoteConnectionPorts;
  readonly #report: (event: RemoteEvent<ForwardedMessage>) => void;
  /**
   * A random suffix of the ids of subscriptions and receipts, by which `ActiveMqParser` recognizes the start of a
   * frame. Empty for other products.
   */
  readonly #mark: string;
  /** Null until the connection is open. */
  #client: ClientConnection | null = null;
  /** Actions that wait until the connection is open, or until the first of them has its reply address. */
  readonly #early: Action[] = [];
  /** The id of the connection's durable subscription; null: it has none. */
  #durable: string | null = null;
  /** The subscriptions that only browse. */
  readonly #browsers = new Set<string>();
  /** A destination keeps its address while the connection lasts. */
  readonly #addresses = new Map<string, string>();
  /** Subscriptions whose SUBSCRIBE has no reply yet. */
  readonly #unconfirmed = new Set<string>();
  /** The subscriptions to exchanges, by their ids. They end with the connection. */
  readonly #exchanges = new Map<string, LinkedExchange>();
  /** Set once DISCONNECT is written. */
  #disconnectTimer: Timer | null = null;
  /** The connection is lost, or `end` was called. Nothing is performed or reported any more. */
  #isOver = false;

  constructor(
    id: number,
    ports: RemoteConnectionPorts,
    report: (event: RemoteEvent<ForwardedMessage>) => void,
    clientId?: string,
  ) {
    this.#id = id;
    this.#ports = ports;
    this.#report = report;
    this.#mark = ports.marks === null ? '' : `.${ports.marks.bytes(12).toBase64({ alphabet: 'base64url' })}`;
    ports.dial(clientId).then(
      (client) => this.#open(client),
      (error: unknown) => this.#lose(error instanceof Error ? error.message : String(error), 'destination'),
    );
  }

  perform(action: Action): void {
    const client = this.#client;
    if (this.#isOver) return;
    if (client === null) return void this.#early.push(action);
    const isFirst = this.#early.length === 0;
    // The addresses of later requests are created meanwhile.
    const isReady = action.type !== 'send' || this.#prepareReplies(action.message, isFirst);
    if (!(isFirst && isReady) && action.type !== 'destroy') return void this.#early.push(action);
    switch (action.type) {
      case 'send':
        this.#send(client, action);
        break;
      case 'begin':
        client.write('BEGIN', [['transaction', action.transaction]]);
        break;
      case 'commit':
        client.write('COMMIT', [
          ['transaction', action.transaction],
          ['receipt', action.transaction],
        ]);
        break;
      case 'subscribe':
        this.#subscribe(client, action.subscription);
        break;
      case 'unsubscribe':
        this.#browsers.delete(action.subscription);
        client.write('UNSUBSCRIBE', [['id', action.subscription + this.#mark]]);
        break;
      case 'acknowledge':
        // STOMP 1.2 identifies the message by `id`, 1.1 by the two other headers.
        client.write('ACK', [
          ['id', action.delivery.ack],
          ['message-id', action.delivery.id],
          ['subscription', action.delivery.subscription + this.#mark],
        ]);
        break;
      case 'read':
        if (action.isReading) client.resume();
        else client.pause();
        break;
      case 'destroy':
        this.#lose('it does not read the connection', 'unknown');
        break;
      // The receipt ends the connection, so a paused connection must be read again.
      case 'close':
        client.resume();
        client.write('DISCONNECT', [['receipt', disconnectReceipt + this.#mark]]);
        this.#disconnectTimer = this.#ports.clock.setTimer(disconnectTimeoutMs, () => this.#lose('closed', 'unknown'));
        break;
    }
  }

  /** Closes the connection after what was written. No event follows. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#disconnectTimer?.cancel();
    if (this.#client !== null) disconnect(this.#client, this.#ports.clock);
  }

  #open(client: ClientConnection): void {
    if (this.#isOver) return client.destroy();
    this.#client = client;
    if (this.#mark !== '') client.replaceParser(new ActiveMqParser(this.#mark, () => this.#probe(client)));
    this.#report({ type: 'opened', session: client.connectedHeader('session') });
    this.#performEarly();
    client.listen({
      frame: (frame) => this.#handleFrame(frame),
      closed: ({ message, cause }) => this.#lose(message, cause instanceof StompError ? 'unreadable' : 'unknown'),
    });
  }

  #performEarly(): void {
    for (const action of this.#early.splice(0)) this.perform(action);
  }

  /** False: the message must wait for its reply address. `continues`: the waiting actions are then performed. */
  #prepareReplies(message: ForwardedMessage, continues: boolean): boolean {
    const { replies } = this.#ports;
    const replyTo = replies && this.#ports.codec.replyToOf(message);
    if (replyTo === null || !isTemporary(replyTo)) return true;
    return replies!.prepare(replyTo, () => (continues ? this.#performEarly() : undefined));
  }

  /** Makes ActiveMQ send a frame, which shows `ActiveMqParser` where the previous one has ended. */
  #probe(client: ClientConnection): void {
    if (this.#isOver || this.#disconnectTimer !== null) return;
    client.write('BEGIN', [['transaction', probeId]]);
    client.write('ABORT', [
      ['transaction', probeId],
      ['receipt', probeId + this.#mark],
    ]);
  }

  /** Returns the header's id without the mark; empty: the header is absent. */
  #idIn(frame: Frame, header: 'subscription' | 'receipt-id'): string {
    return frame.header(header)?.replace(this.#mark, '') ?? '';
  }

  #handleFrame(frame: Frame): void {
    if (this.#isOver) return;
    if (frame.command === 'MESSAGE') return this.#receive(frame);
    const id = this.#idIn(frame, 'receipt-id');
    const isSubscription = this.#unconfirmed.delete(id);
    if (frame.command === 'RECEIPT') {
      if (id === disconnectReceipt) this.#lose('closed', 'unknown');
      else if (id !== probeId) this.#report({ type: 'receipt', connection: this.#id, id });
      return;
    }
    const { rabbit, replies, clock } = this.#ports;
    const reason = toClientError(frame).message;
    // The frame is an error. If it answers a SUBSCRIBE, only that subscription fails.
    if (isSubscription) return this.#report({ type: 'refused', subscription: id, reason });
    // Nobody can ever get this reply, so it counts as sent.
    if (replies !== null && isDeletedTemporaryError(frame.header('message') ?? ''))
      return id === '' ? undefined : this.#report({ type: 'receipt', connection: this.#id, id });
    // RabbitMQ's errors name no receipt, but a durable subscription is alone on its connection.
    if (rabbit !== null && this.#durable !== null && this.#unconfirmed.has(this.#durable))
      this.#report({ type: 'refused', subscription: this.#durable, reason });
    this.#lose(reason, rabbit?.learnFromError(reason, clock.monotonicMs()) ?? 'unknown');
  }

  #receive(frame: Frame): void {
    const { rabbit, replies, listed, clock, admits } = this.#ports;
    const id = frame.header('message-id') ?? '';
    const subscription = this.#idIn(frame, 'subscription');
    if (this.#browsers.has(subscription) && frame.header('browser') === 'end')
      return this.#report({ type: 'browsed', subscription });
    const destination = frame.header('destination') ?? '';
    const exchange = this.#exchanges.get(subscription);
    const localReplyTo = rabbit && ((replyTo: string) => rabbit.localReplyTo(replyTo, listed));
    // A remote sender can fake a dead letter's original destination, so only a single name that the link admits is
    // believed.
    const mayReach = (name: string): boolean => !isComposite(name) && !hasWildcard(name) && admits(name);
    // `path` lists the brokers that the message has passed. `origin` and `to` number a topic's message for its
    // receivers, and the bridge fills them in.
    const message = {
      ...this.#ports.codec.readRelayedMessage(
        frame,
        clock.wallMs(),
        localReplyTo,
        mayReach,
        replies && ((replyTo) => replies.localReplyTo(replyTo)),
      ),
      destination: exchange === undefined ? destination : topicOfFetched(exchange, destination),
      path: frame.header(pathHeader)?.split(',') ?? [],
      origin: '',
      to: [],
    };
    // ActiveMQ gives only a bytes message a `content-length`.
    const lacksBody = replies !== null && frame.body.length === 0 && !frame.hasContentLength;
    const isBodyUnknown = lacksBody && mayBeStructured(frame);
    // The digests tell apart messages to which a JMS property has given the same id. Only ActiveMQ needs them.
    const delivery = {
      subscription,
      ack: frame.header('ack') ?? id,
      id,
      contentDigest: rabbit === null ? `${frame.header('timestamp') ?? ''} ${this.#ports.codec.crc32(frame.body)}` : '',
      digest: replies === null ? '' : this.#ports.codec.fetchedDuplicateKey(frame, message.headerBlock),
      // The remote broker counts this message's deliveries, and may drop it after too many. RabbitMQ's quorum queues
      // set this header.
      isCounted: frame.header('redelivered') === 'true' && Number(frame.header('x-delivery-count')) > 0,
      message: isBodyUnknown ? { ...message, headerBlock: joinKept([message.headerBlock, unknownBodyLine]) } : message,
      bytes: message.headerBlock.length + message.body.length + (isBodyUnknown ? unknownBodyLine.length : 0),
      lacksBody,
      isBodyUnknown,
      isCopy: replies !== null && frame.header('original-destination') !== undefined,
    };
    this.#report({ type: 'message', delivery });
  }

  #send(client: ClientConnection, action: Extract<Action, { type: 'send' }>): void {
    const { message, receipt, transaction } = action;
    const { rabbit, replies, exchanges, clock } = this.#ports;
    const replyTo = replies && this.#ports.codec.replyToOf(message);
    const headers: [string, string][] = [[pathHeader, message.path.join(',')]];
    if (transaction !== null) headers.push(['transaction', transaction]);
    this.#ports.codec.sendRelayedMessage(client, message, {
      destination:
        exchanges.addressOf(message.destination) ??
        replies?.remoteNameOf(message.destination) ??
        this.#addressOf(message.destination),
      receipt,
      // Persistent if this broker has stored the message, unless its sender has asked for no persistence.
      persistent: action.isPersistent && action.message.attributes?.persistence !== 'no',
      headers,
      nowMs: clock.wallMs(),
      rabbitReplyTo: rabbit && ((replyTo) => rabbit.remoteReplyTo(replyTo)),
      replyAddress: replyTo === null ? null : replies!.addressOf(replyTo),
    });
  }

  /**
   * Uses the headers of ActiveMQ and of RabbitMQ; each ignores the other's. `prefetch`: the most unacknowledged
   * messages. `acknowledges` false: the remote broker expects no ACKs.
   */
  #subscribe(
    client: ClientConnection,
    { id, destination, selector, prefetch, acknowledges, converts, durableName, browses }: RemoteSubscription,
  ): void {
    const exchange = this.#ports.exchanges.find(destination);
    if (exchange !== undefined) this.#exchanges.set(id, exchange);
    const headers: [string, string][] = [
      ['id', id + this.#mark],
      ['destination', exchange?.address ?? this.#addressOf(destination)],
      ['ack', acknowledges ? 'client-individual' : 'auto'],
      ['activemq.prefetchSize', String(prefetch)],
      ['prefetch-count', String(prefetch)],
      ['activemq.priority', String(subscriptionPriority)],
      ['x-priority', String(subscriptionPriority)],
    ];
    if (selector !== null) headers.push(['selector', selector]);
    if (converts) headers.push(['transformation', 'jms-json']);
    if (durableName !== undefined) {
      headers.push(...remoteDurableHeaders(durableName, this.#ports.rabbit !== null));
      this.#durable = id;
    }
    if (browses === true) {
      headers.push(['browser', 'true']);
      this.#browsers.add(id);
    }
    // ActiveMQ reports a missing permission only if a receipt is requested. But with a receipt, it starts the
    // deliveries in a second step, which wakes only a queue of exactly that name. A pattern would not wake its queues,
    // so it requests no receipt, unless it is durable: the bridge must learn whether that is allowed.
    if (durableName !== undefined || (!hasWildcard(destination) && browses !== true)) {
      headers.push(['receipt', id + this.#mark]);
      this.#unconfirmed.add(id);
    }
    client.write('SUBSCRIBE', headers);
  }

  #addressOf(destination: string): string {
    const { rabbit, clock } = this.#ports;
    if (rabbit === null) return destination;
    const address = this.#addresses.get(destination) ?? rabbit.addressOf(destination, clock.monotonicMs());
    this.#addresses.set(destination, address);
    return address;
  }

  /**
   * Ends the connection at once, and reports `closed`, also after a requested close. `fault` tells the bridge the
   * cause: `address` if the destination needs another address, `destination` if no message is to blame, `unreadable` if
   * a frame could not be parsed, or else `unknown`.
   */
  #lose(reason: string, fault: ConnectionFault): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#disconnectTimer?.cancel();
    this.#client?.destroy();
    this.#report({ type: 'closed', connection: this.#id, reason, fault });
  }
}

/**
 * Whether a MESSAGE without a body may stand for a map, an object or a stream. ActiveMQ writes the same frame for these
 * as for a JMS message that has no body. A STOMP sender can make them only with a `transformation`.
 */
function mayBeStructured(frame: Frame): boolean {
  const isTransformed = /^jms-(?:map|object)-/.test(frame.header('transformation') ?? '');
  return isTransformed || !idOfStompSender.test(frame.header('message-id') ?? '');
}

/** Time after which a connection is closed even if the remote broker has not closed it. */
const closeTimeoutMs = 5000;

/** Ends a connection whose frames are of no more interest. */
export function disconnect(client: ClientConnection, clock: Clock): void {
  const timer = clock.setTimer(closeTimeoutMs, () => client.destroy());
  client.listen({ frame() {}, closed: () => timer.cancel() });
  client.resume();
  client.write('DISCONNECT', []);
  client.end();
}
