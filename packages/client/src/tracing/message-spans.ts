import { describeError, hasHeader, toHeaderList } from '../outgoing-message.ts';
import { errorStatus, spanKinds } from './open-telemetry.ts';
import type { ReceivedMessage } from '../api/receiving.ts';
import type { SendOptions } from '../api/sending.ts';
import type { IncomingMessage } from '../incoming-message.ts';
import type { HandlerRun } from '../jobs/handler-run.ts';
import type { Attributes, OpenTelemetry, Span, TraceContext, Tracer } from './open-telemetry.ts';

type WithHeaders = Pick<SendOptions, 'headers'>;
type Operation = 'create' | 'send' | 'receive' | 'process';

interface SpanStart {
  readonly kind: number;
  readonly parent: TraceContext;
  /** The span that the message's headers name. */
  readonly creator: object | undefined;
  readonly attributes?: Attributes;
}

/** Such names are as many as the connections, and can contain a secret, so spans leave them out. */
// oxlint-disable-next-line lockstep/no-destination-literals -- the client has no `kernel`
const TEMPORARY = /^\/(?:(?:remote-)?temp-(?:queue|topic)|reply-queue)\//;

/** Makes the spans of OpenTelemetry's semantic conventions for messaging. */
export class MessageSpans {
  readonly #api: OpenTelemetry;
  readonly #tracer: Tracer;
  readonly #describeBroker: () => Attributes;
  /** The open spans of handlers. */
  readonly #processing = new WeakMap<ReceivedMessage, Span>();
  /** The context in which the handler of each message has run. */
  readonly #handlerContexts = new WeakMap<ReceivedMessage, TraceContext>();

  constructor(api: OpenTelemetry, describeBroker: () => Attributes) {
    this.#api = api;
    this.#tracer = api.trace.getTracer('lockstep');
    this.#describeBroker = describeBroker;
  }

  /** Calls `send` at once, which keeps the order of messages, with the trace in the headers of its options. */
  async send<Options extends WithHeaders, Result>(
    destination: string,
    options: Options,
    send: (traced: Options) => Promise<Result>,
  ): Promise<Result> {
    // The client itself reports invalid options.
    if (typeof options !== 'object' || options === null) return send(options);
    const { span, traced } = this.#startOutgoing('send', destination, options);
    return runInSpan(span, () => send(traced));
  }

  /**
   * For the COMMIT of a transaction. `parts`: the contexts of the messages that it sends or settles. Without an active
   * span, the COMMIT joins the trace of the first of them.
   */
  commit(parts: readonly TraceContext[], commit: () => Promise<void>): Promise<void> {
    const { context, trace } = this.#api;
    const traced = parts.filter((part) => trace.getSpanContext(part) !== undefined);
    const active = context.active();
    const parent = trace.getSpanContext(active) === undefined ? (traced[0] ?? active) : active;
    const attributes = { ...this.#describeBroker(), 'messaging.operation.name': 'commit' };
    const links = traced.map((part) => ({ context: trace.getSpanContext(part)! }));
    return runInSpan(this.#tracer.startSpan('commit', { kind: spanKinds.client, attributes, links }, parent), commit);
  }

  /** The context of the message's handler, or else that of its sender. */
  contextOf(message: ReceivedMessage): TraceContext {
    return this.#handlerContexts.get(message) ?? this.#extract(message.headers);
  }

  /** Runs a callback of the program in the trace of the message. */
  runInTraceOf(message: ReceivedMessage, callback: () => void): void {
    this.#api.context.with(this.contextOf(message), callback);
  }

  /** For a message that a transaction sends later. Returns the options with the trace, and the span's context. */
  create<Options extends WithHeaders>(
    destination: string,
    options: Options,
  ): { traced: Options; context: TraceContext } {
    const { span, traced } = this.#startOutgoing('create', destination, options);
    span.end();
    return { traced, context: this.#api.trace.setSpan(this.#api.context.active(), span) };
  }

  /** For a message that the program takes from a subscription. */
  receive(message: ReceivedMessage): void {
    this.#startIncoming('receive', message).span.end();
  }

  /** Runs the handler with its span as the active one. */
  async process<Message extends ReceivedMessage>(
    message: Message,
    handler: (message: Message) => unknown,
  ): Promise<unknown> {
    const { span, parent } = this.#startIncoming('process', message);
    this.#processing.set(message, span);
    const context = this.#api.trace.setSpan(parent, span);
    this.#handlerContexts.set(message, context);
    try {
      const result = await this.#api.context.with(context, () => handler(message));
      const failure = findTimeout(message) ?? findFailure(message);
      if (failure !== null) this.failProcessing(message, failure);
      else if (this.#processing.delete(message)) span.end();
      return result;
    } catch (error) {
      this.failProcessing(message, error);
      throw error;
    }
  }

  /** Ends the span of the message's handler, if it is still open. */
  failProcessing(message: ReceivedMessage, error: unknown): void {
    const span = this.#processing.get(message);
    if (span === undefined) return;
    this.#processing.delete(message);
    markFailed(span, findTimeout(message) ?? error);
    span.end();
  }

  /** A trace that the program has put into the headers stays there, and the span links to it. */
  #startOutgoing<Options extends WithHeaders>(
    operation: Operation,
    destination: string,
    options: Options,
  ): { span: Span; traced: Options } {
    const { context, propagation, trace } = this.#api;
    const given = toHeaderList(options.headers);
    const creator = trace.getSpanContext(this.#extract(given));
    const parent = context.active();
    const kind = creator === undefined ? spanKinds.producer : spanKinds.client;
    const span = this.#start(operation, destination, { kind, parent, creator });
    const injected: Record<string, string> = {};
    if (creator === undefined) propagation.inject(trace.setSpan(parent, span), injected);
    const added = Object.entries(injected).filter(([name]) => !hasHeader(given, name));
    return { span, traced: { ...options, headers: [...given, ...added] } };
  }

  #startIncoming(operation: Operation, message: ReceivedMessage): { span: Span; parent: TraceContext } {
    const parent = this.#extract(message.headers);
    const attributes = {
      'messaging.message.id': message.id,
      'messaging.message.conversation_id': message.headers.get('correlation-id'),
      'messaging.lockstep.attempt': message.attempt,
    };
    const kind = operation === 'process' ? spanKinds.consumer : spanKinds.client;
    const creator = this.#api.trace.getSpanContext(parent);
    return { span: this.#start(operation, message.destination, { kind, parent, creator, attributes }), parent };
  }

  /** Ignores the active context, which in a worker is that of the call that started the worker. */
  #extract(headers: Iterable<readonly [string, string]>): TraceContext {
    return this.#api.propagation.extract(this.#api.ROOT_CONTEXT, Object.fromEntries(headers));
  }

  #start(operation: Operation, destination: string, { kind, parent, creator, attributes: own }: SpanStart): Span {
    const isTemporary = TEMPORARY.test(destination);
    const attributes = {
      ...this.#describeBroker(),
      'messaging.operation.name': operation,
      'messaging.operation.type': operation,
      ...(isTemporary ? { 'messaging.destination.temporary': true } : { 'messaging.destination.name': destination }),
      ...own,
    };
    const links = creator === undefined ? [] : [{ context: creator }];
    return this.#tracer.startSpan(
      isTemporary ? operation : `${operation} ${destination}`,
      { kind, attributes, links },
      parent,
    );
  }
}

/** Calls `run` at once, and ends the span with its outcome. */
async function runInSpan<Result>(span: Span, run: () => Promise<Result>): Promise<Result> {
  try {
    return await run();
  } catch (error) {
    markFailed(span, error);
    throw error;
  } finally {
    span.end();
  }
}

function markFailed(span: Span, error: unknown): void {
  const { message, code } = describeError(error);
  const isError = error instanceof Error;
  span.setAttributes({ 'error.type': String(code ?? (isError ? error.name : '_OTHER')) });
  span.setStatus({ code: errorStatus, message });
  if (isError) span.recordException(error);
}

/** An attempt that has exceeded `timeoutMs` has failed for that reason, however its handler ends afterwards. */
function findTimeout(message: ReceivedMessage): unknown {
  const reason = ((message as IncomingMessage).jobRun as HandlerRun | null | undefined)?.reason;
  return reason?.code === 'timeout' ? reason : null;
}

/**
 * Returns why an attempt has failed although its handler has returned, or null. It does not read `job.signal`, because
 * a worker repeats an aborted job only if its handler has asked for the signal.
 */
function findFailure(message: ReceivedMessage): unknown {
  const { isRejected, rejection, jobRun } = message as IncomingMessage;
  const run = jobRun as HandlerRun | null | undefined;
  if (!isRejected) return run?.isObserved === true ? run.reason : null;
  const action = toHeaderList(rejection?.headers).find(([name]) => name === 'action')?.[1];
  if (action === 'postpone' || action === 'release') return null;
  return rejection?.error ?? { code: 'rejected', message: 'the handler has rejected the message' };
}
