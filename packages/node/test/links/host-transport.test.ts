import type { ForwardedMessage } from '@lockstep/core';
import { presenceIn } from '@lockstep/federation';
import type { LinkMessage } from '@lockstep/federation';
import type { Clock } from '@lockstep/kernel';
import t from 'tap';

import { HostTransport } from '../../src/links/host-transport.ts';
import type { LinkTransportEvents } from '../../src/links/link-transport.ts';

type Message = LinkMessage<ForwardedMessage>;

const clock = { atNextTurn: (callback: () => void) => callback() } as Clock;

class Bench {
  readonly sent: Message[] = [];
  readonly received: Message[] = [];
  readonly losses: string[] = [];
  readonly transport: HostTransport;
  #wire!: LinkTransportEvents;

  constructor(host: string) {
    const events: LinkTransportEvents = {
      message: (_from, message) => void this.received.push(message),
      lost: (_from, reason) => void this.losses.push(reason),
    };
    this.transport = new HostTransport(host, { clock }, events, (wire) => {
      this.#wire = wire;
      return { send: (message) => void this.sent.push(message), flush() {}, close() {} };
    });
  }

  receive(message: Message): void {
    this.#wire.message(this.transport, message);
  }
}

const close = (...creditKeys: string[]): Message => ({ type: 'closeCredit', creditKeys });
const withdraw = (...unset: string[]): Message => ({
  type: 'demand',
  announcement: { isComplete: false, brokers: [{ broker: 'b', set: [], unset }] },
});

t.test('names and general routes are plain on the wire, and belong to the host behind it', async (t) => {
  const bench = new Bench('shop');
  const [own, plain] = [withdraw('/queue@shop/q', presenceIn('shop')), withdraw('/queue/q', '')];
  bench.transport.send(own);
  bench.receive(plain);
  t.same([bench.sent, bench.received], [[plain], [own]]);
});

t.test('the topics of a shared lane are plain on the wire too', async (t) => {
  const bench = new Bench('shop');
  const [own, plain] = ['/topic@shop/order.>', '/topic/order.>'].map((topic): Message => ({
    type: 'taken',
    upTo: 1,
    refused: [],
    shared: [{ topics: [topic], numbers: [1] }],
  }));
  bench.transport.send(own!);
  bench.receive(plain!);
  t.same([bench.sent, bench.received], [[plain], [own]]);
});

t.test('a name of another host ends the link instead of losing its mark', async (t) => {
  for (const [host, name] of [
    ['shop', '/queue@blog/q'],
    ['shop', '/queue/q'],
    ['/', '/queue@blog/q'],
  ] as const) {
    const bench = new Bench(host);
    bench.transport.send(close(name));
    t.same(bench.sent, []);
    t.match(bench.losses, [/another virtual host/]);
  }
});

t.test('a message whose destination can have no mark does not reach the default host', async (t) => {
  for (const destination of ['bare', '/queue/q,bare']) {
    const bench = new Bench('shop');
    bench.receive({ type: 'pass', creditKey: null, message: { destination } as ForwardedMessage });
    t.same(bench.received, []);
    t.match(bench.losses, [/has no prefix/]);
  }
});
