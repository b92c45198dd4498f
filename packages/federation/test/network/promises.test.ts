import t from 'tap';
import type { Consumer } from './clients.ts';
import { Judge } from './judge.ts';
import { SimBroker } from './sim-broker.ts';
import { Network } from './sim-network.ts';
import { World } from './world.ts';

/** Three brokers, of which `a` has links to both others, and a publisher at `a`. Nothing goes wrong. */
class Scene {
  readonly world = new World(1);
  readonly judge = new Judge();
  readonly network: Network<SimBroker>;
  /** The number of messages consumed at each broker during the current `send`. */
  #consumed: Record<string, number> = {};
  /** The number of messages transferred to each broker during the current `send`. */
  #passed: Record<string, number> = {};
  #count = 0;

  constructor() {
    const filter = { include: [], exclude: [] };
    const link = { from: 'a', duplex: true, filter, inFlightMax: 100, rerouteAfterMs: 1000 };
    this.network = new Network<SimBroker>(
      this.world,
      [
        { ...link, name: 'ab', to: 'b' },
        { ...link, name: 'ac', to: 'c' },
      ],
      { queues: ['/queue/q'], topics: [], networkTtl: 8, preferLocal: true },
      (_mail, _from, to) => {
        this.#passed[to.name] = (this.#passed[to.name] ?? 0) + 1;
      },
    );
    for (const name of ['a', 'b', 'c'])
      this.network.brokers.set(name, new SimBroker(name, this.network, this.judge, {}));
    for (const broker of this.network.brokers.values()) broker.start();
    this.judge.consumed = (_mail, broker) => {
      this.#consumed[broker] = (this.#consumed[broker] ?? 0) + 1;
    };
    this.pass(1000);
  }

  pass(ms: number): void {
    this.world.run(this.world.nowMs + ms);
  }

  consume(at: string, window: number, workMs: number): Consumer {
    const consumer = {
      queue: '/queue/q',
      window,
      workMs,
      selector: null,
      held: new Set<number>(),
      done: new Set<number>(),
    };
    const joined: Consumer = { ...consumer, gone: false };
    const broker = this.network.brokers.get(at)!;
    broker.consumers.push(joined);
    broker.turn();
    this.pass(500);
    return joined;
  }

  leave(at: string, consumer: Consumer): void {
    this.network.brokers.get(at)!.leave(consumer);
    this.pass(500);
  }

  /** Sends messages at `a`, one every `everyMs`, and waits for their delivery. Returns where they were consumed, and the brokers to which they were transferred. */
  send(count: number, everyMs: number): { readonly consumed: object; readonly passed: object } {
    this.#consumed = {};
    this.#passed = {};
    for (let i = 0; i < count; i++) {
      const id = `m${++this.#count}`;
      const mail = { id, destination: '/queue/q', colour: 'red', path: [], hops: 0, origin: '', to: [] } as const;
      this.network.brokers.get('a')!.propose({ type: 'enqueue', mail }, true);
      this.pass(everyMs);
    }
    this.pass(60_000);
    return { consumed: this.#consumed, passed: this.#passed };
  }
}

const sum = (counts: object): number =>
  Object.values(counts).reduce((total: number, count: number) => total + count, 0);

t.test('messages are spread over the brokers with consumers, and none goes to a broker without one', (t) => {
  const scene = new Scene();
  scene.consume('a', 5, 20);
  scene.consume('b', 5, 20);
  const first = scene.send(300, 1);
  t.equal(sum(first.consumed), 300);
  t.same(Object.keys(first.consumed).toSorted(), ['a', 'b']);
  t.same(Object.keys(first.passed), ['b'], 'no message goes to c');

  const consumer = scene.consume('c', 5, 20);
  const second = scene.send(300, 1);
  t.same(Object.keys(second.consumed).toSorted(), ['a', 'b', 'c'], 'c has a consumer now');

  scene.leave('c', consumer);
  const third = scene.send(300, 1);
  t.equal(sum(third.consumed), 300);
  t.same(Object.keys(third.passed), ['b'], 'no message goes to c after its consumer has left');
  t.end();
});

t.test('no message leaves its broker while a local consumer can take it', (t) => {
  const scene = new Scene();
  scene.consume('a', 10, 5);
  scene.consume('b', 1000, 1);
  t.same(scene.send(200, 10), { consumed: { a: 200 }, passed: {} });
  t.end();
});

t.test('messages that a consumer leaves behind go to the broker with the next consumer', (t) => {
  const scene = new Scene();
  const slow = scene.consume('b', 50, 100_000);
  t.same(scene.send(50, 1).passed, { b: 50 });
  scene.leave('b', slow);
  scene.consume('c', 10, 1);
  scene.pass(5000);
  t.equal(scene.network.brokers.get('b')!.state.queues.get('/queue/q')!.size, 0);
  t.equal(scene.network.brokers.get('a')!.state.queues.get('/queue/q')!.size, 0);
  t.end();
});
