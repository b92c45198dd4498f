import { Fifo, hasWildcard, planUnqualified } from '@lockstep/core';
import type { Plan, StatisticsSource } from '@lockstep/core';
import {
  bareName,
  bareNameBytesMax,
  hasBareName,
  hostOf,
  plainName,
  quoteForError,
  statisticsEndMarker,
} from '@lockstep/kernel';
import { FrameError, unsupportedFeature } from '../frame-error.ts';
import { brokerEntries, destinationEntries, mapMessage } from './statistics-message.ts';
import type { StatisticsName } from '@lockstep/kernel';
import type { Frame } from '../../codec/index.ts';
import type { SessionContext, SessionOptions } from '../session-context.ts';
import type { MapEntry, MapFormat } from './statistics-message.ts';

/** The limit for the replies to one request, which are all sent in one turn of the event loop. */
const repliesMax = 1000;
const RESET_HEADER = 'ActiveMQ.Statistics.Broker.Reset';

interface StatisticsRequest extends StatisticsName {
  readonly token: number;
  readonly replyTo: string;
  readonly format: MapFormat;
  readonly correlationId: string | undefined;
}

/**
 * Answers the requests of ActiveMQ's statistics plugin, one at a time. Each waits for the session's earlier requests,
 * so that it counts their messages. The replies are messages of the session, and need its user's permissions.
 */
export class StatisticsHandler {
  readonly #context: SessionContext;
  readonly #source: () => StatisticsSource;
  readonly #broker: string;
  readonly #waiting = new Fifo<StatisticsRequest>();
  #isStopped = false;

  constructor(context: SessionContext, { self }: SessionOptions, source: () => StatisticsSource) {
    this.#context = context;
    this.#source = source;
    this.#broker = self.broker;
  }

  /** `replyTo`: a canonical name. */
  request(frame: Frame, name: StatisticsName, replyTo: string, format: MapFormat): FrameError | null {
    const context = this.#context;
    const refusal = refuseRequest(frame, name) ?? context.check('SEND', planRequest(name, replyTo));
    if (refusal !== null) return refusal;
    const correlationId = frame.header('correlation-id');
    const hasEndMarker = name.hasEndMarker || frame.header(statisticsEndMarker) !== undefined;
    context.expedite();
    const token = context.unanswered.add('SEND', name.request, frame.header('receipt'), correlationId?.length ?? 0);
    this.#waiting.push({ ...name, hasEndMarker, token, replyTo, format, correlationId });
    this.startNext();
    return null;
  }

  /** Must be called whenever a request of the session has been answered. */
  startNext(): void {
    const request = this.#waiting.peek();
    if (request === undefined || !this.#context.unanswered.isOldest(request.token)) return;
    this.#waiting.shift();
    void this.#collect(request).then((replies) => this.#reply(request, replies));
  }

  /** The session is over, and must submit nothing more. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Null: there are too many replies. */
  async #collect({ subject, destination, hasEndMarker }: StatisticsRequest): Promise<(readonly MapEntry[])[] | null> {
    const context = this.#context;
    const { broker } = context;
    const isVisible = (name: string): boolean =>
      hostOf(name) === broker.host && context.permits('see', plainName(name));
    if (subject === 'broker') {
      const total = await this.#source().total(isVisible, broker.host);
      const store = context.permits('see', null) ? this.#source().store() : { bytes: 0, bytesMax: 0 };
      return [brokerEntries(this.#broker, total, store)];
    }
    const found = await this.#source().destinations(broker.toCanonical(destination), isVisible);
    if (found.length > repliesMax) return null;
    const replies = found.map((one) => destinationEntries(this.#broker, one, broker.policyOf(one.name).maxBytes));
    return hasEndMarker ? [...replies, []] : replies;
  }

  #reply(request: StatisticsRequest, replies: readonly (readonly MapEntry[])[] | null): void {
    if (this.#isStopped) return;
    const { id: session, broker, unanswered, events } = this.#context;
    const { replyTo: destination, format, correlationId } = request;
    for (const entries of replies ?? []) {
      const message = mapMessage(entries, format, correlationId);
      const token = unanswered.add('SEND: reply-to', destination, undefined, message.body.length);
      broker.submit({ type: 'send', session, token, destination, message });
    }
    const reason = `more than ${repliesMax} destinations match: use a narrower pattern`;
    events.onCompleted?.(request.token, replies === null ? { code: 'too-large', reason } : null);
  }
}

function planRequest({ request, subject, destination }: StatisticsName, replyTo: string): Plan {
  const isSingle = subject === 'destination' && !hasWildcard(destination);
  return [
    { action: 'write', destination: request, createsNothing: true },
    ...(isSingle ? [{ action: 'see', destination, role: 'statistics of' } as const] : []),
    { action: 'write', destination: replyTo, role: 'reply-to' },
    ...planUnqualified('write', replyTo),
  ];
}

function refuseRequest(frame: Frame, { subject, destination }: StatisticsName): FrameError | null {
  if (subject === 'subscription')
    return unsupportedFeature('SEND', 'a request for the statistics of subscriptions', 'The admin API lists them.');
  if (subject === 'broker') {
    if (frame.header(RESET_HEADER) === undefined) return null;
    return unsupportedFeature('SEND', RESET_HEADER, 'The counts only grow: subtract those of an earlier reply.');
  }
  const isTooLong = Buffer.byteLength(bareName(destination)) > bareNameBytesMax;
  if (hasBareName(destination) && !destination.includes(',') && !isTooLong) return null;
  return new FrameError({
    code: 'invalid-destination',
    message: `SEND: statistics of ${quoteForError(destination)}: not one name or pattern`,
    hint: 'Send a request for each destination, or use a pattern such as orders.>.',
  });
}
