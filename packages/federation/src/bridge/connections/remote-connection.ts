import { toClientError } from '@lockstep/client/connection';
import type { ClientConnection, HeaderList } from '@lockstep/client/connection';
import { hasWildcard } from '@lockstep/core';
import type { ForwardedMessage } from '@lockstep/core';
import type { LinkedExchange, Timer } from '@lockstep/kernel';
import { StompError } from '@lockstep/stomp-server/codec';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { ConnectionAction, ConnectionFault, RemoteEvent, RemoteSubscription } from '../bridge-types.ts';
import type { Dialect, Translator, TranslatorPorts } from '../dialects/dialect.ts';
import { disconnect, requestReceipt } from './client-frames.ts';
import { topicOfFetched } from './linked-exchanges.ts';
import type { LinkedExchanges } from './linked-exchanges.ts';

/** Time for the remote broker to confirm DISCONNECT. It may first write all the messages that it has prefetched. */
const disconnectTimeoutMs = 60_000;
const disconnectReceipt = 'disconnect';
/** The id of the empty transaction that `#probe` writes, and of its receipt. */
const probeId = 'probe';
/** Priority of the bridge's subscriptions, so that the remote broker's own consumers come first. */
const subscriptionPriority = -5;
/** Names the brokers that have forwarded the message. */
const pathHeader = 'lockstep-path';

type Action = ConnectionAction<ForwardedMessage>;

export interface RemoteConnectionPorts extends TranslatorPorts {
  readonly dialect: Dialect;
  /** Opens another connection to the same address. Rejects with an error whose message is for operators. */
  readonly dial: (clientId?: string) => Promise<ClientConnection>;
  /** The remote exchanges that the link's configuration maps to topics here. Their addresses need no translation. */
  readonly exchanges: LinkedExchanges;
}

/**
 * One STOMP connection to another product, such as ActiveMQ or RabbitMQ. The link's `Bridge` decides what happens on
 * it. This class turns the bridge's actions into frames, and the frames that arrive into events. It leaves the
 * product's addresses, message headers and errors to the `Translator` of its dialect.
 *
 * For example, the action `subscribe` becomes a SUBSCRIBE, each MESSAGE becomes the event `message`, and the action
 * `acknowledge` an ACK.
 *
 * Invariants: actions are written in order, even if they must wait, and no event follows `closed`. Only `destroy`
 * overtakes the waiting actions of an open connection.
 */
export class RemoteConnection {
  /** The bridge's number for this connection. */
  readonly #id: number;
  readonly #ports: RemoteConnectionPorts;
  readonly #report: (event: RemoteEvent<ForwardedMessage>) => void;
  readonly #translator: Translator;
  /**
   * Appended to the ids of subscriptions and receipts on the wire. At an ActiveMQ it is random, so that the parser can
   * tell the broker's own frames from text in a body. The bridge's ids lack it.
   */
  readonly #idSuffix: string;
  /** Null until the connection is open. */
  #client: ClientConnection | null = null;
  /** Actions that wait until the connection is open, or behind a SEND for which the translator is not ready. */
  readonly #waiting: Action[] = [];
  /** The id of the connection's durable subscription; null: it has none. */
  #durableId: string | null = null;
  /** The subscriptions that only browse. */
  readonly #browsers = new Set<string>();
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
    this.#translator = ports.dialect.createTranslator(ports);
    this.#idSuffix = this.#translator.mark;
    ports.dial(clientId).then(
      (client) => this.#open(client),
      (error: unknown) => this.#lose(error instanceof Error ? error.message : String(error), 'destination'),
    );
  }

  perform(action: Action): void {
    if (this.#isOver) return;
    const client = this.#client;
    if (client !== null && this.#canWrite(action)) this.#write(client, action);
    else this.#waiting.push(action);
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
    this.#translator.installParser(client, () => this.#probe(client));
    this.#report({ type: 'opened', session: client.connectedHeader('session') });
    this.#performWaiting();
    client.listen({
      frame: (frame) => this.#handleFrame(frame),
      closed: ({ message, cause }) => this.#lose(message, cause instanceof StompError ? 'unreadable' : 'unknown'),
    });
  }

  readonly #performWaiting = (): void => {
    for (const action of this.#waiting.splice(0)) this.perform(action);
  };

  /** Whether the action can be written to the open connection now. */
  #canWrite(action: Action): boolean {
    if (action.type === 'destroy') return true;
    const isFirst = this.#waiting.length === 0;
    if (action.type !== 'send') return isFirst;
    // A SEND may need preparation, such as a destination for its replies. That starts at once, even behind other
    // waiting actions. Only the first action in line needs the callback, because `#performWaiting` retries all of them.
    const isReady = this.#translator.prepareSend(action.message, isFirst ? this.#performWaiting : doNothing);
    return isFirst && isReady;
  }

  #write(client: ClientConnection, action: Action): void {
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
        client.write('UNSUBSCRIBE', [['id', action.subscription + this.#idSuffix]]);
        break;
      case 'acknowledge':
        // STOMP 1.2 identifies the message by `id`, 1.1 by the two other headers.
        client.write('ACK', [
          ['id', action.delivery.ack],
          ['message-id', action.delivery.id],
          ['subscription', action.delivery.subscription + this.#idSuffix],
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
        client.write('DISCONNECT', [['receipt', disconnectReceipt + this.#idSuffix]]);
        this.#disconnectTimer = this.#ports.clock.setTimer(disconnectTimeoutMs, () => this.#lose('closed', 'unknown'));
        break;
    }
  }

  /**
   * Makes the remote broker send a RECEIPT. ActiveMQ's parser asks for one if it cannot be sure where a message's body
   * ends until another frame follows.
   */
  #probe(client: ClientConnection): void {
    if (!this.#isOver && this.#disconnectTimer === null) requestReceipt(client, probeId, probeId + this.#idSuffix);
  }

  /** Returns the header's id without `#idSuffix`; empty: the header is absent. */
  #idIn(frame: Frame, header: 'subscription' | 'receipt-id'): string {
    return frame.header(header)?.replace(this.#idSuffix, '') ?? '';
  }

  #handleFrame(frame: Frame): void {
    if (this.#isOver) return;
    if (frame.command === 'MESSAGE') this.#handleMessage(frame);
    else if (frame.command === 'RECEIPT') this.#handleReceipt(this.#idIn(frame, 'receipt-id'));
    else this.#handleError(frame);
  }

  #handleReceipt(id: string): void {
    this.#unconfirmed.delete(id);
    if (id === disconnectReceipt) this.#lose('closed', 'unknown');
    else if (id !== probeId) this.#report({ type: 'receipt', connection: this.#id, id });
  }

  /** Handles an ERROR, or a frame that no broker should send. It ends the connection, except in the first two cases. */
  #handleError(frame: Frame): void {
    const { dialect } = this.#ports;
    const id = this.#idIn(frame, 'receipt-id');
    const reason = toClientError(frame).message;
    // It answers a SUBSCRIBE, so only that subscription fails.
    if (this.#unconfirmed.delete(id)) return this.#report({ type: 'refused', subscription: id, reason });
    // The SEND was a reply to a request, and its temporary destination is gone. No retry can help: it counts as sent.
    if (dialect.isRequesterGone(frame)) {
      if (id !== '') this.#report({ type: 'receipt', connection: this.#id, id });
      return;
    }
    // Some products do not say which frame an ERROR answers. A durable subscription is alone on its connection, so an
    // ERROR before its receipt must be about it.
    if (!dialect.namesReceiptInErrors && this.#durableId !== null && this.#unconfirmed.has(this.#durableId))
      this.#report({ type: 'refused', subscription: this.#durableId, reason });
    this.#lose(reason, this.#translator.learnFromError(reason));
  }

  #handleMessage(frame: Frame): void {
    const subscription = this.#idIn(frame, 'subscription');
    if (this.#browsers.has(subscription) && frame.header('browser') === 'end')
      return this.#report({ type: 'browsed', subscription });
    const {
      content,
      contentDigest,
      digest,
      lacksBody = false,
      isBodyUnknown = false,
      isCopy = false,
    } = this.#translator.read(frame);
    const id = frame.header('message-id') ?? '';
    const destination = frame.header('destination') ?? '';
    const exchange = this.#exchanges.get(subscription);
    // `path` lists the brokers that the message has passed. `origin` and `to` number a topic's message for its
    // receivers, and the bridge fills them in.
    const message = {
      ...content,
      destination: exchange === undefined ? destination : topicOfFetched(exchange, destination),
      path: frame.header(pathHeader)?.split(',') ?? [],
      origin: '',
      to: [],
    };
    const delivery = {
      subscription,
      ack: frame.header('ack') ?? id,
      id,
      contentDigest,
      digest,
      // The remote broker counts this message's deliveries, and may drop it after too many. RabbitMQ's quorum queues
      // set this header.
      isCounted: frame.header('redelivered') === 'true' && Number(frame.header('x-delivery-count')) > 0,
      message,
      bytes: content.headerBlock.length + content.body.length,
      lacksBody,
      isBodyUnknown,
      isCopy,
    };
    this.#report({ type: 'message', delivery });
  }

  #send(client: ClientConnection, action: Extract<Action, { type: 'send' }>): void {
    const { message, receipt, transaction } = action;
    const { exchanges, clock } = this.#ports;
    const headers: [string, string][] = [[pathHeader, message.path.join(',')]];
    if (transaction !== null) headers.push(['transaction', transaction]);
    this.#translator.send(client, message, {
      destination: exchanges.addressOf(message.destination) ?? this.#translator.addressOf(message.destination),
      receipt,
      // Persistent if this broker has stored the message, unless its sender has asked for no persistence.
      persistent: action.isPersistent && message.attributes?.persistence !== 'no',
      headers,
      nowMs: clock.wallMs(),
    });
  }

  /**
   * Every product gets the headers of both ActiveMQ and RabbitMQ for prefetch and priority, and ignores those that it
   * does not know. `prefetch`: the most unacknowledged messages. `acknowledges` false: the remote broker expects no
   * ACKs.
   */
  #subscribe(
    client: ClientConnection,
    { id, destination, selector, prefetch, acknowledges, converts, durableName, browses }: RemoteSubscription,
  ): void {
    const exchange = this.#ports.exchanges.find(destination);
    if (exchange !== undefined) this.#exchanges.set(id, exchange);
    const headers: HeaderList[number][] = [
      ['id', id + this.#idSuffix],
      ['destination', exchange?.address ?? this.#translator.addressOf(destination)],
      ['ack', acknowledges ? 'client-individual' : 'auto'],
      ['activemq.prefetchSize', String(prefetch)],
      ['prefetch-count', String(prefetch)],
      ['activemq.priority', String(subscriptionPriority)],
      ['x-priority', String(subscriptionPriority)],
    ];
    if (selector !== null) headers.push(['selector', selector]);
    if (converts) headers.push(['transformation', 'jms-json']);
    if (durableName !== undefined) {
      headers.push(...this.#ports.dialect.durableHeaders(durableName));
      this.#durableId = id;
    }
    if (browses === true) {
      headers.push(['browser', 'true']);
      this.#browsers.add(id);
    }
    // ActiveMQ reports a missing permission only if the SUBSCRIBE requests a receipt. But a receipt harms a queue
    // pattern: ActiveMQ then starts the deliveries in a second step, which works only for a queue of exactly the
    // subscribed name. A durable subscription always requests one, because the bridge must learn whether it is allowed.
    const needsReceipt = durableName !== undefined || (!hasWildcard(destination) && browses !== true);
    if (needsReceipt) {
      headers.push(['receipt', id + this.#idSuffix]);
      this.#unconfirmed.add(id);
    }
    client.write('SUBSCRIBE', headers);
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

function doNothing(): void {}
