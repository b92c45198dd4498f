import { runInTurns } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { BrokerHistory } from '../../src/history/broker-history.ts';
import { SampleStore } from '../../src/history/sample-store.ts';
import { encodeRows, noFigures } from '../../src/history/sample.ts';
import type { FiguresEvent } from '../../src/watch/events.ts';
import { feedOf } from '../queue-feed.ts';
import type { NamedCounters } from '../queue-feed.ts';
import { RequestNetwork } from '../requests/request-network.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** Nodes that have only their histories. */
class Nodes {
  readonly world = new SimWorld(1);
  readonly network = new RequestNetwork();
  /** Returns the queues at a time since the start. */
  queues: (seconds: number) => readonly NamedCounters[] = () => [];
  readonly generations = new Map<string, number>();
  spareDiskBytes = Infinity;

  start(name: string): BrokerHistory {
    const { clock, disk } = this.world.host(name).start();
    const history = new BrokerHistory({
      clock,
      disk,
      spareDiskBytes: () => this.spareDiskBytes,
      isMaster: () => this.network.master === name,
      followQueues: () => feedOf(() => this.queues(this.world.simulation.nowMs / 1000)),
      generationOf: (host) => this.generations.get(host) ?? 0,
      readFigures: async () => ({ messages: 7, receivedPerSecond: 0.5, deliveredPerSecond: 1 }) as FiguresEvent,
      requests: this.network.join(name),
    });
    history.start();
    return history;
  }

  kill(name: string): void {
    this.network.nodes.delete(name);
    this.world.host(name).kill();
  }

  async pass(ms: number): Promise<void> {
    await this.world.simulation.runUntil(this.world.simulation.nowMs + ms);
  }
}

const busy = (seconds: number): NamedCounters => ({
  name: 'busy',
  depth: Math.floor(seconds),
  consumers: 2,
  isStream: false,
  added: 3 * seconds,
  removed: 2 * seconds,
  moved: 0,
  destroyed: 0,
});
const idle = { ...busy(0), name: 'idle', depth: 20_000, consumers: 0 };

t.test('the history has the last hour in detail, the last day in outline, and idle queues all along', async (t) => {
  const nodes = new Nodes();
  nodes.queues = (seconds) => [busy(seconds), idle, ...(seconds < 100 ? [{ ...idle, name: 'old' }] : [])];
  const history = nodes.start('a');
  await nodes.pass(26 * hourMs);
  const samples = history.ofQueue('busy', dayMs);
  const [outline, detail] = [samples.slice(1, 270), samples.slice(-359)];
  t.same(new Set(detail.map(({ spanMs }) => Math.round(spanMs / 1000))), new Set([10]));
  t.same(new Set(outline.map(({ spanMs }) => Math.round(spanMs / 60_000))), new Set([5]));
  t.same(
    new Set(samples.map((one) => `${one.consumers} ${one.inPerSecond.toFixed(1)} ${one.outPerSecond.toFixed(1)}`)),
    new Set(['2 3.0 2.0']),
  );
  t.same(
    history.ofQueue('idle', dayMs),
    samples.map(({ atMs, spanMs }) => ({
      atMs,
      spanMs,
      ...noFigures,
      depth: 20_000,
      consumedPerSecond: 0,
      destroyedPerSecond: 0,
    })),
  );
  t.same(history.ofQueue('old', dayMs), [], 'a queue that ended more than a day ago is forgotten');
  t.match(history.ofBroker(hourMs).at(-1), { messages: 7, receivedPerSecond: 0.5, deliveredPerSecond: 1 });
  t.equal(history.ofBroker(hourMs).length, 360);
});

t.test('samples take no disk space that the journal needs, and are saved when there is space again', async (t) => {
  const nodes = new Nodes();
  nodes.queues = (seconds) => [busy(seconds)];
  const history = nodes.start('a');
  const { device } = nodes.world.host('a');
  await nodes.pass(65_000);
  const saved = device.files;
  nodes.spareDiskBytes = 0;
  await nodes.pass(60_000);
  t.same(device.files, saved);
  t.equal(history.ofQueue('busy', dayMs).length, saved.length + 6, 'the charts go on');
  nodes.spareDiskBytes = 10_000;
  await nodes.pass(10_000);
  t.equal(device.files.length, saved.length + 2, 'only those that fit');
  nodes.spareDiskBytes = Infinity;
  await nodes.pass(10_000);
  t.equal(device.files.length, saved.length + 8);
});

t.test('the history outlives its master and a restart, and a node that returns fetches what it lacks', async (t) => {
  const nodes = new Nodes();
  nodes.queues = (seconds) => [busy(seconds), ...(seconds < 605 ? [idle] : [])];
  const [a, b] = [nodes.start('a'), nodes.start('b')];
  await nodes.pass(605_000);
  const before = a.ofQueue('busy', dayMs);
  nodes.kill('a');
  nodes.network.master = 'b';
  await nodes.pass(300_000);
  t.same(b.ofQueue('busy', dayMs).slice(0, before.length), before);
  t.match(b.ofQueue('idle', dayMs).at(-1), { depth: 0 }, 'a queue that the new master never saw is empty');
  const returned = nodes.start('a');
  await nodes.pass(30_000);
  const whole = b.ofQueue('busy', dayMs);
  t.same(returned.ofQueue('busy', dayMs), whole);
  for (const name of ['a', 'b']) nodes.kill(name);
  const alone = nodes.start('a');
  await nodes.pass(30_000);
  t.same(alone.ofQueue('busy', dayMs), whole, 'without a master, a node has what is on its disk');
});

t.test('samples of a clock that was ahead are replaced by those of the corrected clock', async (t) => {
  const nodes = new Nodes();
  nodes.queues = (seconds) => [busy(seconds)];
  const [a, b] = [nodes.start('a'), nodes.start('b')];
  await nodes.pass(60_000);
  nodes.world.host('a').clock.jump(hourMs);
  await nodes.pass(60_000);
  nodes.world.host('a').clock.jump(-hourMs);
  await nodes.pass(65_000);
  t.ok(a.ofQueue('busy', dayMs).at(-1)!.depth >= 170);
  t.same(b.ofQueue('busy', dayMs), a.ofQueue('busy', dayMs));
});

t.test(
  'when there are too many busy queues, samples become longer, and memory and files stay within the limit',
  async (t) => {
    const world = new SimWorld(1);
    const { clock, disk } = world.host('a').start();
    const queues = new Map(Array.from({ length: 100 }, (_, i) => [i, { ...noFigures, inPerSecond: 4 }]));
    const rows = await runInTurns(clock, encodeRows(queues));
    const store = new SampleStore(disk, 20 * rows.byteLength);
    let files: readonly string[] = [];
    void (async () => {
      for (let toMs = 10_000; toMs <= 2 * hourMs; toMs += 10_000) {
        await runInTurns(clock, store.add({ fromMs: toMs - 10_000, toMs, isComplete: false, rows }));
        await store.save(Infinity);
      }
      files = await disk.list('samples');
    })();
    await world.simulation.runUntil(hourMs);
    const samples = store.historyOf(5, 0);
    t.same([samples.length, files.length], [15, 15]);
    t.equal(Math.round(samples.reduce((sum, one) => sum + (one.inPerSecond * one.spanMs) / 1000, 0)), 4 * 7200);
  },
);

t.test('the files of samples stay until the disk has room for the sample that merges them', async (t) => {
  const world = new SimWorld(1);
  const { clock, disk } = world.host('a').start();
  const rows = await runInTurns(clock, encodeRows(new Map([[5, { ...noFigures, inPerSecond: 4 }]])));
  const store = new SampleStore(disk, 1e6);
  const add = async (fromMs: number, toMs: number, spareBytes: number): Promise<readonly string[]> => {
    await runInTurns(clock, store.add({ fromMs, toMs, isComplete: false, rows }));
    await store.save(spareBytes);
    return (await disk.list('samples')).toSorted();
  };
  await world.simulation.run(async () => {
    await add(0, 10_000, Infinity);
    const parts = await add(10_000, 20_000, Infinity);
    t.same(await add(20_000, 2 * hourMs, 0), parts);
    t.match(store.samples[0], { fromMs: 0, toMs: 20_000 });
    const later = await add(2 * hourMs, 2 * hourMs + 10_000, Infinity);
    t.same(later, ['0-20000', '20000-7200000', '7200000-7210000']);
  });
});

t.test('destroyed and moved messages are not consumed, also in merged and copied samples', async (t) => {
  const nodes = new Nodes();
  nodes.queues = (seconds) => {
    const late = Math.max(0, seconds - 1000);
    return [{ ...busy(seconds), moved: 0.25 * late, destroyed: 1.5 * late }];
  };
  const [, copy] = [nodes.start('a'), nodes.start('b')];
  await nodes.pass(2 * hourMs);
  const rates = copy
    .ofQueue('busy', dayMs)
    .map((one) =>
      [one.outPerSecond, one.consumedPerSecond, one.destroyedPerSecond].map((rate) => rate.toFixed(2)).join(' '),
    );
  t.same([rates[1], rates[8], rates.at(-1)], ['2.00 2.00 0.00', '2.00 0.25 1.50', '2.00 0.25 1.50']);
});

t.test('a virtual host that is added again starts without history, on all nodes', async (t) => {
  const nodes = new Nodes();
  const [shop, lab] = ['/queue@shop/q', '/queue@lab/q'];
  nodes.queues = () => [shop, lab].map((name) => ({ ...idle, name }));
  const histories = [nodes.start('a'), nodes.start('b')];
  const depths = (name: string): readonly (readonly number[])[] =>
    histories.map((history) => [...new Set(history.ofQueue(name, hourMs).map(({ depth }) => depth))]);
  await nodes.pass(60_000);
  nodes.generations.set('shop', 7);
  t.same(depths(shop), [[], []]);
  nodes.queues = () => [shop, lab].map((name) => ({ ...idle, name, depth: 1 }));
  await nodes.pass(60_000);
  t.same(depths(shop), [[1], [1]]);
  t.same(depths(lab)[0], [20_000, 1]);
});

t.test('the trend of a queue leaves out its delayed messages, also at a new master', async (t) => {
  const nodes = new Nodes();
  const queuesAt = (seconds: number): readonly NamedCounters[] => {
    const count = Math.floor(seconds);
    return [
      { ...idle, name: 'reminders', depth: 5 + count, delayed: 1 + count },
      { ...idle, name: 'ripening', depth: 1000, delayed: 1000 - count },
    ];
  };
  nodes.queues = queuesAt;
  const [, history] = [nodes.start('a'), nodes.start('b')];
  await nodes.pass(200_000);
  nodes.kill('a');
  nodes.network.master = 'b';
  await nodes.pass(40_000);
  const [reminders, ripening] = queuesAt(240).map((queue) => history.trendOf(queue));
  t.equal(reminders!.growth, undefined);
  t.equal(Math.round(reminders!.delayedPerSecond!), 1);
  t.match(ripening!.growth, { messages: Number });
});
