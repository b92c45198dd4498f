// The spool of slow subscribers, and the marks of gaps.
import { deepStrictEqual } from 'node:assert';

import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { SpoolBlocks } from '../src/edge/topics/spool-blocks.ts';
import type { BrokerEffect, BrokerOptions, Effect, SpoolPort } from '../src/index.ts';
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
  capacityBytes = (): number => this.capacity;
  isOpenTo = (destination: string): boolean => destination !== '/topic/limited';

  write(file: number, blocks: readonly Uint8Array[], done: (isWritten: boolean) => void): void {
    this.files.set(file, blocks);
    for (const { length } of blocks) this.writtenBytes += length;
    this.pending.push(() => done(true));
  }

  read(file: number, index: number, done: (block: Uint8Array | null) => void): void {
    const block = this.files.get(file)![index]!;
    this.pending.push(() => done(this.isBroken ? null : block));
  }

  get storedBytes(): number {
    return [...this.files.values()].flat().reduce((sum, { length }) => sum + length, 0);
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
    while (this.spool.pending.length > 0 || this.bench.broker.needsTurn) {
      this.spool.pending.shift()?.();
      this.effects.push(...this.bench.do());
    }
  }

  /** The node is short of memory. */
  evict(): void {
    this.bench.broker.edge.evictTopics();
    this.do();
  }

  /** The memory that the node counts for all subscribers. */
  get heldBytes(): number {
    return [...this.bench.broker.edge.topicBytesBySession().values()].reduce((sum, bytes) => sum + bytes, 0);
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
  consume(name: string, rounds = Infinity, outcome: 'ack' | 'return' = 'ack'): void {
    for (let round = 0; round < rounds; round++) {
      const tags = this.deliveriesOf(name).map(({ tag }) => tag);
      const open = tags.slice(this.#settled.get(name) ?? 0);
      if (open.length === 0) return;
      this.#settled.set(name, tags.length);
      this.do(settle(name, 1, outcome, open));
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

t.test('a subscriber may stand still for as long as its messages have room', async (t) => {
  const scene = new Scene();
  scene.do(subscribe('frozen', 1, topic, 1), subscribe('lost', 1, topic, 1));
  scene.publish(0, 200);
  for (let hour = 0; hour < 3; hour++) scene.pass(3_600_000);
  scene.do(end('lost', 'lost'));
  scene.consume('frozen');
  t.same([scene.closed, scene.seenBy('frozen'), scene.spool.files.size], [{}, range(0, 200), 0]);
});

t.test('delivered messages keep no room, although they share their blocks with waiting ones', async (t) => {
  const scene = new Scene();
  scene.spool.capacity = 4 * mebibyte;
  scene.do(subscribe('quiet', 1, '/topic/quiet', 1), subscribe('busy', 1, topic, 20));
  scene.publish(0, 50, '/topic/quiet');
  scene.publish(0, 160);
  let storedBytes = 0;
  for (let round = 0; round < 100; round++) {
    scene.publish(50 + round, 51 + round, '/topic/quiet');
    scene.publish(160 + 20 * round, 180 + 20 * round);
    scene.consume('busy', 1);
    storedBytes = Math.max(storedBytes, scene.spool.storedBytes);
  }
  for (const name of ['quiet', 'busy']) scene.consume(name);
  t.same([scene.closed, scene.seenBy('quiet'), scene.seenBy('busy')], [{}, range(0, 150), range(0, 2160)]);
  t.ok(storedBytes < scene.spool.capacity, `the files had up to ${storedBytes} bytes`);
  t.equal(scene.spool.files.size, 0);
});

t.test('a block ends even if sifting keeps it small', async (t) => {
  const scene = new Scene();
  scene.do(subscribe('s', 1, topic));
  scene.publish(0, 1);
  const record = { message: scene.deliveriesOf('s')[0]!.message, ownNumber: 0, from: 0 };
  scene.spool.capacity = 0;
  // One reader never takes the first message, and another takes each later one at once.
  const blocks = new SpoolBlocks(scene.spool, (_block, index) => index === 0);
  const first = blocks.append(record, 'published');
  first.readers++;
  for (let i = 0; i < 2000; i++) {
    const block = blocks.append(record, 'published');
    block.readers++;
    blocks.release(block);
    blocks.flush();
  }
  t.equal(first.length, 1024);
});

t.test(
  'when the room ends, those that have taken nothing for ten minutes go first, and no more than needed',
  async (t) => {
    for (const [minutes, expected] of [
      [9, ['large']],
      [11, ['idle']],
    ] as const) {
      const scene = new Scene();
      const sizes = { idle: 2, large: 4, small: 1 };
      scene.do(...Object.keys(sizes).map((name) => subscribe(name, 1, `/topic/${name}`, 1)));
      for (let i = 0; i < 80; i++)
        for (const [name, size] of Object.entries(sizes)) scene.publish(i * size, (i + 1) * size, `/topic/${name}`);
      for (let minute = 0; minute < minutes; minute++) {
        for (const name of ['large', 'small']) scene.consume(name, 1);
        scene.pass(60_000);
      }
      scene.spool.capacity = 4 * mebibyte;
      for (let second = 0; second < 10; second++) {
        scene.pass(1000);
        scene.do();
      }
      t.same(Object.keys(scene.closed), expected);
    }
  },
);

t.test('a node that is short of memory moves backlogs and unsettled messages to the disk, once', async (t) => {
  const scene = new Scene({ topicBacklogBytesMax: 16 * mebibyte });
  const names = range(0, 5);
  scene.do(...names.map((name) => subscribe(name, 1, topic, 200)));
  scene.publish(0, 400);
  const relieve = (): void => {
    const effects: BrokerEffect[] = [];
    scene.bench.broker.edge.relieveTopics('lagging', 0, effects);
    t.same(effects, []);
  };
  relieve();
  scene.evict();
  scene.pass(60_000);
  relieve();
  t.ok(scene.heldBytes < 400_000, `${scene.heldBytes} bytes are left of 4 MB`);
  t.ok(scene.spool.writtenBytes < 4 * mebibyte, 'one copy is written');
  scene.publish(400, 410);
  scene.consume('0', 1, 'return');
  for (const name of names) scene.consume(name);
  t.same(scene.seenBy('0'), [...range(0, 200), ...range(0, 410)]);
  for (const name of names.slice(1)) t.same(scene.seenBy(name), range(0, 410));
  scene.pass(1000);
  t.same([scene.closed, scene.spool.files.size, scene.bench.broker.edge.nextTimerMs], [{}, 0, Infinity]);
});

t.test('the messages of a session without room for its output stay where they can be moved', async (t) => {
  const scene = new Scene();
  const { edge } = scene.bench.broker;
  scene.do(subscribe('s', 1, topic, 1000), subscribe('s', 2, '/topic/limited', 1000));
  edge.holdUpTopics(session('s'), true);
  scene.publish(0, 100);
  scene.publish(100, 101, '/topic/limited');
  t.same(scene.seenBy('s'), ['100']);
  edge.holdUpTopics(session('s'), false);
  scene.do();
  t.same(scene.seenBy('s'), ['100', ...range(0, 100)]);
});

t.test('whatever subscribers and the memory do, each gets its messages in order, and no file stays', async (t) => {
  const destinations = ['/topic/a', '/topic/a', '/topic/b', '/topic/*'];
  const step = fc.tuple(
    fc.constantFrom('a', 'a', 'b', 'b', 'ack', 'ack', 'return', 'evict', 'pass', 'end', 'tight'),
    fc.nat(destinations.length - 1),
    fc.integer({ min: 1, max: 60 }),
  );
  const run = (steps: readonly (readonly [string, number, number])[], capacity: number): void => {
    let share = 0;
    const scene = new Scene({ memoryShare: () => share });
    scene.spool.capacity = capacity * mebibyte;
    scene.do(...destinations.map((to, i) => subscribe(`${i}`, 1, to, 1 + 30 * i)));
    const sent = destinations.map((): string[] => []);
    const ended = new Set<string>();
    let next = 0;
    for (const [action, who, count] of steps) {
      const name = `${who}`;
      if (action === 'evict') scene.evict();
      else if (action === 'pass') scene.pass(1000);
      else if (action === 'tight') share = 0.6 - share;
      else if (action === 'a' || action === 'b') {
        for (const [i, to] of destinations.entries())
          if (to.endsWith(action) || to.endsWith('*')) sent[i]!.push(...range(next, next + count));
        scene.publish(next, (next += count), `/topic/${action}`);
      } else if (ended.has(name) || name in scene.closed) continue;
      else if (action !== 'end') scene.consume(name, 1 + (count % 3), action as 'ack' | 'return');
      else if (count < 20) {
        ended.add(name);
        scene.do(end(name, 'lost'));
      }
    }
    for (const [i, expected] of sent.entries()) {
      if (!ended.has(`${i}`) && !(`${i}` in scene.closed)) scene.consume(`${i}`);
      const seen = [...new Set(scene.seenBy(`${i}`))];
      const isWhole = !ended.has(`${i}`) && !(`${i}` in scene.closed);
      deepStrictEqual(seen, isWhole ? expected : expected.slice(0, seen.length));
    }
    if (2 * next * 10_500 < scene.spool.capacity) deepStrictEqual(scene.closed, {});
    scene.pass(1000);
    deepStrictEqual([scene.spool.files.size, scene.bench.broker.edge.nextTimerMs], [0, Infinity]);
  };
  const steps = fc.array(step, { minLength: 20, maxLength: 60 });
  await fc.assert(fc.property(steps, fc.constantFrom(2, 4, 8, 40), run), { numRuns: isShortRun ? 5 : 150 });
  t.pass();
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
