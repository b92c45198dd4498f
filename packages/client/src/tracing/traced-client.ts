import { StompClientError } from '../connection/client-error.ts';
import { checkOptions } from '../check-arguments.ts';
import { TypedQueue } from '../queue/typed-queue.ts';
import { sendAll } from '../send-all.ts';
import { MessageSpans } from './message-spans.ts';
import { toOpenTelemetry } from './open-telemetry.ts';
import type { ConnectOptions } from '../api/connecting.ts';
import type { QueueOptions } from '../api/queues.ts';
import type { ClientSubscription, PullOptions, ReceivedMessage } from '../api/receiving.ts';
import type { MessageContent, SendOptions } from '../api/sending.ts';
import type { ClientTransaction, StompClient } from '../api/stomp-client.ts';
import type { WorkOptions } from '../api/workers.ts';
import type { JobClient } from '../jobs/job-client.ts';
import type { Attributes, TraceContext } from './open-telemetry.ts';

/** Opens a client, and wraps it if the options have `openTelemetry`. @throws StompClientError */
export async function openWithTracing(
  options: ConnectOptions,
  open: (options: ConnectOptions) => Promise<JobClient>,
): Promise<StompClient> {
  if (options.openTelemetry === undefined) return open(options);
  const openTelemetry = toOpenTelemetry(options.openTelemetry);
  let server: Attributes = {};
  const onConnected = (broker: string): void => {
    const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(broker) ?? [];
    server = { 'server.address': host, 'server.port': Number(port) };
    options.onConnected?.(broker);
  };
  const client = await open({ ...options, onConnected });
  const describeBroker = (): Attributes => ({
    'messaging.system': client.broker.isLockstep ? 'lockstep' : 'stomp',
    ...server,
  });
  return traceClient(client, new MessageSpans(openTelemetry, describeBroker));
}

/** Only the program's calls pass the wrapper, so the client's own messages, such as the states of jobs, make no spans. */
function traceClient(client: JobClient, spans: MessageSpans): StompClient {
  const send = (destination: string, body: MessageContent | object, options: SendOptions = {}): Promise<void> =>
    spans.send(destination, options, (traced) => client.send(destination, body, traced));
  const wrapper: StompClient = {
    get isConnected() {
      return client.isConnected;
    },
    queue: (name: string, options: QueueOptions = {}) => new TypedQueue(wrapper, client, name, options),
    send: send as StompClient['send'],
    sendAll: (destination, messages, options = {}) =>
      sendAll((body, each) => send(destination, body, each), messages, options),
    submit: (queue, body, options = {}) => spans.send(queue, options, (traced) => client.submit(queue, body, traced)),
    request: (destination, body, options = {}) =>
      spans.send(destination, options, (traced) => client.request(destination, body, traced)),
    work: async (destination, handler, options = {}) =>
      client.work(destination, traceHandler(handler, spans), traceErrors('work', options, spans)),
    respond: async (destination, handler, options = {}) =>
      client.respond(destination, traceHandler(handler, spans), traceErrors('respond', options, spans)),
    subscribe: async (destination, options) => traceSubscription(await client.subscribe(destination, options), spans),
    async pull<Data>(destination: string, options?: PullOptions) {
      const message = await client.pull<Data>(destination, options);
      if (message !== null) spans.receive(message);
      return message;
    },
    read: async (destination, options) => traceSubscription(await client.read(destination, options), spans),
    begin: () => traceTransaction(client.begin(), spans),
    // A schedule gets no trace, which would otherwise contain all its runs for ever.
    schedule: client.schedule.bind(client),
    unschedule: client.unschedule.bind(client),
    job: client.job.bind(client),
    hasKey: client.hasKey.bind(client),
    removeKey: client.removeKey.bind(client),
    counts: client.counts.bind(client),
    close: client.close.bind(client),
    [Symbol.asyncDispose]: () => client.close(),
  };
  return wrapper;
}

function traceHandler<Message extends ReceivedMessage>(
  handler: (message: Message) => unknown,
  spans: MessageSpans,
): (message: Message) => unknown {
  // The client itself reports a handler that is not a function.
  return typeof handler === 'function' ? (message) => spans.process(message, handler) : handler;
}

/**
 * Runs `onError` in the trace of the job. A handler that exceeds `timeoutMs` may never return, so the worker's report
 * also ends its span.
 */
function traceErrors<Data>(
  call: 'work' | 'respond',
  options: WorkOptions<Data>,
  spans: MessageSpans,
): WorkOptions<Data> {
  checkOptions(call, options);
  return {
    ...options,
    onError(error: unknown, job: ReceivedMessage<Data>) {
      if (error instanceof StompClientError && error.code !== 'refused') spans.failProcessing(job, error);
      spans.runInTraceOf(job, () => options.onError?.(error, job));
    },
  };
}

function traceSubscription<Data>(
  subscription: ClientSubscription<Data>,
  spans: MessageSpans,
): ClientSubscription<Data> {
  const traced: ClientSubscription<Data> = {
    destination: subscription.destination,
    async next() {
      const step = await subscription.next();
      if (step.done !== true) spans.receive(step.value);
      return step;
    },
    return: () => subscription.return(),
    unsubscribe: () => subscription.unsubscribe(),
    [Symbol.asyncIterator]: () => traced,
    [Symbol.asyncDispose]: () => subscription.unsubscribe(),
  };
  return traced;
}

function traceTransaction(transaction: ClientTransaction, spans: MessageSpans): ClientTransaction {
  const parts: TraceContext[] = [];
  return {
    send(destination, body, options = {}) {
      const { traced, context } = spans.create(destination, options);
      transaction.send(destination, body, traced);
      parts.push(context);
    },
    ack(message) {
      transaction.ack(message);
      parts.push(spans.contextOf(message));
    },
    nack(message, options) {
      transaction.nack(message, options);
      parts.push(spans.contextOf(message));
    },
    commit: () => spans.commit(parts, () => transaction.commit()),
    abort: () => transaction.abort(),
    [Symbol.dispose]: () => transaction.abort(),
    [Symbol.asyncDispose]: async () => transaction.abort(),
  };
}
