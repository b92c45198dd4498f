import t from 'tap';

import { parseBrokerUri } from '../../src/connection/broker-uri.ts';
import { ClientConnection } from '../../src/connection/client-connection.ts';
import { ClientParser } from '../../src/connection/client-parser.ts';
import type { ClientClock, ClientStream, StreamHandlers } from '../../src/connection/streams.ts';

/** An event loop with the phases of Node.js: timers, input, and the end of the turn. */
class EventLoop implements ClientClock {
  handlers: StreamHandlers | null = null;
  #nowMs = 0;
  readonly #timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  readonly #atTurnEnd: (() => void)[] = [];

  monotonicMs(): number {
    return this.#nowMs;
  }

  setTimer(delayMs: number, callback: () => void) {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  atTurnEnd(callback: () => void): void {
    this.#atTurnEnd.push(callback);
  }

  /** Blocks for that time, in which `input` arrives. Then runs until nothing is left to do. */
  resumeAfter(ms: number, input = ''): void {
    this.#nowMs += ms;
    for (const timer of this.#timers) if (timer.dueMs <= this.#nowMs && this.#timers.delete(timer)) timer.callback();
    if (input !== '') this.handlers!.data(Buffer.from(input));
    while (this.#atTurnEnd.length > 0) this.#atTurnEnd.shift()!();
  }
}

t.test('after a blocked event loop, the client reads the waiting input before it gives up its broker', async (t) => {
  const loop = new EventLoop();
  const start = (handlers: StreamHandlers): void => void (loop.handlers = handlers);
  const stream = { start, write: () => true, cork() {}, uncork() {}, destroy() {} } as unknown as ClientStream;
  const times = { clock: loop, heartBeatMs: 10_000, connectTimeoutMs: 3000 };
  const options = { network: { connect: async () => stream }, login: null, passcode: null, ...times };
  const opening = ClientConnection.open(parseBrokerUri('tcp://one:1').brokers[0]!, options, new ClientParser());
  await Promise.resolve();
  loop.resumeAfter(4000, 'CONNECTED\nversion:1.2\nheart-beat:10000,10000\n\n\0');
  const losses: string[] = [];
  (await opening).listen({ frame() {}, closed: ({ message }) => losses.push(message) });
  loop.resumeAfter(23_000, '\n');
  t.same(losses, []);
  loop.resumeAfter(20_000);
  t.same(losses, ['one:1 stopped sending heart-beats']);
});
