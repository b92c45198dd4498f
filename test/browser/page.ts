/** Runs in the page, where the libraries are globals. Throws an error if a check fails. */
import type { Client as StompClient, IMessage, StompHeaders } from '@stomp/stompjs';

declare const StompJs: { readonly Client: typeof StompClient };
declare const RxStomp: {
  readonly RxStomp: new () => {
    configure(settings: object): void;
    activate(): void;
    publish(message: object): void;
    watch(where: { readonly destination: string; readonly subHeaders: StompHeaders }): Watched;
    readonly stompClient: StompClient;
    readonly connected$: { subscribe(listener: () => void): void };
  };
};

interface Watched {
  subscribe(listener: (message: IMessage) => void): unknown;
}

interface PageSocket {
  readonly protocol: string;
  binaryType: string;
  onopen: (() => void) | null;
  onclose: ((event: { readonly code: number }) => void) | null;
  addEventListener(event: 'close', listener: (event: { readonly code: number; readonly reason: string }) => void): void;
}

declare const WebSocket: new (url: string, protocols?: readonly string[]) => PageSocket;

/** A library with all its connections in the page. */
interface Library {
  readonly client: StompClient;
  publish(message: { destination: string; headers: StompHeaders; body?: string; binaryBody?: Uint8Array }): void;
  subscribe(destination: string, headers: StompHeaders, listener: (message: IMessage) => void): void;
  /** Resolves when the library is connected. */
  connected(): Promise<void>;
  /** Rejects when a connection is lost. */
  readonly lost: Promise<never>;
}

const SUBPROTOCOLS = ['v12.stomp', 'v11.stomp', 'v10.stomp'];
const beatMs = 2500;
const opened = new Map<string, Library>();
let receipts = 0;

function settingsFor(urls: readonly string[], closed: (why: string) => void): object {
  let next = 0;
  return {
    webSocketFactory: () => {
      const socket = new WebSocket(urls[next++ % urls.length]!, SUBPROTOCOLS);
      socket.addEventListener('close', ({ code, reason }) => closed(`${code} ${reason}`));
      return socket;
    },
    connectHeaders: { host: 'test' },
    heartbeatIncoming: beatMs,
    heartbeatOutgoing: beatMs,
    reconnectDelay: 100,
  };
}

function open(name: string, urls: readonly string[]): Library {
  let resolveConnected: () => void = () => {};
  let connected = new Promise<void>((resolve) => (resolveConnected = resolve));
  let rejectLost: (error: Error) => void = () => {};
  const lost = new Promise<never>((_, reject) => (rejectLost = reject));
  lost.catch(() => {});
  const settings = settingsFor(urls, (why) => {
    rejectLost(new Error(`the connection was lost: ${why}`));
    connected = new Promise<void>((resolve) => (resolveConnected = resolve));
  });
  if (name === 'stompjs') {
    const client = new StompJs.Client({ ...settings, onConnect: () => resolveConnected() });
    client.activate();
    return {
      client,
      publish: (message) => client.publish(message),
      subscribe: (destination, headers, listener) => void client.subscribe(destination, listener, headers),
      connected: () => connected,
      lost,
    };
  }
  const rx = new RxStomp.RxStomp();
  rx.configure(settings);
  rx.connected$.subscribe(() => resolveConnected());
  rx.activate();
  return {
    client: rx.stompClient,
    publish: (message) => rx.publish(message),
    subscribe: (destination, subHeaders, listener) => void rx.watch({ destination, subHeaders }).subscribe(listener),
    connected: () => connected,
    lost,
  };
}

function check(holds: boolean, what: string): void {
  if (!holds) throw new Error(`check failed: ${what}`);
}

async function receipted(client: StompClient, say: (headers: StompHeaders) => void): Promise<void> {
  const receipt = `page-${++receipts}`;
  const received = new Promise<void>((resolve) => client.watchForReceipt(receipt, () => resolve()));
  say({ receipt });
  await received;
}

/** Subscribes, and returns a function that waits for the next message. */
function messages(library: Library, destination: string, ack: string): () => Promise<IMessage> {
  const received: IMessage[] = [];
  const waiting: ((message: IMessage) => void)[] = [];
  library.subscribe(destination, { ack }, (message) => {
    const waiter = waiting.shift();
    if (waiter === undefined) received.push(message);
    else waiter(message);
  });
  return async () => received.shift() ?? new Promise((resolve) => waiting.push(resolve));
}

/** Runs all steps with a library at the first URL, and returns them. The connection stays open, and may move to the other URLs. */
export async function runSteps(name: string, urls: readonly string[], queue: string): Promise<string[]> {
  const library = open(name, urls);
  opened.set(name, library);
  return Promise.race([useProtocol(library, queue), library.lost]);
}

async function useProtocol(library: Library, queue: string): Promise<string[]> {
  const steps: string[] = [];
  await library.connected();
  const { client } = library;
  const send = (destination: string, more: { body?: string; binaryBody?: Uint8Array }, kind = 'x'): Promise<void> =>
    receipted(client, (headers) =>
      library.publish({ destination, headers: Object.assign(headers, { kind }), ...more }),
    );
  steps.push(`connected with STOMP ${client.connectedVersion}`);
  const next = messages(library, queue, 'client-individual');
  const octopus = '🐙: grüße\n\\';
  await send(queue, { body: octopus }, '🐙 ü');
  const text = await next();
  check(text.body === octopus && text.headers['kind'] === '🐙 ü', 'a text arrives unchanged');
  await receipted(client, (headers) => text.ack(headers));
  steps.push('text');
  const every = Uint8Array.from({ length: 256 }, (_, i) => i);
  await send(queue, { binaryBody: every });
  const binary = await next();
  check(binary.binaryBody.join() === every.join(), 'all byte values arrive unchanged');
  await receipted(client, (headers) => binary.nack(headers));
  const again = await next();
  check(again.headers['redelivered'] === 'true', 'a message is redelivered after NACK');
  await receipted(client, (headers) => again.ack(headers));
  steps.push('binary body, redelivered after NACK');
  const transaction = client.begin();
  client.publish({ destination: queue, body: 'in it', headers: { transaction: transaction.id } });
  transaction.commit();
  const committed = await next();
  check(committed.body === 'in it', 'a committed message arrives');
  await receipted(client, (headers) => committed.ack(headers));
  steps.push('transaction');
  const large = new Uint8Array(5_000_000).fill(0xe9);
  await send(queue, { binaryBody: large });
  const much = await next();
  check(
    much.binaryBody.length === large.length && much.binaryBody.every((byte) => byte === 0xe9),
    'a body of 5 MB arrives unchanged',
  );
  await receipted(client, (headers) => much.ack(headers));
  steps.push('5 MB');
  const connections = client.connectedVersion;
  // oxlint-disable-next-line no-restricted-globals -- heart-beats are the subject
  await new Promise((resolve) => setTimeout(resolve, 4 * beatMs));
  check(client.connected && client.connectedVersion === connections, 'heart-beats keep the connection open');
  await send(queue, { body: 'before' });
  const kept = await next();
  check(kept.body === 'before', 'the connection still works');
  steps.push('heart-beats');
  return steps;
}

/** Sends and receives a message after the node was killed, and the library has connected to another one. */
export async function continueAfterKill(name: string, queue: string): Promise<string[]> {
  const library = opened.get(name)!;
  for (;;) {
    await library.connected();
    try {
      const body = await sendAndReceive(library, `${queue}-after`);
      await library.client.deactivate();
      return [body];
    } catch {
      // The connection was just lost, and the library reconnects.
      // oxlint-disable-next-line no-restricted-globals -- polls
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

async function sendAndReceive(library: Library, destination: string): Promise<string> {
  const next = messages(library, destination, 'auto');
  await receipted(library.client, (headers) => library.publish({ destination, headers, body: 'after' }));
  return (await next()).body;
}

let burst: Promise<number> | null = null;

/** Subscribes to a topic whose messages have the header `n`, and takes a millisecond for each message. */
export async function subscribeSlowly(url: string, destination: string, count: number): Promise<void> {
  const library = open('stompjs', [url]);
  await library.connected();
  let received = 0;
  let finish: (received: number) => void = () => {};
  burst = Promise.race([new Promise<number>((resolve) => (finish = resolve)), library.lost]);
  const take = (message: IMessage): void => {
    for (const endMs = performance.now() + 1; performance.now() < endMs;);
    message.ack();
    if (Number(message.headers['n']) !== received || ++received === count) finish(received);
  };
  await receipted(library.client, (headers) =>
    library.subscribe(destination, Object.assign(headers, { ack: 'client' }), take),
  );
}

/** Resolves with the number of messages that `subscribeSlowly` has got in order. */
export async function awaitBurst(): Promise<number> {
  return burst!;
}

/** Logs in. Resolves with `connected`, or with the message of the ERROR. */
export async function login(url: string, name: string, passcode: string): Promise<string> {
  return new Promise((resolve) => {
    const client: StompClient = new StompJs.Client({
      brokerURL: url,
      connectHeaders: { login: name, passcode },
      reconnectDelay: 0,
      onConnect: () => void client.deactivate().then(() => resolve('connected')),
      onStompError: ({ headers }) => void client.deactivate().then(() => resolve(headers['message'] ?? '')),
    });
    client.activate();
  });
}

/**
 * Connects while the page's intervals do not fire, which is the worst that a hidden tab does to them. Resolves with the
 * ERROR and the Close frame, or with `alive` after three heart-beats.
 */
export async function connectHidden(name: string, url: string, heartbeatStrategy: string): Promise<string[]> {
  const { setInterval } = globalThis;
  Object.assign(globalThis, { setInterval: () => 0 });
  const events: string[] = [];
  let beats = 0;
  let finish: (event: string) => void = () => {};
  const finished = new Promise<string>((resolve) => (finish = resolve));
  const settings: object = {
    ...settingsFor([url], finish),
    heartbeatOutgoing: heartbeatStrategy === 'worker' ? beatMs : 100,
    heartbeatStrategy,
    debug: (line: string) => line === '>>> PING' && ++beats === 3 && finish('alive'),
  };
  const rx = name === 'stompjs' ? null : new RxStomp.RxStomp();
  rx?.configure(settings);
  const client = rx?.stompClient ?? new StompJs.Client(settings);
  (rx ?? client).activate();
  client.onStompError = ({ headers }) => void events.push(`ERROR ${headers['message']}`);
  events.push(await finished);
  await client.deactivate();
  Object.assign(globalThis, { setInterval });
  return events;
}

/** Opens a WebSocket. Resolves with `open PROTOCOL` or `closed CODE`. */
export async function openWebSocket(url: string, protocols: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    const socket = new WebSocket(url, protocols);
    socket.onopen = () => resolve(`open ${socket.protocol}`);
    socket.onclose = ({ code }) => resolve(`closed ${code}`);
  });
}
