import { splitComposite, withDuplicateId } from '@lockstep/core';
import {
  artemisManagementQueue,
  hasPrefix,
  isDeclaredQueueAddress,
  isOwnTemporary,
  jobCommandTopic,
  isNamedQueue,
  mayBeQualified,
  mentionsExchange,
  parseStatisticsName,
} from '@lockstep/kernel';

import { TOKEN_DESTINATION } from '../../access.ts';
import { escapeText, stripHeaders, HeaderSearch, markWithheld } from '../../codec/index.ts';
import { refuseRequestHeaders, refuseSendHeaders } from '../../headers/check-headers.ts';
import { readHeaders } from '../../headers/header-rule.ts';
import { routingHeaders } from '../../headers/send-headers.ts';
import { readStreamDeclaration } from '../../headers/stream-headers.ts';
import { NOT_STORED, NOT_STORED_WITH_ATTRIBUTES, readSendHeaders } from './attributes.ts';
import { resolveDestinations, toSendDestination, resolveDestination } from '../names/destination.ts';
import { missingHeader, quoteForError, unsupportedFeature, describeUser } from '../frame-error.ts';
import { jobsDeletedBy, refuseJobCommand } from '../jobs/job-command.ts';
import { completeNamedSchedule } from '../jobs/named-schedule.ts';
import { envelopeOfSend } from '../deliveries/message-frame.ts';
import { toQualifiedTargets } from '../names/qualified-names.ts';
import { privateDuplicateKey, refuseAnonymousDuplicateKey } from './duplicate-id.ts';
import { planDeclarations, planSend } from './send-plan.ts';
import { unresolvedTemporaryNames } from '../names/temporary-destinations.ts';
import { Transaction } from '../transactions/transaction.ts';

import type { NewMessage, StreamLimits } from '@lockstep/core';
import type { ExchangeNames, StatisticsName } from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import type { SendPlan } from '../../plan.ts';
import type { FrameError } from '../frame-error.ts';
import type { DeclarationPlan } from './send-plan.ts';
import type { SessionContext } from '../session-context.ts';
import type { StatisticsHandler } from '../monitoring/statistics-handler.ts';
import type { SubscribeHandler } from '../subscribe/subscribe-handler.ts';
import type { TemporaryNames } from '../names/temporary-destinations.ts';

/** No permissions have this generation, so the destination is resolved again. */
const NOT_CACHED = -1;

/** Approximate memory for the `x-expires` of one queue on its way to the master. It counts like a message in flight. */
const EXPIRY_BYTES = 4096;

const REPLY_TO = new HeaderSearch('reply-to');
const unlimitedStream: StreamLimits = { ageMs: 0, bytesMax: 0 };

/** Handles SEND (STOMP 1.2, SEND). */
export class SendHandler {
  readonly #context: SessionContext;
  readonly #subscribing: SubscribeHandler;
  readonly #statistics: StatisticsHandler | null;
  /** Cache of the last resolved destination, because producers usually repeat it. */
  #lastWritten: string | undefined;
  /** The same if it has a prefix, so that it needs no routing type. */
  #lastPrefixed: string | undefined;
  #lastRouting: string | undefined;
  #plan: SendPlan = { destination: '', lines: [], isWithheld: false, dependsOnBinding: false };
  /** The generation of the permissions with which the cached destination was checked. */
  #lastGeneration = 0;
  /** The exchanges with which the cached destination was resolved; null: it does not depend on them. */
  #lastExchanges: ExchangeNames | null = null;
  #isJobCommand = false;
  #hasDeclaredAddress = false;
  /** What the current frame declares; null: nothing. */
  #declared: DeclarationPlan | null = null;

  constructor(context: SessionContext, subscribing: SubscribeHandler, statistics: StatisticsHandler | null) {
    this.#context = context;
    this.#subscribing = subscribing;
    this.#statistics = statistics;
  }

  /** The destinations of a SEND outside a transaction; empty if they can't be determined. */
  destinationsOf(frame: Frame): readonly string[] {
    const written = frame.header('destination');
    if (written === undefined || frame.header('transaction') !== undefined) return [];
    if (this.#isCached(written, routingOf(frame, written))) return splitComposite(this.#plan.destination);
    const parts = this.#resolveDestinations(frame, written, unresolvedTemporaryNames);
    return 'message' in parts ? [] : parts;
  }

  /** Whether the frame's destinations depend on an earlier request, whose result this node does not know yet. */
  mustWait(frame: Frame): boolean {
    if (!this.#context.unanswered.isRerouting || frame.command !== 'SEND') return false;
    return mayBeQualified(frame.header('destination') ?? '');
  }

  send(frame: Frame): FrameError | null {
    const written = frame.header('destination', this.#lastWritten);
    if (written === undefined) return missingHeader('SEND', 'destination', frame.version);
    const { access } = this.#context;
    const routing = written === this.#lastPrefixed ? undefined : routingOf(frame, written);
    if (!this.#isCached(written, routing) || access.generation !== this.#lastGeneration) {
      if (written === TOKEN_DESTINATION) return refuseRequestHeaders(frame, written) ?? this.#renewToken(frame);
      const asked =
        this.#statistics === null || this.#context.restricted !== null ? null : parseStatisticsName(written);
      if (asked !== null && frame.header('reply-to'))
        return refuseRequestHeaders(frame, written) ?? this.#requestStatistics(frame, asked);
      const parts = this.#resolveDestinations(frame, written, this.#context.temporary);
      if ('message' in parts) return parts;
      const resolved = toSendDestination(parts);
      const isManagement = resolved === artemisManagementQueue;
      if (isManagement && frame.header('_AMQ_ResourceName')) return refuseManagement();
      const plan = planSend(resolved, this.#context);
      const fault = this.#context.check('SEND', plan.lines);
      if (fault !== null) return fault;
      this.#context.temporary.markUsed(resolved);
      this.#lastWritten = written;
      this.#lastPrefixed = hasPrefix(written) ? written : undefined;
      this.#lastRouting = routing;
      this.#plan = plan;
      const isFixed = asked === null && !isManagement && !mayBeQualified(written) && !plan.dependsOnBinding;
      this.#lastGeneration = isFixed ? access.generation : NOT_CACHED;
      this.#lastExchanges = mentionsExchange(written) ? this.#context.exchanges.declared : null;
      this.#isJobCommand = parts.includes(jobCommandTopic);
      this.#hasDeclaredAddress = isDeclaredQueueAddress(written);
    }
    const { destination } = this.#plan;
    const refused = this.#isJobCommand ? refuseJobCommand(frame, destination) : null;
    if (refused !== null) return refused;
    const message = this.#readMessage(frame);
    const declared = this.#declared;
    this.#declared = null;
    if ('message' in message) return message;
    const bytes = message.headerBlock.length + message.body.length;
    const transactionId = frame.header('transaction');
    if (transactionId !== undefined) {
      const transaction = this.#context.transactions.addFrame('SEND', transactionId, bytes, this.#plan);
      if (!(transaction instanceof Transaction)) return transaction;
      transaction.addSend(this.#plan, message);
      const stream = declared && this.#submitExpiries(declared, true);
      if (stream !== null) this.#declareStream(destination, stream, transaction);
      if (stream !== null) this.#noteNewStreams(destination);
      return this.#context.writeReceipt(frame);
    }
    const receipt = frame.header('receipt');
    if (this.#isJobCommand && jobsDeletedBy(message) === 'all') return this.#removeAll(message, receipt, bytes);
    const stream = declared && this.#submitExpiries(declared, false);
    const canWait = receipt === undefined;
    const bytesInFlight = declared === null ? bytes : bytes + declared.expiries.length * EXPIRY_BYTES;
    const token = this.#context.unanswered.add('SEND', destination, receipt, bytesInFlight, canWait);
    const { id: session, broker } = this.#context;
    if (stream !== null) this.#noteNewStreams(destination);
    if (stream === null) broker.submit({ type: 'send', session, token, destination, message, canWait });
    else broker.submit({ type: 'send', session, token, destination, message, canWait, stream });
    return null;
  }

  /** Returns the stream, whose declaration travels with a request of its own or with the message. */
  #submitExpiries({ expiries, stream }: DeclarationPlan, isInTransaction: boolean): DeclarationPlan['stream'] {
    const { broker, unanswered } = this.#context;
    for (const request of expiries) {
      if (!isInTransaction) broker.submit(request);
      else if (request !== expiries.at(-1)) broker.submit({ ...request, isInTransaction });
      else {
        const pacingToken = unanswered.add('SEND', request.queue, undefined, expiries.length * EXPIRY_BYTES);
        broker.submit({ ...request, isInTransaction, pacingToken });
      }
    }
    return stream;
  }

  #declareStream(destination: string, stream: StreamLimits, transaction: Transaction): void {
    const { id: session, broker, unanswered, continuesAfterRefusals } = this.#context;
    broker.submit({
      type: 'declareStream',
      session,
      token: unanswered.add('SEND', destination, undefined, 0),
      destination,
      stream,
      ...(continuesAfterRefusals && { transaction: (transaction.declarations ??= { refusal: null }) }),
    });
  }

  /** RabbitMQ's clients repeat the declaration with each SEND, so only a new stream holds up later frames. */
  #noteNewStreams(destination: string): void {
    const { broker, unanswered } = this.#context;
    if (splitComposite(destination).some((one) => isNamedQueue(one) && !broker.isStream(one)))
      unanswered.markRerouting();
  }

  #isCached(written: string, routing: string | undefined): boolean {
    if (written !== this.#lastWritten || routing !== this.#lastRouting) return false;
    return this.#lastExchanges === null || this.#lastExchanges === this.#context.exchanges.declared;
  }

  /** `REMOVEALL` deletes all jobs, and cancels delayed messages in the queues to which the client may write. */
  #removeAll(message: NewMessage, receipt: string | undefined, bytes: number): null {
    const { id: session, broker, unanswered } = this.#context;
    const destination = jobCommandTopic;
    broker.submit({
      type: 'send',
      session,
      token: unanswered.add('SEND', destination, undefined, bytes),
      destination,
      message,
    });
    const token = unanswered.add('SEND', destination, receipt, 0);
    broker.submit({
      type: 'cancelDelayed',
      session,
      token,
      mayWrite: (queue) => this.#context.permits('write', queue),
    });
    return null;
  }

  /** Reads the message of a SEND, as views of the frame's bytes, or returns the reason to refuse it. */
  #readMessage(frame: Frame): NewMessage | FrameError {
    const attributes = readSendHeaders(frame, this.#declareQueue);
    if (attributes !== null && 'message' in attributes) return attributes;
    let headerBlock = stripHeaders(frame, attributes === null ? NOT_STORED : NOT_STORED_WITH_ATTRIBUTES);
    const { access } = this.#context;
    if (this.#context.restricted !== null && access.user === null) {
      const fault = refuseAnonymousDuplicateKey(attributes?.duplicateId ?? '');
      if (fault !== null) return fault;
    }
    const sender = frame.findOtherValue('user-id', (name) => access.maySendAs(name));
    if (sender !== undefined) {
      const renamed = this.#context.restricted === null ? withOriginalSender(headerBlock, frame, sender) : null;
      if (renamed === null) return forgedSender(sender, access.user);
      headerBlock = renamed;
    }
    const replyTo = frame.header('reply-to')?.trim();
    if (replyTo !== undefined && isOwnTemporary(replyTo)) {
      const name = this.#resolveReplyTo(replyTo);
      if (typeof name !== 'string') return name;
      headerBlock = REPLY_TO.replaceIn(headerBlock, frame.version, name);
    }
    if (this.#plan.isWithheld) headerBlock = markWithheld(headerBlock);
    const message = {
      envelope: envelopeOfSend(frame, this.#hasDeclaredAddress),
      headerBlock,
      body: frame.body,
      attributes,
    };
    if (attributes?.schedule?.named !== undefined)
      return completeNamedSchedule(message, this.#plan.destination, this.#context.broker.hasFeature('namedSchedules'));
    return this.#context.restricted === null ? message : withSender(message, frame, access.user);
  }

  /**
   * The canonical name of the client's temporary destination, to which receivers can reply. If the queue is unused, this
   * also subscribes to it, as RabbitMQ's clients expect; other clients subscribe before they send the request
   * (docs/clients/request-reply.md).
   */
  #resolveReplyTo(written: string): string | FrameError {
    const name = resolveDestination('SEND', written, this.#context);
    return typeof name === 'string' ? (this.#subscribing.awaitReplies(written, name) ?? name) : name;
  }

  #requestStatistics(frame: Frame, name: StatisticsName): FrameError | null {
    const written = frame.header('reply-to')!.trim();
    const parts = isOwnTemporary(written)
      ? this.#resolveReplyTo(written)
      : this.#resolveDestinations(frame, written, this.#context.temporary);
    if (typeof parts !== 'string' && 'message' in parts) return parts;
    const replyTo = typeof parts === 'string' ? parts : toSendDestination(parts);
    return this.#statistics!.request(frame, name, replyTo, this.#subscribing.wantsJson(replyTo) ? 'json' : 'xml');
  }

  #renewToken(frame: Frame): FrameError | null {
    const { access, unanswered, events, limits } = this.#context;
    const refuse = (why: string): FrameError => ({ message: `SEND ${TOKEN_DESTINATION}: ${why}` });
    if (access.token === undefined) return refuse('this connection has not logged in with a token');
    if (frame.bodyLength > limits.headerBytes) return refuse('the body is too long for a token');
    this.#context.expedite();
    const request = unanswered.add('SEND', TOKEN_DESTINATION, frame.header('receipt'), frame.bodyLength);
    const token = Buffer.from(frame.body).toString().trim();
    void access.token.renew(token).then((refusal) => events.onCompleted?.(request, refusal));
    return null;
  }

  /** RabbitMQ's clients can declare a queue with each SEND. */
  readonly #declareQueue = (frame: Frame, hasArguments: boolean): FrameError | null => {
    const stream = hasArguments ? readStreamDeclaration(frame) : unlimitedStream;
    if (stream !== null && 'message' in stream) return stream;
    const context = this.#context;
    const { destination } = this.#plan;
    this.#declared = planDeclarations(frame, destination, stream, context);
    const fault = context.check('SEND', this.#declared.lines);
    if (fault !== null || !hasArguments) return fault;
    return refuseSendHeaders(frame, destination, stream !== null, context.broker);
  };

  #resolveDestinations(frame: Frame, written: string, temporary: TemporaryNames): readonly string[] | FrameError {
    const asked = readHeaders(frame, routingHeaders);
    if ('message' in asked) return asked;
    const names = { temporary, exchanges: this.#context.exchanges };
    const parts = resolveDestinations('SEND', written, names, asked.routing === 'MULTICAST' ? 'topic' : 'queue');
    return 'message' in parts || !mayBeQualified(written) ? parts : toQualifiedTargets(parts, this.#context);
  }
}

/** The routing type, which applies only to a destination without a prefix. */
function routingOf(frame: Frame, written: string): string | undefined {
  return hasPrefix(written) ? undefined : frame.header('destination-type') || frame.header('subscription-type');
}

/** Names a restricted user in its message, and keeps its duplicate ids apart from those of all others. */
function withSender(message: NewMessage, frame: Frame, user: string | null): NewMessage {
  const { headerBlock, attributes } = message;
  const isNamed = user === null || frame.header('user-id') !== undefined;
  const line = isNamed ? null : Buffer.from(`user-id:${escapeText(user, frame.version, false)}\n`);
  return {
    ...message,
    headerBlock: line === null ? headerBlock : Buffer.concat([line, headerBlock]),
    attributes: attributes?.duplicateId
      ? withDuplicateId(attributes, privateDuplicateKey(attributes.duplicateId, user, message.body))
      : attributes,
  };
}

/**
 * Renames the `user-id` of a received message that is sent on, because the broker cannot vouch for the copy. Null: the
 * frame is no such copy, or has other lines that a receiver could take for that header.
 */
function withOriginalSender(block: Uint8Array, frame: Frame, sender: string): Uint8Array | null {
  let count = 0;
  if (!frame.header('message-id') || frame.findOtherValue('user-id', () => ++count === 1) !== undefined) return null;
  const line = `\nuser-id:${escapeText(sender, frame.version, false)}\n`;
  const start = Buffer.concat([Buffer.from('\n'), block]).indexOf(line);
  return start === -1
    ? null
    : Buffer.concat([block.subarray(0, start), Buffer.from('original-'), block.subarray(start)]);
}

function refuseManagement(): FrameError {
  return unsupportedFeature(
    'SEND',
    "a request to Artemis' management address",
    'Use the admin API or the command line.',
  );
}

function forgedSender(sender: string, user: string | null): FrameError {
  return {
    message: `SEND: user-id ${quoteForError(sender)}, but the sender is ${describeUser(user)}`,
    hint: 'user-id identifies the sender, so it must be the login of CONNECT. Leave it out, or use another header.',
  };
}
