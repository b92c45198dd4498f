// oxlint-disable-next-line import/no-nodejs-modules -- it counts objects of this process, and touches nothing outside
import { queryObjects } from 'node:v8';
import t from 'tap';
import { Consumer } from '../src/master/dispatch/consumer.ts';
import { clientDestination } from '../src/model/destinations/client-id.ts';
import { MasterBench, attachedConsumer } from './support/master-bench.ts';
import { Bench, end, replies, session } from './support/test-bench.ts';
import type { Effect } from '../src/index.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const claim = (of: string, clientId: string): UnsentRequest => ({ type: 'claim', session: session(of), clientId });
const claimAs = (of: string, clientId: string, login: string): UnsentRequest => ({
  type: 'claim',
  session: session(of),
  clientId,
  login,
});
const confirm = (of: string): UnsentRequest => ({ type: 'confirmClient', session: session(of) });

/** Replies, and `SESSION?` for each session whose client is checked for life. */
function outcomes(effects: readonly Effect[]): string[] {
  return [...replies(effects), ...effects.flatMap((one) => (one.type === 'contested' ? [`${one.session}?`] : []))];
}

t.test('a client-id is refused to a second session while the first client is alive', async (t) => {
  const bench = new Bench();
  t.same(outcomes(bench.do(claim('s1', 'ann'), claim('s2', 'bob'))), ['s1', 's2']);
  t.same(outcomes(bench.do(claim('s3', 'ann'))), ['s1?']);
  t.same(outcomes(bench.do(confirm('s1'))), ['s3 client-id-in-use']);
  t.same(bench.broker.status.queues(), [], 'the client-id is not listed as a queue');
});

t.test('a session waits for the client-id of a silent client until that disconnects', async (t) => {
  const bench = new Bench();
  bench.do(claim('s1', 'ann'));
  t.same(outcomes(bench.do(claim('s2', 'ann'))), ['s1?']);
  t.same(outcomes(bench.do(claim('s3', 'ann'))), ['s1?']);
  t.same(outcomes(bench.do(end('s3', 'clean'))), []);
  t.same(outcomes(bench.do(end('s1', 'lost'))), ['s2']);
  t.same(outcomes(bench.do(claim('s4', 'ann'))), ['s2?']);
  t.same(outcomes(bench.do(confirm('s1'))), [], 'an answer from an ended session is ignored');
  t.same(outcomes(bench.do(confirm('s2'))), ['s4 client-id-in-use']);
});

t.test('only a session with the same login can take over a client-id', async (t) => {
  const bench = new Bench();
  bench.do(claimAs('s1', 'billing', "o'hara"));
  t.same(
    outcomes(bench.do(claimAs('s2', 'billing', 'eve'))),
    ['s2 client-id-in-use'],
    'the first client is not checked for another login',
  );
  t.same(
    outcomes(bench.do(claim('s3', 'billing'))),
    ['s3 client-id-in-use'],
    'the first client is not checked for a session without a login',
  );
  t.same(outcomes(bench.do(claimAs('s4', 'billing', "o'hara"))), ['s1?']);
  t.same(outcomes(bench.do(end('s1', 'lost'))), ['s4']);
  bench.changeMaster();
  bench.rest();
  t.same(outcomes(bench.do(claimAs('s5', 'billing', 'eve'))), ['s5 client-id-in-use'], 'a new master knows the login');
  t.same(outcomes(bench.do(claimAs('s6', 'billing', "o'hara"))), ['s4?']);
});

t.test('another login gets a client-id in the turn in which its owner has left', async (t) => {
  const bench = new Bench();
  bench.do(claimAs('s1', 'pooled', 'shop'));
  t.same(outcomes(bench.do(end('s1', 'clean'), claimAs('s2', 'pooled', 'warehouse'))), ['s2']);
  t.same(outcomes(bench.do(end('s2', 'lost'), claim('s3', 'pooled'))), ['s3']);
});

t.test('the master forgets the client-ids of sessions that have ended', async (t) => {
  const bench = new Bench();
  const connect = (name: string): string[] => outcomes(bench.do(claim(name, `client-${name}`)));
  connect('s1');
  const before = queryObjects(Consumer);
  for (let i = 2; i < 50; i++) {
    t.same(connect(`s${i}`), [`s${i}`]);
    bench.do(end(`s${i}`, i % 2 === 0 ? 'clean' : 'lost'));
  }
  t.equal(queryObjects(Consumer), before);
});

t.test('a session keeps its client-id over a change of master', async (t) => {
  const bench = new Bench();
  bench.do(claim('s1', 'ann'));
  bench.do(claim('s2', 'ann'));
  t.same(outcomes([...bench.changeMaster(), ...bench.rest()]), ['s2 overloaded']);
  t.same(outcomes(bench.do(claim('s3', 'ann'))), ['s1?']);
  bench.do(confirm('s1'));
  t.same(outcomes(bench.do(end('s1', 'clean'), claim('s4', 'ann'))), ['s4']);
});

t.test('a new master decides about a client-id after its earlier node has attached or lost its lease', async (t) => {
  for (const comes of [true, false]) {
    const bench = new MasterBench();
    const a = bench.node('a');
    a.subscribe(1, clientDestination('ann'));
    bench.rest();
    bench.changeMaster();
    const b = bench.node('b');
    const answers = (): unknown[] => (bench.rest().get('b') ?? []).filter(({ type }) => type === 'subscribed');
    b.subscribe(7, clientDestination('ann'));
    t.same(answers(), []);
    t.same(bench.mastership.awaitedNodes, ['a']);
    if (comes) {
      a.attach([attachedConsumer(1, clientDestination('ann'))]);
      t.same(answers(), [], 'the client at node a may still be alive');
      t.ok(a.sendToMaster({ type: 'ownerConnected', consumer: 1 }));
      t.match(answers(), [{ consumer: 7, refusal: { code: 'client-id-in-use' } }]);
    } else {
      bench.mastership.expireLease('a', false);
      t.match(answers(), [{ consumer: 7, refusal: null }]);
      a.attach([attachedConsumer(1, clientDestination('ann'))]);
      const messages = bench.rest().get('a') ?? [];
      t.match(
        messages.at(-1),
        { type: 'subscribed', consumer: 1, refusal: { code: 'client-id-in-use' } },
        'the client at node a has lost its client-id',
      );
    }
  }
});
