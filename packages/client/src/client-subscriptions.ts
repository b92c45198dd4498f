import { automaticAckHeaders, choosesWindow } from './automatic-acks.ts';
import { checkDestination } from './check-arguments.ts';
import { refusalPauseMs, StompClientError } from './connection/client-error.ts';
import { readOffset } from './incoming-message.ts';
import { hasHeader, toHeaderList } from './outgoing-message.ts';
import { MessageStream } from './message-stream.ts';
import { isDurable, namesDurableQueue } from './topic-gaps.ts';
import { windowMessagesMax } from './void-deliveries.ts';
import { abortable, checkNotAborted, onAbort } from './abort.ts';
import type { StreamPlace, SubscribeOptions } from './api/receiving.ts';
import type { BrokerAbilities } from './broker-abilities.ts';
import type { HeaderList, OutgoingFrame } from './connection/client-connection.ts';
import type { ReceivedFrame } from './connection/client-parser.ts';
import type { ClientClock, ClientTimer } from './connection/streams.ts';
import type { IncomingMessage } from './incoming-message.ts';
import type { AcknowledgedBy } from './message-stream.ts';
import type { ClientRequest } from './request-queue.ts';

interface ActiveSubscription {
  readonly stream: MessageStream;
  readonly request: ClientRequest;
  /** Stops listening to the program's signal. */
  readonly stopListening: () => void;
  /** The broker has confirmed it once, so the client renews it after a fail-over. */
  isEstablished: boolean;
  /** The program has left the subscription. If the broker has not confirmed it yet, it ends after the confirmation. */
  isCancelled: boolean;
  /** Set while the client waits to repeat a renewal that the broker has refused. */
  retry?: ClientTimer | undefined;
}

const defaultPrefetch = 100;
const OFFSET = 'x-stream-offset';
const ORIGIN = 'x-stream-origin';

/** The subscriptions of a client, which outlive its connections. */
export class ClientSubscriptions {
  readonly #clock: ClientClock;
  readonly #submit: (request: ClientRequest) => Promise<void>;
  readonly #active = new Map<string, ActiveSubscription>();
  /**
   * The UNSUBSCRIBE frames whose RECEIPT has not arrived yet, by id. Messages of their subscriptions may still arrive.
   */
  readonly #ending = new Map<string, Promise<unknown>>();
  readonly #broker: () => BrokerAbilities;
  readonly #acknowledge: (messages: readonly IncomingMessage[]) => boolean;

  /** `acknowledge`: see `AutomaticAcksPorts`. */
  constructor(
    clock: ClientClock,
    submit: (request: ClientRequest) => Promise<void>,
    acknowledge: (messages: readonly IncomingMessage[]) => boolean,
    broker: () => BrokerAbilities,
  ) {
    this.#broker = broker;
    this.#clock = clock;
    this.#submit = submit;
    this.#acknowledge = acknowledge;
  }

  get(id: string): MessageStream | undefined {
    return this.#active.get(id)?.stream;
  }

  /** `call` names the method of the client in errors. `ownId` applies unless the program gives a header `id`. */
  async add(
    call: string,
    ownId: string,
    destination: string,
    options: SubscribeOptions,
    ack: AcknowledgedBy,
  ): Promise<MessageStream> {
    checkDestination(call, destination);
    const { signal } = options;
    const given = toHeaderList(options.headers);
    const askedId = given.find(([name]) => name === 'id')?.[1] || ownId;
    if (this.#ending.has(askedId)) await this.#ending.get(askedId);
    checkNotAborted(signal);
    const id = this.#active.has(askedId) ? this.#replaceId(call, askedId, ownId, given) : askedId;
    const isWindowChosen = choosesWindow(destination, given);
    const { prefetch = defaultPrefetch } = options;
    const windowMessages = (!isWindowChosen && prefetch) || windowMessagesMax;
    const stream = new MessageStream(id, destination, ack, this.#clock, {
      acknowledge: this.#acknowledge,
      drain: () => this.#drain(id),
      findPrefetch: () => (this.#broker().isLockstep ? windowMessages : null),
      unsubscribe: () => this.#remove(id),
    });
    const { isLockstep, sharesCumulativeAcks } = this.#broker();
    const { automaticAcks } = stream;
    if (automaticAcks !== null) {
      automaticAcks.isWindowChosen = isWindowChosen;
      automaticAcks.isCumulative = !sharesCumulativeAcks;
    }
    const more = ack === 'auto' ? automaticAckHeaders(given, isWindowChosen, isLockstep) : given;
    const headers = subscribeHeaders(call, id, destination, options, more, sharesCumulativeAcks);
    // Lockstep's RECEIPT tells whether the queue is a stream, but RabbitMQ's does not. So the headers of the SUBSCRIBE
    // count too.
    stream.isReader = headers.some(
      ([name, value]) => name === OFFSET || (name === 'x-queue-type' && value === 'stream'),
    );
    stream.isDurable = isDurable(headers);
    stream.isPlain =
      isLockstep && !stream.isDurable && !hasHeader(headers, 'x-queue-name') && !namesDurableQueue(destination);
    const onReceipt = (receipt: ReceivedFrame): void =>
      stream.handleReceipt(readOffset(receipt), receipt.header(ORIGIN) ?? null, receipt.header('gap') === 'true');
    const request = { frames: [{ command: 'SUBSCRIBE', headers }], isRepeatable: true, onReceipt } as const;
    const stopListening = onAbort(signal, () => stream.stop());
    const subscription = { stream, request, stopListening, isEstablished: false, isCancelled: false };
    this.#active.set(id, subscription);
    try {
      // Without a connection, the receipt can take long. A program that is about to stop does not wait for it.
      const establishing = this.#establish(id, subscription);
      await abortable(
        establishing,
        signal,
        (reason) => new StompClientError('aborted', 'the call was aborted', reason),
      );
    } catch (error) {
      if (!subscription.isCancelled) throw error;
    }
    return stream;
  }

  /** Subscribes again over a new connection. A subscription that the broker refuses for good ends with its error. */
  renew(add: (request: ClientRequest) => Promise<void>): void {
    for (const subscription of this.#active.values()) {
      subscription.retry?.cancel();
      if (subscription.isEstablished) this.#renewOne(subscription, add);
    }
  }

  handleLoss(): void {
    for (const { stream } of this.#active.values()) stream.handleLoss();
  }

  finishAll(error: StompClientError | null): void {
    for (const [id, { stream }] of this.#active) {
      this.#forget(id);
      stream.handleLoss();
      stream.finish(error);
    }
  }

  /** Resolves when the broker has confirmed the subscription. Ends one that the program has left meanwhile. */
  async #establish(id: string, subscription: ActiveSubscription): Promise<void> {
    try {
      await this.#submit(subscription.request);
    } catch (error) {
      this.#forget(id);
      throw error;
    }
    subscription.isEstablished = true;
    if (subscription.isCancelled) await this.#remove(id);
  }

  #renewOne(subscription: ActiveSubscription, add: (request: ClientRequest) => Promise<void>): void {
    const { stream, request } = subscription;
    const frames = request.frames.map((frame) => resumeAt(frame, stream));
    subscription.retry = undefined;
    add({ ...request, frames, isRepeatable: false }).catch((error: unknown) => {
      if (!(error instanceof StompClientError) || error.code !== 'refused') return;
      if (error.isTemporary && this.#active.has(stream.id)) {
        subscription.retry = this.#clock.setTimer(refusalPauseMs, () => this.#renewOne(subscription, this.#submit));
        return;
      }
      this.#forget(stream.id);
      stream.finish(error);
    });
  }

  /**
   * Returns a free id for a subscription whose `askedId` is in use.
   * @throws StompClientError `misuse` if the program has chosen `askedId` to name a durable subscription
   */
  #replaceId(call: string, askedId: string, ownId: string, given: HeaderList): string {
    if (askedId !== ownId && hasHeader(given, 'auto-delete') && !hasHeader(given, 'x-queue-name')) {
      const message = `${call}: another subscription of this client has the id ${askedId}`;
      throw new StompClientError('misuse', message, undefined, 'Give each subscription an id of its own.');
    }
    let id = ownId;
    while (this.#active.has(id)) id += '+';
    return id;
  }

  #drain(id: string): boolean {
    if (!this.#broker().isLockstep) return false;
    const headers = [
      ['id', id],
      ['drain', 'true'],
    ] as const;
    // This request fails only if the connection is lost, which ends the subscription anyway.
    this.#submit({ frames: [{ command: 'UNSUBSCRIBE', headers }], isRepeatable: false }).catch(() => {});
    return true;
  }

  async #remove(id: string): Promise<void> {
    const subscription = this.#active.get(id);
    if (subscription === undefined) return;
    subscription.isCancelled = true;
    if (!subscription.isEstablished) return;
    this.#forget(id);
    // The broker has refused the renewal of this subscription, so no UNSUBSCRIBE is needed.
    if (subscription.retry !== undefined) return;
    const ending = this.#submit({ frames: [{ command: 'UNSUBSCRIBE', headers: [['id', id]] }], isRepeatable: false });
    const release = (): boolean => this.#ending.delete(id);
    this.#ending.set(id, ending.then(release, release));
    try {
      await ending;
    } catch (error) {
      // Without its connection, the subscription has ended anyway.
      if (!(error instanceof StompClientError) || error.code === 'refused') throw error;
    }
  }

  #forget(id: string): void {
    const subscription = this.#active.get(id);
    subscription?.stopListening();
    subscription?.retry?.cancel();
    this.#active.delete(id);
  }
}

function subscribeHeaders(
  call: string,
  id: string,
  destination: string,
  options: SubscribeOptions,
  given: HeaderList,
  sharesCumulativeAcks: boolean,
): HeaderList {
  const { ack = 'client-individual', prefetch = defaultPrefetch } = options;
  const names = ['prefetch-count', 'activemq.prefetchSize'];
  const limits = ack === 'auto' || prefetch === null || given.some(([name]) => names.includes(name)) ? [] : names;
  return [
    ['id', id],
    ['destination', destination],
    ['ack', ack !== 'auto' ? ack : sharesCumulativeAcks ? 'client-individual' : 'client'],
    ...limits.map((name) => [name, String(prefetch)] as const),
    ...(options.from === undefined ? [] : startHeaders(call, options.from)),
    ...given.filter(([name]) => name !== 'id'),
  ];
}

/** @throws StompClientError `misuse` */
function startHeaders(call: string, from: NonNullable<SubscribeOptions['from']>): HeaderList {
  if (from === 'first' || from === 'last' || from === 'next') return [[OFFSET, from]];
  const { offset, origin = null } = typeof from === 'number' ? { offset: from } : ((from as StreamPlace | null) ?? {});
  if (offset !== undefined && Number.isSafeInteger(offset) && offset >= 0 && typeof (origin ?? '') === 'string')
    return placeHeaders({ offset, origin });
  const ms = (from as Partial<Date> | null)?.getTime?.() ?? NaN;
  if (ms >= 0) return [[OFFSET, `timestamp=${Math.floor(ms / 1000)}`]];
  const allowed = "'first', 'last', 'next', an offset or a Date, or the resumeFrom of a message";
  throw new StompClientError('misuse', `${call}: from must be ${allowed}`);
}

/** With the origin, a broker that was set up anew does not take the offset for one of its own. */
function placeHeaders({ offset, origin }: StreamPlace): HeaderList {
  return [[OFFSET, `offset=${offset}`], ...(origin === null ? [] : [[ORIGIN, origin] as const])];
}

function resumeAt(subscribe: OutgoingFrame, { nextOffset, origin, renewedHeaders }: MessageStream): OutgoingFrame {
  const place = nextOffset === null ? (renewedHeaders?.() ?? []) : placeHeaders({ offset: nextOffset, origin });
  const others = subscribe.headers.filter(([name]) => !place.some(([replaced]) => replaced === name));
  return { ...subscribe, headers: [...others, ...place] };
}
