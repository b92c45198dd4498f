import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import type { Test } from 'tap';
import { lostCommand } from '../../src/model/commands/encoder.ts';
import { linkCommand, receiveMessageCommand } from '../../src/model/commands/links.ts';
import type { LinkEntry } from '../../src/model/commands/links.ts';
import { beginRecordsCommand } from '../../src/model/commands/streams.ts';
import { Broker, seriesInHost, receivedSeriesKey } from '../../src/index.ts';
import type { BrokerOptions, ForwardedMessage, TransferRefusal, RefusedNumber, SeriesId } from '../../src/index.ts';
import { Bench, deliveries, newMessage, send, settle, subscribe, tags } from '../support/test-bench.ts';

const here = { broker: 'a', incarnation: 7 };
const peer = { broker: 'b', incarnation: 3 };
const receivedSeries: SeriesId = { ...peer, link: 'l', opened: 5 };

/** A broker `a` with a series open to `b` over the link `l`. */
class LinkedBench extends Bench {
  readonly series: SeriesId;

  constructor(options: Partial<BrokerOptions> = {}, isOld = false) {
    super(options, 1, isOld);
    this.enter({ type: 'setIncarnation', after: 0, self: here }, { type: 'openSeries', link: 'l', peer });
    this.series = { ...here, link: 'l', opened: this.applied };
  }

  enter(...entries: readonly LinkEntry[]): void {
    this.log.propose(entries.map((entry) => linkCommand(entry)));
    this.rest();
  }

  bind(queue: string, ...positions: readonly number[]): void {
    const messages = positions.map((position) => ({ queue, position, creditKey: queue }));
    this.enter({ type: 'bind', link: 'l', messages });
  }

  /**
   * Binds a message of /queue/q. The entry's `SeriesNote` says that the series had reached the number `last` before.
   */
  bindAfter(last: number, position: number): void {
    const messages = [{ queue: '/queue/q', position, creditKey: null }];
    const note = { series: this.series, last, lastRefused: 0, topics: [] };
    this.log.propose([linkCommand({ type: 'bind', link: 'l', messages }, note)]);
    this.rest();
  }

  settleSeries(upTo: number, ...refused: readonly RefusedNumber[]): void {
    this.enter({ type: 'settleSeries', series: this.series, upTo, refused });
  }

  /** Adds what a repair leaves of a damaged entry, and returns its position. */
  lose(): number {
    this.log.propose([lostCommand]);
    this.rest();
    return this.applied;
  }

  /** Receives a transfer. Returns the deliveries to local sessions. */
  takeOver(number: number, message: Partial<ForwardedMessage>, refusal: TransferRefusal | null = null): string[] {
    const route = { path: ['b'], origin: '', to: [], timestampMs: 500 };
    const whole = { destination: '/queue/q', ...newMessage(`m${number}`), ...route, ...message };
    const command = { type: 'takeOver', series: receivedSeries, number, settled: 0, refusal, message: whole } as const;
    this.log.propose([receiveMessageCommand(command, whole.destination, this.now)]);
    return deliveries(this.rest());
  }

  /** Checks that a snapshot restores the same state and refers to the same records. */
  check(t: Test): void {
    const positions = new Set<number>();
    const copy = new Broker(this.options);
    const restore = copy.restore((position) => {
      t.notOk(positions.has(position), 'each record is referred to once');
      positions.add(position);
    });
    for (const chunk of this.broker.replica.snapshot()) restore.write(chunk);
    restore.finish([]);
    t.equal(copy.replica.digest(), this.broker.replica.digest());
    t.equal(copy.replica.storeBytes, this.broker.replica.storeBytes);
    t.same(positions, this.records.positions);
  }

  depth(queue: string): number {
    return this.broker.status.describeQueue(queue).depth;
  }
}

t.test('a bound message is not delivered locally, and is deleted once the receiver has it', async (t) => {
  const bench = new LinkedBench();
  bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
  const [first, second] = [...bench.records.positions] as [number, number];
  bench.bind('/queue/q', first);
  bench.check(t);
  const { depth, bound, dispatch } = bench.broker.status.describeQueue('/queue/q');
  t.match({ depth, bound, ready: dispatch?.ready }, { depth: 2, bound: [{ link: 'l', messages: 1 }], ready: 1 });
  t.match(bench.broker.status.queues(), [{ depth: 2, unsettled: 1 }]);
  t.match(bench.broker.status.describeMessage(first), {
    holder: { state: 'bound' },
    bound: { link: 'l', broker: 'b' },
  });
  t.same(
    [...bench.broker.replica.messages()].map(({ position }) => position),
    [first, second],
  );
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 2']);
  bench.bind('/queue/q', first);
  // Entries that a new master proposes again have no effect.
  bench.enter({ type: 'openSeries', link: 'l', peer }, { type: 'setIncarnation', after: 0, self: here });
  bench.settleSeries(1);
  t.same([...bench.records.positions], [second]);
  bench.check(t);
});

t.test('messages that the receiver refuses or never accepts return to their old places', async (t) => {
  const bench = new LinkedBench();
  for (const body of ['1', '2', '3', '4']) bench.do(send('p', '/queue/q', body, { priority: body === '3' ? 9 : 4 }));
  bench.bind('/queue/q', ...(bench.records.positions as Set<number>));
  bench.settleSeries(3, { number: 1, reason: 'destination' }, { number: 2, reason: 'message' });
  t.same(bench.records.positions.size, 3, 'the third message was transferred');
  bench.check(t);
  bench.enter({ type: 'endSeries', series: bench.series, received: 3, refused: [] });
  bench.check(t);
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 1', 'c/1 2 again #2', 'c/1 4']);
});

t.test('a record shared by two queues is deleted after a consumer and a link have settled it', async (t) => {
  const bench = new LinkedBench();
  bench.do(send('p', '/queue/q,/queue/r', '1'));
  const [position] = [...bench.records.positions] as [number];
  bench.bind('/queue/q', position);
  bench.check(t);
  const delivered = bench.do(subscribe('c', 1, '/queue/r'));
  bench.do(settle('c', 1, 'ack', tags(delivered)));
  t.equal(bench.records.positions.size, 1);
  bench.settleSeries(1);
  t.equal(bench.records.positions.size, 0);
  t.equal(bench.broker.replica.storeBytes, 0);
});

t.test('a transferred message is accepted once and in order, and a refused one is not stored', async (t) => {
  const bench = new LinkedBench();
  bench.enter({ type: 'beginReceived', series: receivedSeries });
  bench.do(subscribe('c', 1, '/queue/q'));
  t.same(bench.takeOver(2, {}), []);
  t.same(bench.takeOver(1, {}), ['c/1 m1']);
  t.same(bench.takeOver(1, {}), []);
  t.same(bench.takeOver(2, {}, 'destination'), []);
  t.same(bench.takeOver(3, { attributes: newMessage('', { priority: 8 }).attributes }), ['c/1 m3']);
  t.equal(bench.records.positions.size, 2);
  bench.enter({ type: 'endReceived', series: receivedSeries });
  t.same(bench.takeOver(4, {}), []);
  bench.check(t);
});

t.test('a fetched message is stored once for each destination, and a refused one leaves its id unused', async (t) => {
  const bench = new LinkedBench();
  bench.enter({ type: 'beginReceived', series: receivedSeries });
  bench.do(subscribe('c', 1, '/topic/t'));
  const fetched = { fetchedId: 'x' };
  bench.takeOver(1, fetched, 'destination');
  bench.takeOver(2, fetched);
  bench.takeOver(3, { ...fetched, redelivered: true });
  bench.takeOver(4, { fetchedId: 'y', redelivered: true });
  bench.takeOver(5, { ...fetched, destination: '/queue/r' });
  bench.takeOver(6, { ...fetched, destination: '/queue@shop/q' });
  t.same([bench.depth('/queue/q'), bench.depth('/queue/r'), bench.depth('/queue@shop/q')], [2, 1, 1]);
  const topic = { ...fetched, destination: '/topic/t', origin: 'b/3' };
  t.same(bench.takeOver(7, { ...topic, to: [['a', 1]] }), ['c/1 m7']);
  t.same(bench.takeOver(8, { ...topic, to: [['a', 2]] }), []);
  bench.check(t);
});

t.test('the ids of fetched messages are bounded, and displace no id of a producer', async (t) => {
  const bench = new LinkedBench({ duplicateIdsMax: 3 });
  bench.enter({ type: 'beginReceived', series: receivedSeries });
  const { duplicateIds } = bench.broker.replica.state;
  const sent = { destination: '/queue/q', id: '1', timestampMs: bench.now };
  duplicateIds.admit(sent);
  for (let number = 1; number <= 10; number++) bench.takeOver(number, { fetchedId: String(number) });
  t.equal(bench.depth('/queue/q'), 10);
  t.ok(duplicateIds.isDuplicate(sent));
  t.same([duplicateIds.length, duplicateIds.displaced.byHost.size, duplicateIds.listFull(bench.now)], [4, 0, []]);
  bench.check(t);
});

t.test('a topic message is stored for each broker with demand until that broker has it', async (t) => {
  const bench = new LinkedBench();
  bench.do(subscribe('c', 1, '/topic/t'));
  t.same(deliveries(bench.do(send('p', '/topic/t', '0'))), ['c/1 0']);
  t.equal(bench.records.positions.size, 0);
  const demandOf = (broker: string): LinkEntry => {
    const interest = { destination: '/topic/>', broker, since: [1, 1, 1] as const, durable: false };
    return { type: 'interests', changes: [{ destination: '/topic/>', broker, interest }] };
  };
  bench.enter(demandOf('b'), demandOf('z'));
  t.same(deliveries(bench.do(send('p', '/topic/t', '1'))), ['c/1 1']);
  const [position] = [...bench.records.positions] as [number];
  bench.check(t);
  bench.enter({ type: 'bindTopic', link: 'l', messages: [{ position, to: ['b'] }] });
  bench.check(t);
  // The message takes another route as well. A receiver detects the duplicate by its number.
  bench.enter({ type: 'reroute', series: bench.series }, { type: 'reroute', series: bench.series });
  bench.check(t);
  bench.enter({ type: 'bindTopic', link: 'l', messages: [{ position, to: ['z'] }] });
  bench.settleSeries(2, { number: 1, reason: 'destination' });
  t.equal(bench.records.positions.size, 1, 'the copy for b on the other route is left');
  bench.enter({ type: 'bindTopic', link: 'l', messages: [{ position, to: ['b'] }] });
  bench.settleSeries(3);
  t.equal(bench.records.positions.size, 0);
  t.equal(bench.broker.replica.storeBytes, 0);
  bench.check(t);
});

t.test('a topic message that arrives twice is delivered once, but forwarded again', async (t) => {
  const bench = new LinkedBench();
  bench.enter({ type: 'beginReceived', series: receivedSeries });
  bench.do(subscribe('c', 1, '/topic/t'));
  const route = { destination: '/topic/t', origin: 'o/1' };
  t.same(bench.takeOver(1, { ...route, to: [['a', 1]] }), ['c/1 m1']);
  t.equal(bench.records.positions.size, 0);
  t.same(bench.takeOver(2, { ...route, to: [['a', 1]] }), []);
  t.same(bench.takeOver(3, { ...route, to: [['z', 9], ['a', 2]] }), ['c/1 m3']); // prettier-ignore
  t.same(bench.takeOver(4, { ...route, to: [['z', 10]] }), []);
  t.equal(bench.records.positions.size, 2);
  bench.check(t);
});

t.test('a broker without links stores neither topic messages nor the state of links', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/topic/t', '1'));
  const bytes = [...bench.broker.replica.snapshot()].reduce((sum, chunk) => sum + chunk.length, 0);
  t.ok(bytes < 100, `${bytes} bytes`);
  t.equal(bench.records.positions.has(1 as LogPosition), false);
});

t.test('a transfer is found by message id and by number, even after a snapshot', async (t) => {
  const bench = new LinkedBench();
  bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'), send('p', '/queue/q', '3'));
  const [taken, refused, here] = [...bench.records.positions] as [number, number, number];
  bench.bind('/queue/q', taken, refused);
  bench.settleSeries(2, { number: 2, reason: 'destination' });
  const { broker, series } = bench;
  const route = { series, broker: 'b', number: 1, position: taken };
  t.same(broker.replica.transfersOf(taken), { links: [route], mayHaveForgotten: false });
  t.same([broker.replica.transfersOf(refused).links, broker.replica.transfersOf(here).links], [[], []]);

  bench.takeOver(1, {});
  const received = bench.applied;
  bench.takeOver(2, {}, 'message');
  t.same(
    [broker.replica.idOfTransfer({ ...receivedSeries }, 1), broker.replica.idOfTransfer(receivedSeries, 2)],
    [received, null],
  );

  const restore = broker.restore(() => {});
  for (const chunk of broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.same(broker.replica.transfersOf(taken), { links: [route], mayHaveForgotten: true });
  t.same(broker.replica.idOfTransfer(receivedSeries, 1), received);
  t.same(broker.replica.transfersOf(bench.applied + 1), { links: [], mayHaveForgotten: false });
});

t.test('a lost entry costs the receiver no later message, and only one gap is accepted', async (t) => {
  const bench = new LinkedBench();
  bench.takeOver(1, {});
  bench.lose();
  for (const number of [1, 3, 4, 6, 5]) bench.takeOver(number, {});
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 m1', 'c/1 m3', 'c/1 m4', 'c/1 m5']);
  bench.check(t);
});

t.test('a lost entry does not make the sender delete a message that it has not transferred', async (t) => {
  for (const lost of ['message', 'topic message', 'bind']) {
    const bench = new LinkedBench();
    bench.do(send('p', '/queue/q', 'transferred'), send('p', '/queue/q', 'unsent'));
    const [first, second] = [...bench.records.positions] as [number, number];
    const position = bench.lose();
    if (lost === 'message') bench.bind('/queue/q', position, first, second);
    else if (lost === 'topic message') {
      bench.enter({ type: 'bindTopic', link: 'l', messages: [{ position, to: ['b'] }] });
      bench.bind('/queue/q', first, second);
    } else {
      bench.bindAfter(1, first);
      bench.settleSeries(2);
      bench.bindAfter(2, second);
    }
    bench.enter({ type: 'endSeries', series: bench.series, received: 2, refused: [] });
    t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 unsent'], lost);
    bench.check(t);
  }
});

t.test(
  'after a lost entry, messages that an older version has bound without a note stay, and are marked',
  async (t) => {
    const bench = new LinkedBench();
    bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'));
    const [, second] = [...bench.records.positions] as [number, number];
    bench.lose();
    bench.bind('/queue/q', second);
    bench.settleSeries(1);
    bench.broker.replica.linkRecovery.finish(bench.now, { isEndLost: false, records: new Set() });
    t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 1 again', 'c/1 2 again']);
    bench.check(t);
  },
);

t.test('a noted number that no message has used is free again for the later messages', async (t) => {
  const bench = new LinkedBench();
  bench.do(send('p', '/queue/q', '1'), send('p', '/queue/q', '2'), send('p', '/queue/q', '3'));
  const [first, second, third] = [...bench.records.positions] as [number, number, number];
  bench.lose();
  bench.bindAfter(0, first);
  // This entry finds no message, but the master has counted a number for it.
  bench.bindAfter(1, first);
  bench.bindAfter(2, second);
  bench.bindAfter(2, third);
  bench.settleSeries(3, { number: 2, reason: 'destination' });
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 2']);
  t.same([...bench.records.positions], [second]);
  bench.check(t);
});

t.test('what was received before the virtual hosts were separated is not accepted again', async (t) => {
  const bench = new LinkedBench({}, true);
  const { links } = bench.broker.replica.state;
  bench.takeOver(1, { destination: '/topic@shop/t', origin: 'b/3', to: [['a', 1]] });
  t.notOk(links.separatesHosts);
  bench.log.isOld = false;
  bench.log.propose([beginRecordsCommand('x')]);
  const series = seriesInHost(receivedSeries, 'shop');
  bench.enter(
    { type: 'beginReceived', series },
    { type: 'openSeries', link: 'm', peer: { ...peer, hostMark: '@shop' } },
  );
  t.same(links.received.get(receivedSeriesKey(series))?.progress, {
    id: series,
    received: 1,
    ended: true,
    refused: [],
  });
  t.same(links.bound.get('m')?.series.peer, { ...peer, hostMark: '@shop' });
  bench.check(t);
  t.same(
    [1, 2].map((number) => links.noteSeen('/topic@shop/t', 'b/3', number, 'b/l')),
    [false, true],
  );
});

/** Version 0.4.0 counts for all hosts together, so each host gets every second number. */
t.test('a host that gets only some numbers of an origin recognises the copies of a broken link', async (t) => {
  const bench = new LinkedBench();
  const { links } = bench.broker.replica.state;
  const countNew = (route: string, from: number, count: number, topic = '/topic@shop/t'): number =>
    Array.from({ length: count }, (_, i) => links.noteSeen(topic, 'b/3', 2 * (from + i), route)).filter(Boolean).length;
  t.equal(countNew('direct', 1, 30_000), 30_000);
  t.equal(countNew('direct', 26_001, 4000), 0, 'after a release');

  // The link breaks while 4,000 copies are on their way, of which 100 have arrived. Later messages take the detour
  // before the missing copies do.
  t.equal(countNew('detour', 33_901, 5000), 5000);
  t.equal(countNew('stranger', 30_001, 3900, '/topic@blog/t'), 3900);
  t.equal(countNew('detour', 29_901, 4000), 3900, 'after a detour');
  t.equal(countNew('detour', 38_901, 60_000), 60_000);
  t.equal(countNew('direct', 30_001, 3900), 0, 'after the return of the link');
  for (const { ranges } of links.seen.values()) t.ok(ranges.length <= 25_000, `${ranges.length} ranges`);

  bench.takeOver(1, { destination: '/topic@shop/t', origin: 'b/3', path: ['b', 'c'], to: [['a', 1]] });
  t.equal(links.seen.get('b/3@shop')?.routes.get('b/l b,c'), 1);
  bench.check(t);
});
