// The spool of slow subscribers, and the marks of gaps.
import t from 'tap';

import type { BrokerOptions, Effect, SpoolPort } from '../src/index.ts';
import { Bench, bodyOf, end, everywhere, send, session, settle, subscribe, withOptions } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const topic = '/topic/t';
const mebibyte = 2 ** 20;
/** With its header, each message takes about 10 kB. */
const padding = ' '.repeat(5000);

/** Files in memory, whose operations end when the test lets them. */
class TestSpool implements SpoolPort {
  readonly memoryBytes = mebibyte;
  readonly files = new Map<number, readonly Uint8Array[]>();
  readonly pending: (() => void)[] = [];
  capacity = 100 * mebibyte;
  writtenBytes = 0;
  isBroken = false;
  reading = '';
  capacityBytes = (): number => this.capacity;
  isOpenTo = (destination: string): boolean => destination !== '/topic/limited';
  isReading = (id: string): boolean => id === this.reading;

  write(file: number, blocks: readonly Uint8Array[], done: (isWritten: boolean) => void): void {
    this.files.set(file, blocks);
    for (const { length } of blocks) this.writtenBytes += length;
    this.pending.push(() => done(true));
  }

  read(file: number, index: number, done: (block: Uint8Array | null) => void): void {
    const block = this.files.get(file)![index]!;
    this.pending.push(() => done(this.isBroken ? null : block));
  }

  remove(file: number): void {
    if (!this.files.delete(file)) throw new Error(`the file ${file} is removed twice`);
  }
}

type Delivery = Extract<Effect, { type: 'deliver' }>;

/** A broker with a spool, and all that its subscribers have got. */
class Scene {
  readonly spool = new TestSpool();
  readonly bench: Bench;
  readonly effects: Effect[] = [];
  readonly #settled = new Map<string, number>();
  missed = 0;

  constructor(options: Partial<BrokerOptions> = {}) {
    const onTopicDrop: BrokerOptions['onTopicDrop'] = (_topic, _cause, _who, count = 1) => void (this.missed += count);
    this.bench = new Bench({ spool: this.spool, topicBacklogBytesMax: 400_000, onTopicDrop, ...options });
  }

  /** Makes the requests, and completes all reads and writes. */
  do(...requests: UnsentRequest[]): void {
    this.effects.push(...this.bench.do(...requests));
    while (this.spool.pending.length > 0) {
      this.spool.pending.shift()!();
      this.effects.push(...this.bench.do());
    }
  }

  pass(ms: number): void {
    this.effects.push(...this.bench.pass(ms));
  }

  publish(from: number, to: number, destination = topic, sender = 'p'): void {
    for (let i = from; i < to; i++) this.do(send(sender, destination, `${i}${padding}`));
  }

  deliveriesOf(name: string): readonly Delivery[] {
    return this.effects.filter((one): one is Delivery => one.type === 'deliver' && one.session === name);
  }

  /** The numbers that the subscriber has got, each with `!` if it follows a gap. */
  seenBy(name: string): readonly string[] {
    return this.deliveriesOf(name).map(({ message, isGap }) => `${isGap ? '!' : ''}${bodyOf(message).trim()}`);
  }

  /** Acknowledges what the subscriber has got, up to that many times. */
  consume(name: string, rounds = Infinity): void {
    for (let round = 0; round < rounds; round++) {
      const tags = this.deliveriesOf(name).map(({ tag }) => tag);
      const open = tags.slice(this.#settled.get(name) ?? 0);
      if (open.length === 0) return;
      this.#settled.set(name, tags.length);
      this.do(settle(name, 1, 'ack', open));
    }
  }

  get closed(): Record<string, string> {
    const closings = this.effects.filter((one) => one.type === 'closeSession');
    return Object.fromEntries(closings.map((one) => [one.session, one.message]));
  }
}

function range(from: number, to: number): readonly string[] {
  return Array.from({ length: to - from }, (_, i) => `${from + i}`);
}

t.test('slow subscribers get a whole burst in order, from one copy', async (t) => {
  const scene = new Scene();
  const names = range(0, 20);
  scene.do(...names.map((name) => subscribe(name, 1, topic, 25)));
  scene.publish(0, 300);
  t.match(scene.bench.broker.edge.topics(), [{ waitingMessages: 20 * 275 }]);
  for (const name of names) scene.consume(name, Number(name) % 10);
  scene.publish(300, 400);
  for (const name of names) scene.consume(name);
  scene.publish(400, 410);
  for (const name of names) t.same(scene.seenBy(name), range(0, 410));
  t.ok(scene.spool.writtenBytes > 2 * mebibyte && scene.spool.writtenBytes < 4 * mebibyte, 'one copy is written');
  t.same([scene.closed, scene.spool.files.size, scene.bench.broker.edge.nextTimerMs], [{}, 0, Infinity]);
});

t.test('each subscriber gets its own messages from the spool, unchanged', async (t) => {
  const filterOf: BrokerOptions['filterOf'] = () => ({ matches: (message) => Number(bodyOf(message)) % 2 === 0 });
  const scene = new Scene({ filterOf });
  scene.do(
    subscribe('fast', 1, '/topic/>'),
    subscribe('all', 1, '/topic/>', 5),
    subscribe('even', 1, topic, 5, mebibyte, { selector: 'even' }),
    withOptions(subscribe('local', 1, '/topic/>', 5), { noLocal: true }),
  );
  scene.publish(0, 100);
  scene.publish(100, 150, '/topic/other');
  scene.publish(150, 200, topic, 'local');
  scene.do(send('p', topic, '200', { duplicateId: 'id', priority: 7, group: 'g', ttlMs: 60_000 }));
  scene.publish(201, 250);
  for (const name of ['all', 'even', 'local']) scene.consume(name);
  const contentOf = (name: string): unknown =>
    scene.deliveriesOf(name).map(({ message }) => {
      const { position, volatileId, destination, timestampMs, envelope, headerBlock, attributes } = message;
      const bytes = Buffer.from(headerBlock).toString() + bodyOf(message);
      return JSON.stringify([position, volatileId, destination, timestampMs, envelope, attributes, bytes]);
    });
  t.same(contentOf('all'), contentOf('fast'));
  t.same(
    scene.seenBy('even'),
    [...range(0, 100), ...range(150, 250)].filter((number) => Number(number) % 2 === 0),
  );
  t.same(scene.seenBy('local'), [...range(0, 150), ...range(200, 250)]);
});

t.test('beyond the limit, a subscriber that neither reads nor acknowledges for 30 s is disconnected', async (t) => {
  const scene = new Scene();
  scene.spool.reading = 'reading';
  scene.do(...['frozen', 'reading', 'slow'].map((name) => subscribe(name, 1, topic, 1)));
  scene.do(subscribe('within', 1, '/topic/quiet', 1));
  scene.publish(0, 30, '/topic/quiet');
  scene.publish(0, 200);
  scene.pass(28_000);
  t.same(scene.closed, {});
  scene.consume('slow', 1);
  scene.pass(28_000);
  t.same(Object.keys(scene.closed), ['frozen']);
  t.match(scene.closed['frozen'], /does not keep up, and its client has neither read nor acknowledged/);
  t.equal(scene.missed, 199);
  scene.do(end('reading', 'lost'), end('slow', 'clean'));
  t.equal(scene.spool.files.size, 0);
});

t.test('when the room ends, the subscriber that is furthest behind goes first', async (t) => {
  const scene = new Scene();
  scene.do(subscribe('far', 1, topic, 10), subscribe('near', 1, topic, 10));
  scene.publish(0, 400);
  scene.consume('near', 25);
  scene.spool.capacity = 2 * mebibyte;
  scene.pass(1000);
  t.same(Object.keys(scene.closed), ['far']);
  t.match(scene.closed['far'], /limits.topicSpoolBytes/);
  scene.consume('near');
  t.same(scene.seenBy('near'), range(0, 400));
});

t.test('a subscriber whose messages cannot be read gets an ERROR, and no later message', async (t) => {
  const scene = new Scene();
  scene.do(subscribe('s', 1, topic, 10));
  scene.publish(0, 200);
  scene.spool.isBroken = true;
  scene.consume('s');
  scene.pass(1000);
  t.match(scene.closed['s'], /disk has lost/);
  t.same(scene.seenBy('s'), range(0, 200 - scene.missed));
});

t.test('restricted users, policies and a spool without room leave the limit as it is', async (t) => {
  const scene = new Scene();
  scene.do({ ...subscribe('restricted', 1, topic, 1), isRestricted: true } as UnsentRequest);
  scene.do(subscribe('limited', 1, `${topic},/topic/limited`, 1));
  scene.publish(0, 50);
  scene.spool.capacity = 0;
  scene.do(subscribe('late', 1, topic, 1));
  scene.publish(0, 50);
  t.same([Object.keys(scene.closed), scene.spool.writtenBytes], [['restricted', 'limited', 'late'], 0]);
});

t.test('a node that is short of memory spools early, and its readers hold only their share', async (t) => {
  const scene = new Scene({ memoryShare: () => 0.6, topicBacklogBytesMax: 16 * mebibyte });
  const names = range(0, 8);
  scene.do(...names.map((name) => subscribe(name, 1, topic, 150)));
  scene.publish(0, 500);
  scene.consume('0', 1);
  t.ok(scene.seenBy('0').length < 150 + 70, 'an eighth of 4 MiB is held');
  scene.pass(60_000);
  for (const name of names) scene.consume(name);
  for (const name of names) t.same(scene.seenBy(name), range(0, 500));
});

t.test('a pull waits for the disk', async (t) => {
  const scene = new Scene();
  scene.do({ ...subscribe('s', 1, topic), firstPull: 0 } as UnsentRequest);
  scene.publish(0, 150);
  scene.effects.length = 0;
  const pull = { type: 'pull', session: session('s'), subscription: 1, wait: 0 } as const;
  for (let i = 0; i < 150; i++) {
    const before = scene.seenBy('s').length;
    scene.effects.push(...scene.bench.do(pull));
    if (scene.seenBy('s').length === before) scene.do();
  }
  t.same([scene.seenBy('s'), scene.effects.filter(({ type }) => type === 'pulledNothing')], [range(0, 150), []]);
});

t.test('the message behind dropped ones has the mark of a gap, also when it comes again', async (t) => {
  for (const [slowSubscriber, expected] of [
    ['drop-oldest', ['0', '!8', '!8', '9', '10', '11']],
    ['drop-newest', ['0', '1', '1', '2', '!10', '11']],
  ] as const) {
    const scene = new Scene({ topicBacklogBytesMax: 25_000, ...everywhere({ slowSubscriber }) });
    scene.spool.capacity = 0;
    scene.do(subscribe('s', 1, topic, 1));
    scene.publish(0, 10);
    scene.consume('s', 1);
    scene.do(settle('s', 1, 'requeue', [2]));
    scene.consume('s');
    scene.publish(10, 12);
    scene.consume('s');
    t.same(scene.seenBy('s'), expected);
  }
});

t.test('an expired message passes the mark on, and causes none', async (t) => {
  const scene = new Scene();
  scene.do(withOptions(subscribe('s', 1, topic, 1), { pendingMessagesMax: 4 }));
  for (const number of range(0, 6)) scene.do(send('p', topic, number, '24'.includes(number) ? { ttlMs: 10 } : null));
  scene.pass(100);
  scene.consume('s');
  t.same(scene.seenBy('s'), ['0', '!3', '5']);
});
