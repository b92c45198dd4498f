import { splitComposite } from '@lockstep/core';
import { chosenNameOf, isChosenName, isNamedQueue, isOwnTemporary } from '@lockstep/kernel';

import { stripHeaders, HeaderSearch, markWithheld } from '../../codec/index.ts';
import { refuseKeyHeaders, refuseSendHeaders } from '../../headers/check-headers.ts';
import { readStreamDeclaration } from '../../headers/stream-headers.ts';
import { readHeader } from '../../headers/header-rule.ts';
import { temporaryActionHeader } from '../../headers/temporary-headers.ts';
import { envelopeOfSend } from '../../codec/envelope.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import { removeJobs } from '../schedules/job-removal.ts';
import { refuseScheduleCommand, schedulesDeletedBy } from '../schedules/schedule-command.ts';
import { completeNamedSchedule } from '../schedules/named-schedule.ts';
import { mayHaveKey, planKey, planKeyRequest, readKey, withKey } from '../keys/send-key.ts';
import { toSendDestination } from '../names/destination.ts';
import { unresolvedTemporaryNames } from '../names/temporary-destinations.ts';
import {
  FurtherHeaders,
  NOT_STORED,
  NOT_STORED_WITH_ATTRIBUTES,
  readSendAttributes,
  scanSendHeaders,
} from './attributes.ts';
import { findBrokerRequest } from './broker-requests.ts';
import { refuseAnonymousDuplicateKey } from './duplicate-id.ts';
import { resolveNamedReplyTo, resolveOwnReplyTo } from './reply-to.ts';
import { planDeclarations, planSend } from './send-plan.ts';
import { resolveSendDestinations, SendTarget } from './send-target.ts';
import { forgedSender, withJmsUserId, withOriginalSender, withSender } from './sender.ts';

import type { MessageAttributes, NewMessage, SendPlan, StreamLimits } from '@lockstep/core';

import type { Frame } from '../../codec/index.ts';
import type { SessionContext } from '../session-context.ts';
import type { SubscribeHandler } from '../subscribe/subscribe-handler.ts';
import type { Transaction } from '../transactions/transaction.ts';
import type { BrokerRequest, RequestParts } from './broker-requests.ts';
import type { DeclarationPlan } from './send-plan.ts';

/** Approximate memory for the `x-expires` of one queue on its way to the master. It counts like a message in flight. */
const expiryBytes = 4096;

const REPLY_TO = new HeaderSearch('reply-to');
const unlimitedStream: StreamLimits = { ageMs: 0, bytesMax: 0 };

/** What a SEND with `FurtherHeaders` asks for. */
interface SendOptions {
  readonly attributes: MessageAttributes | null;
  /** The stream and the expiries that the frame declares; null: it declares nothing. */
  readonly declared: DeclarationPlan | null;
  /** The frame may have a key, a handle or a named schedule, which `#submitWithKey` then reads. */
  readonly mayHaveKey: boolean;
}

/**
 * Handles SEND (STOMP 1.2, SEND) in three steps. Each can refuse the frame, and then no message is sent.
 *
 * 1. **Resolve** the header `destination` into a `SendTarget`: canonical names to which the user may write. A few
 *    destinations address the broker itself (`broker-requests.ts`); such a frame is not a message, and ends here.
 * 2. **Check** the other headers, and read the message.
 * 3. **Submit** the message to the broker, or add it to its transaction.
 *
 * For example, a client sends two frames with `destination:orders` and a receipt. The first resolves `orders` to
 * `/queue/orders`, and checks the permission. The second finds that target again, and begins with step 2. Each is noted
 * in `unanswered` with its receipt, and submitted. The `Session` writes each RECEIPT when the broker's reply arrives.
 */
export class SendHandler {
  readonly #context: SessionContext;
  readonly #parts: RequestParts;
  /** The target of the latest message, because producers usually repeat it. Null: there was none. */
  #target: SendTarget | null = null;

  constructor(context: SessionContext, subscribing: SubscribeHandler) {
    this.#context = context;
    this.#parts = { context, subscribing };
  }

  /** The destinations of a SEND outside a transaction; empty if they can't be determined. */
  destinationsOf(frame: Frame): readonly string[] {
    const written = frame.header('destination');
    if (written === undefined || frame.header('transaction') !== undefined) return [];
    const target = this.#target;
    if (target !== null && target.isNamedBy(frame, written)) return splitComposite(target.plan.destination);
    const names = { temporary: unresolvedTemporaryNames, exchanges: this.#context.exchanges };
    const destinations = resolveSendDestinations(frame, written, this.#context, names);
    return destinations instanceof FrameError ? [] : destinations;
  }

  send(frame: Frame): FrameError | null {
    // 1. Resolve, unless the previous target still holds.
    let target = this.#target;
    const written = frame.header('destination', target?.written);
    if (written === undefined) return missingHeader('SEND', 'destination', frame.version);
    if (target === null || !target.isNamedBy(frame, written) || target.generation !== this.#context.access.generation) {
      const resolved = this.#resolve(frame, written);
      if (resolved instanceof FrameError) return resolved;
      if (!(resolved instanceof SendTarget)) return resolved.carryOut(frame, written, this.#parts);
      target = resolved;
      this.#target = target;
    }

    // 2. Check.
    const refused = target.isScheduleCommand
      ? refuseScheduleCommand(frame, target.plan.destination, this.#context)
      : null;
    if (refused !== null) return refused;
    const scanned = scanSendHeaders(frame);
    if (scanned !== null && scanned instanceof FurtherHeaders) return this.#sendWithOptions(frame, target, scanned);
    const message = this.#readMessage(frame, target, scanned);
    if (message instanceof FrameError) return message;

    // 3. Submit.
    return this.#submit(frame, target, message, null);
  }

  /** Completes steps 2 and 3 for a frame that asks for more than persistence and a duplicate id. */
  #sendWithOptions(frame: Frame, target: SendTarget, headers: FurtherHeaders): FrameError | null {
    const options = this.#readOptions(frame, target.plan.destination, headers);
    if (options instanceof FrameError) return options;
    const message = this.#readMessage(frame, target, options.attributes);
    if (message instanceof FrameError) return message;
    if (options.mayHaveKey) return this.#submitWithKey(frame, target, message, options.declared);
    return this.#submit(frame, target, message, options.declared);
  }

  #readOptions(frame: Frame, destination: string, headers: FurtherHeaders): SendOptions | FrameError {
    const context = this.#context;
    if (headers.kind === 'key') {
      const refusal = refuseKeyHeaders(frame, destination, context.broker);
      return refusal ?? { attributes: headers.attributes, declared: null, mayHaveKey: true };
    }

    // RabbitMQ's clients can declare a queue with each SEND.
    const stream = headers.kind === 'stream' ? unlimitedStream : readStreamDeclaration(frame);
    if (stream instanceof FrameError) return stream;
    const declared = planDeclarations(frame, destination, stream, context);
    const denial = context.check('SEND', declared.checks);
    if (denial !== null) return denial;
    if (headers.kind === 'stream') return { attributes: headers.attributes, declared, mayHaveKey: false };

    const hasKeyHeaders = mayHaveKey(frame);
    const refusal = refuseSendHeaders(frame, destination, stream !== null, context.broker, hasKeyHeaders);
    if (refusal !== null) return refusal;
    const attributes = readSendAttributes(frame);
    if (attributes instanceof FrameError) return attributes;
    // The digest of a named schedule includes the key, so the two are completed together.
    return { attributes, declared, mayHaveKey: hasKeyHeaders || attributes?.schedule?.named !== undefined };
  }

  /** Completes step 2 for the headers of keys, handles and named schedules. Their permissions differ from frame to frame. */
  #submitWithKey(
    frame: Frame,
    target: SendTarget,
    read: NewMessage,
    declared: DeclarationPlan | null,
  ): FrameError | null {
    const context = this.#context;
    const { destination } = target.plan;
    const key = readKey(frame, destination);
    if (key instanceof FrameError) return key;
    const action = key?.action ?? 'keep';
    if (action === 'ask') return this.#ask(frame, destination, key!.name);
    const checks = planKey(frame, destination, key, context);
    const refusal = context.check('SEND', checks);
    if (refusal !== null) return refusal;

    let message = key === null ? read : withKey(read, { action, name: key.name, alias: key.alias });
    if (!(message instanceof FrameError) && message.attributes?.schedule?.named !== undefined)
      message = completeNamedSchedule(message, destination, context.broker);
    if (message instanceof FrameError) return message;
    const declarations = action === 'remove' ? null : declared;
    if (checks.length === 0 || frame.header('transaction') === undefined)
      return this.#submit(frame, target, message, declarations);
    // The checks for the key join the plan, because the COMMIT checks the plans of its SENDs again.
    const plan = { ...target.plan, checks: [...target.plan.checks, ...checks] };
    return this.#submit(frame, { plan, isScheduleCommand: target.isScheduleCommand }, message, declarations);
  }

  #ask(frame: Frame, destination: string, key: string): null {
    const { id: session, broker, unanswered } = this.#context;
    const token = unanswered.add('SEND', destination, frame.header('receipt'), key.length);
    broker.submit({ type: 'askKey', session, token, destination, key });
    return null;
  }

  /** Finds what the frame addresses. For a message, it also checks that the user may write there. */
  #resolve(frame: Frame, written: string): SendTarget | BrokerRequest | FrameError {
    const context = this.#context;
    const asWritten = findBrokerRequest('written', written, this.#parts);
    if (asWritten?.isRequested(frame) === true) return asWritten;

    const destinations = resolveSendDestinations(frame, written, context);
    if (destinations instanceof FrameError) return destinations;
    const destination = toSendDestination(destinations);
    const asCanonical = findBrokerRequest('canonical', destination, this.#parts);
    if (asCanonical?.isRequested(frame) === true) return asCanonical;

    const plan = planSend(destination, context);
    const refusal = context.check('SEND', plan.checks);
    if (refusal !== null) {
      const lesser = planKeyRequest(frame, plan, context);
      return lesser === null ? refusal : new SendTarget(frame, written, destinations, lesser, true, context);
    }
    // A named temporary destination can be deleted at any time, so its target serves one frame.
    const hasNamed = destinations.some((one) => chosenNameOf(one) !== null);
    const deleted = hasNamed ? this.#refuseDeleted(frame, destinations) : null;
    if (deleted !== null) return deleted;
    context.temporary.markUsed(destination);
    const takesRequests = asWritten !== null || asCanonical !== null || hasNamed;
    return new SendTarget(frame, written, destinations, plan, takesRequests, context);
  }

  #refuseDeleted(frame: Frame, destinations: readonly string[]): FrameError | null {
    if (readHeader(frame, temporaryActionHeader) !== 'check') return null;
    return destinations.map((one) => this.#context.named.refuseDeleted(one)).find(Boolean) ?? null;
  }

  /** Reads the message of a SEND, as views of the frame's bytes, or returns the reason to refuse it. */
  #readMessage(frame: Frame, target: SendTarget, attributes: MessageAttributes | null): NewMessage | FrameError {
    let headerBlock = stripHeaders(frame, attributes === null ? NOT_STORED : NOT_STORED_WITH_ATTRIBUTES);
    const { access } = this.#context;
    if (this.#context.restricted !== null && access.user === null) {
      const refusal = refuseAnonymousDuplicateKey(attributes?.duplicateId ?? '');
      if (refusal !== null) return refusal;
    }
    const sender = frame.findOtherValue('user-id', (name) => access.maySendAs(name));
    if (sender !== undefined) {
      const renamed = this.#context.restricted === null ? withOriginalSender(headerBlock, frame, sender) : null;
      if (renamed === null) return forgedSender(sender, access.user);
      headerBlock = renamed;
    }
    if (access.populatesUserId === true) headerBlock = withJmsUserId(headerBlock, frame, access.user);
    const replyTo = frame.header('reply-to')?.trim();
    if (replyTo !== undefined && (isOwnTemporary(replyTo) || isChosenName(replyTo))) {
      const name = isChosenName(replyTo)
        ? resolveNamedReplyTo(replyTo, this.#context)
        : resolveOwnReplyTo(replyTo, this.#parts);
      if (name instanceof FrameError) return name;
      headerBlock = REPLY_TO.replaceIn(headerBlock, frame.version, name);
    }
    if (target.plan.isWithheld) headerBlock = markWithheld(headerBlock);
    const message = {
      envelope: envelopeOfSend(frame, target.hasDeclaredAddress),
      headerBlock,
      body: frame.body,
      attributes,
    };
    return this.#context.restricted === null ? message : withSender(message, frame, access.user);
  }

  #submit(
    frame: Frame,
    target: Pick<SendTarget, 'plan' | 'isScheduleCommand'>,
    message: NewMessage,
    declared: DeclarationPlan | null,
  ): FrameError | null {
    const bytes = message.headerBlock.length + message.body.length;
    const transactionId = frame.header('transaction');
    if (transactionId !== undefined) {
      const transaction = this.#context.transactions.addFrame('SEND', transactionId, bytes, target.plan);
      if (transaction instanceof FrameError) return transaction;
      transaction.addSend(target.plan, message);
      if (declared !== null) this.#declareInTransaction(target.plan, declared, transaction);
      // The broker sees the message only with the COMMIT, so this receipt promises no storage.
      return this.#context.writeReceipt(frame);
    }
    const schedules = target.isScheduleCommand ? schedulesDeletedBy(message) : null;
    if (schedules !== null) return removeJobs(frame, message, schedules, this.#context);

    const receipt = frame.header('receipt');
    const { id: session, broker, unanswered } = this.#context;
    const { destination } = target.plan;
    const stream = declared && this.#submitExpiries(declared, false);
    // Without a receipt nobody waits for the message, so the broker may write it together with later ones.
    const canWait = receipt === undefined;
    const bytesInFlight = declared === null ? bytes : bytes + declared.expiries.length * expiryBytes;
    const token = unanswered.add('SEND', destination, receipt, bytesInFlight, canWait);
    if (stream === null) {
      broker.submit({ type: 'send', session, token, destination, message, canWait });
    } else {
      this.#noteNewStreams(destination);
      broker.submit({ type: 'send', session, token, destination, message, canWait, stream });
    }
    return null;
  }

  /** Declarations do not wait for the COMMIT. */
  #declareInTransaction({ destination }: SendPlan, declared: DeclarationPlan, transaction: Transaction): void {
    const stream = this.#submitExpiries(declared, true);
    if (stream === null) return;
    this.#declareStream(destination, stream, transaction);
    this.#noteNewStreams(destination);
  }

  /**
   * Submits the plan's expiries. Returns the plan's stream, which the caller declares: with a request of its own in a
   * transaction, and otherwise together with the message.
   */
  #submitExpiries({ expiries, stream }: DeclarationPlan, isInTransaction: boolean): DeclarationPlan['stream'] {
    const { broker, unanswered } = this.#context;
    for (const request of expiries) {
      if (!isInTransaction) broker.submit(request);
      else if (request !== expiries.at(-1)) broker.submit({ ...request, isInTransaction });
      else {
        const pacingToken = unanswered.add('SEND', request.queue, undefined, expiries.length * expiryBytes);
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

  /**
   * A queue that becomes a stream can change where a SEND to `A::Q` goes, so such later SENDs wait for this request.
   * RabbitMQ's clients repeat the declaration with each SEND, so this applies only if the queue is not a stream yet.
   */
  #noteNewStreams(destination: string): void {
    const { broker, unanswered } = this.#context;
    if (splitComposite(destination).some((one) => isNamedQueue(one) && !broker.isStream(one)))
      unanswered.markRerouting();
  }
}
