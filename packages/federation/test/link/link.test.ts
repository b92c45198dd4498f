import t from 'tap';
import { faultTexts } from '../../src/protocol/link-fault.ts';
import { BenchStore } from './bench-store.ts';
import { connect, disconnect, Side, talk } from './link-bench.ts';

const want = { credit: 10, durable: false, selectors: null };

function pair(): readonly [paris: Side, lyon: Side] {
  const paris = new Side(new BenchStore('paris'), true);
  const lyon = new Side(new BenchStore('lyon'), false);
  lyon.demand.own.setDemand('/queue/q', want);
  return [paris, lyon];
}

t.test('a bound message is transferred once, and the sender deletes it after the receiver has stored it', (t) => {
  const [paris, lyon] = pair();
  paris.step({ type: 'tick' });
  t.ok(paris.wantsToConnect);
  connect(paris, lyon);
  t.ok(paris.link.isSending);
  paris.bind('a', 'b');
  t.same(paris.stored, ['a', 'b'], 'the sender keeps the messages until they are stored');
  talk(paris, lyon);
  t.same([paris.stored, lyon.stored], [[], ['a', 'b']]);
  t.match(paris.link.details, { state: 'open', peer: 'lyon', bound: 0, handedOver: 2, taken: 0, lastError: null });
  t.match(lyon.link.details, { peer: 'paris', handedOver: 0, taken: 2 });
  t.end();
});

t.test('the counters of a link never decrease when its connection breaks', (t) => {
  const [paris, lyon] = pair();
  for (let times = 1; times <= 3; times++) {
    connect(paris, lyon);
    paris.bind('a', 'b');
    talk(paris, lyon);
    t.match([paris.link.details, lyon.link.details], [{ handedOver: times * 2 }, { taken: times * 2 }]);
    disconnect(paris, lyon);
    t.match([paris.link.details, lyon.link.details], [{ handedOver: times * 2 }, { taken: times * 2 }]);
  }
  t.end();
});

t.test('messages are transferred exactly once if the connection breaks at any point and both masters change', (t) => {
  for (let after = 0; after < 12; after++) {
    let [paris, lyon] = pair();
    connect(paris, lyon);
    paris.bind('a', 'b', 'c');
    let steps = 0;
    talk(paris, lyon, () => ++steps > after);
    disconnect(paris, lyon);
    // New masters know only what is committed.
    paris = new Side(paris.state, true);
    lyon = new Side(lyon.state, false);
    lyon.demand.own.setDemand('/queue/q', want);
    connect(paris, lyon);
    t.same([paris.stored, lyon.stored], [[], ['a', 'b', 'c']], `broken after ${after} messages`);
  }
  t.end();
});

t.test('bound messages without demand return to their queue when the link reconnects', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  paris.bind('a', 'b');
  // Only the first message arrives.
  talk(paris, lyon, () => lyon.stored.length === 1);
  disconnect(paris, lyon);
  lyon.demand.own.setDemand('/queue/q', null);
  connect(paris, lyon);
  t.same([paris.stored, lyon.stored], [['b'], ['a']]);
  t.notOk([...paris.state.queues.get('/queue/q')!.values()][0]!.bound, 'the message is no longer bound');
  t.end();
});

t.test('a broker refuses a link to itself, and links to two brokers of one name', (t) => {
  const [paris] = pair();
  connect(paris, new Side(new BenchStore('paris'), false));
  t.same(paris.closed, [faultTexts['same-id']]);
  t.match(
    paris.link.details,
    { state: 'waiting', lastError: { reason: faultTexts['same-id'] } },
    'the status of the link has the reason',
  );
  const [other, lyon] = pair();
  other.isTwin = true;
  connect(other, lyon);
  t.same(other.closed, [faultTexts.twin]);
  t.end();
});

t.test('a link closes if either broker returns with an older state but the same incarnation', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  paris.bind('a');
  talk(paris, lyon);
  const [oldParis, oldLyon] = [paris.state.copy(), lyon.state.copy()];
  paris.bind('b', 'c');
  talk(paris, lyon);
  disconnect(paris, lyon);
  const forgetful = new Side(oldLyon, false);
  connect(paris, forgetful);
  t.same(paris.closed, [faultTexts['peer-went-back']]);
  const copy = new Side(oldParis, true);
  connect(copy, lyon);
  t.same(copy.closed, [faultTexts['we-went-back']]);
  t.end();
});

t.test('a broker that is restored with a new incarnation gets a new series', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  paris.bind('a');
  talk(paris, lyon);
  const backup = lyon.state.copy();
  paris.bind('b');
  talk(paris, lyon);
  disconnect(paris, lyon);
  backup.incarnation = 2;
  const restored = new Side(backup, false);
  restored.demand.own.setDemand('/queue/q', want);
  connect(paris, restored);
  paris.bind('c');
  talk(paris, restored);
  t.same(restored.stored, ['a', 'c']);
  t.same(paris.closed, []);
  t.end();
});

t.test('messages bound to one broker stay bound while another broker answers in its place', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  paris.bind('a');
  disconnect(paris, lyon);
  const nice = new Side(new BenchStore('nice'), false);
  nice.demand.own.setDemand('/queue/q', want);
  connect(paris, nice);
  t.same(paris.closed, [faultTexts['bound-to-another']]);
  t.same([paris.stored, nice.stored], [['a'], []]);
  connect(paris, lyon);
  t.same(lyon.stored, ['a'], 'the messages are transferred when the first broker returns');
  t.end();
});

t.test('a refused destination is retried after increasing delays, and its messages return to their queue', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  lyon.refuses = 'destination';
  paris.bind('a');
  talk(paris, lyon);
  t.same([paris.stored, lyon.stored], [['a'], []]);
  t.notOk(paris.link.passes('/queue/q', 1));
  t.ok(paris.link.passes('/queue/other', 1));
  t.equal(paris.link.nextMs, 1000);
  paris.nowMs = 1000;
  paris.step({ type: 'tick' });
  t.ok(paris.link.passes('/queue/q', 1), 'the destination is tried again');
  paris.bind('b');
  talk(paris, lyon);
  t.equal(paris.link.nextMs, 3000);
  t.end();
});

t.test('a message is dropped if the remote broker reports its destination as gone', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  lyon.refuses = 'gone';
  paris.bind('reply');
  talk(paris, lyon);
  t.same([paris.stored, lyon.stored, paris.state.dropped], [[], [], ['reply']]);
  t.end();
});

t.test('only the message that repeatedly breaks the connection counts as refused', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  paris.bind('poison', 'b');
  for (let i = 0; i < 3; i++) {
    disconnect(paris, lyon, 1);
    if (i < 2) {
      for (const side of [paris, lyon]) side.step({ type: 'connected' });
      talk(paris, lyon, () => paris.outbox.some(({ type }) => type === 'handOver'));
    }
  }
  connect(paris, lyon);
  const [poison, good] = [...paris.state.queues.get('/queue/q')!.values()];
  t.match(
    [poison, good],
    [
      { bound: false, refusals: 1 },
      { bound: false, refusals: 0 },
    ],
  );
  t.end();
});

t.test('a link that cannot connect, or breaks soon each time, reconnects after increasing delays', (t) => {
  for (const heldMs of [null, 5]) {
    const [paris, lyon] = pair();
    /** Breaks the link after `ms`, or before it connects if null. Returns the delay until the next attempt. */
    const wait = (ms: number | null): number => {
      paris.nowMs = Math.max(paris.nowMs, paris.link.nextMs);
      paris.step({ type: 'tick' });
      if (ms !== null) connect(paris, lyon);
      paris.nowMs += ms ?? 0;
      disconnect(paris, lyon);
      return paris.link.nextMs - paris.nowMs;
    };
    for (const most of [100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000]) {
      const ms = wait(heldMs);
      t.ok(ms >= most / 2 && ms <= most, `${ms} of ${most} ms`);
    }
    t.ok(wait(10_000) <= 100, 'a link that has lasted reconnects soon');
  }
  t.end();
});

t.test('a paused link closes its connection, and reconnects when it is resumed', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  paris.step({ type: 'pause' });
  t.same([paris.link.state, paris.closed], ['paused', ['paused']]);
  paris.nowMs = 1e9;
  paris.step({ type: 'tick' });
  t.notOk(paris.wantsToConnect);
  paris.step({ type: 'connected' });
  t.same([paris.link.state, paris.closed], ['paused', ['paused', 'paused']], 'a connection that opens late is closed');
  paris.step({ type: 'resume' });
  paris.step({ type: 'tick' });
  t.ok(paris.wantsToConnect);
  t.end();
});

t.test('a link stays within its credit for each destination, and its window in total', (t) => {
  const [paris, lyon] = pair();
  lyon.room = 3;
  connect(paris, lyon);
  t.equal(paris.link.capacityFor('/queue/q', paris.nowMs), 3);
  t.equal(paris.link.capacityFor('/queue/other', paris.nowMs), 0, 'a destination without demand has no credit');
  paris.link.reserve('/queue/q', 10, paris.nowMs);
  t.equal(paris.link.capacityFor('/queue/q', paris.nowMs), 2);
  const slow = new Side(new BenchStore('slow'), true, { bytesPerSecondMax: 100, inFlightMax: 2 });
  const [, other] = pair();
  connect(slow, other);
  t.equal(slow.link.capacityFor('/queue/q', slow.nowMs), 2);
  slow.link.reserve('/queue/q', 150, slow.nowMs);
  t.equal(slow.link.freeWindow(slow.nowMs), 0, 'the bytes of this second are used up');
  t.ok(slow.link.nextMs > 500 && slow.link.nextMs < 520);
  slow.nowMs = slow.link.nextMs;
  slow.step({ type: 'tick' });
  t.equal(slow.link.freeWindow(slow.nowMs), 1);
  t.end();
});

t.test('messages that the log of the receiver did not accept are requested again after increasing delays', (t) => {
  const [paris, lyon] = pair();
  connect(paris, lyon);
  lyon.losesProposals = true;
  paris.bind('a', 'b');
  talk(paris, lyon);
  const waits: number[] = [];
  for (let i = 0; i < 7; i++) {
    waits.push(lyon.link.nextMs - lyon.nowMs);
    lyon.nowMs = lyon.link.nextMs;
    lyon.step({ type: 'tick' });
    t.match(lyon.outbox, [{ type: 'progress', progress: { received: 0 } }]);
    talk(paris, lyon);
  }
  t.same(waits, [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
  lyon.losesProposals = false;
  lyon.nowMs = lyon.link.nextMs;
  lyon.step({ type: 'tick' });
  talk(paris, lyon);
  t.same([paris.stored, lyon.stored], [[], ['a', 'b']]);
  t.end();
});

t.test('credit that was reserved in a released series is available in the next one', (t) => {
  const [paris, lyon] = pair();
  lyon.room = 1;
  connect(paris, lyon);
  paris.link.reserve('/queue/q', 10, paris.nowMs);
  t.equal(paris.link.capacityFor('/queue/q', paris.nowMs), 0);
  paris.state.series = null;
  paris.step({ type: 'tick' });
  talk(paris, lyon);
  t.equal(paris.link.capacityFor('/queue/q', paris.nowMs), 1);
  t.end();
});
