import t from 'tap';
import { defaultPolicy } from '../src/index.ts';
import type { SubscriptionOptions } from '../src/index.ts';
import { Bench, deliveries, everywhere, send, settle, subscribe, tags, unsubscribe } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const options: SubscriptionOptions = { browser: false, noLocal: false, retroactive: true, durableName: null };

function retroactive(of: string, subscription: number, topic: string, prefetch = 1000): UnsentRequest {
  return {
    ...(subscribe(of, subscription, topic, prefetch) as Extract<UnsentRequest, { type: 'subscribe' }>),
    options,
  };
}

t.test('a retroactive subscriber gets the retained messages first, then new ones', async (t) => {
  const bench = new Bench(everywhere({ retain: 2 }));
  bench.do(...['1', '2', '3'].map((body) => send('p', '/topic/t', body)));
  bench.do(send('p', '/topic/u', 'other'));
  t.same(deliveries(bench.do(subscribe('plain', 1, '/topic/t'))), []);
  const effects = bench.do(retroactive('c', 1, '/topic/t'), send('c', '/topic/t', '4'));
  t.same(
    deliveries(effects).filter((line) => line.startsWith('c')),
    ['c/1 2', 'c/1 3', 'c/1 4'],
  );
  t.match(
    effects.find(({ type }) => type === 'deliver'),
    { message: { destination: '/topic/t' } },
  );
  t.same(deliveries(bench.do(unsubscribe('plain', 1), send('p', '/topic/t', '5'))), ['c/1 5']);
  t.equal(bench.records.positions.size, 3, 'the records of other messages are deleted');
});

t.test(
  'a retroactive subscriber gets no more messages than the policy retains, before the master removes any',
  async (t) => {
    let retained = 3;
    const bench = new Bench({ policyOf: () => ({ ...defaultPolicy, retain: retained }) });
    bench.do(...['1', '2', '3'].map((body) => send('p', '/topic/t', body)));
    retained = 2;
    t.same(deliveries(bench.do(retroactive('c', 1, '/topic/t'))), ['c/1 2', 'c/1 3']);
  },
);

t.test('the prefetch window of a retroactive subscriber limits retained and new messages', async (t) => {
  const bench = new Bench(everywhere({ retain: 3 }));
  bench.do(...['1', '2', '3'].map((body) => send('p', '/topic/t', body)));
  let effects = bench.do(retroactive('c', 1, '/topic/>', 1));
  const got = deliveries(effects);
  bench.do(send('p', '/topic/t', '4', { persistence: 'no' }));
  for (let i = 0; i < 6; i++) {
    effects = bench.do(settle('c', 1, 'ack', tags(effects)));
    got.push(...deliveries(effects));
  }
  t.same(got, ['c/1 1', 'c/1 2', 'c/1 3', 'c/1 4']);
});

t.test('a retroactive subscriber gets a message of its node that is neither stored nor new', async (t) => {
  const bench = new Bench(everywhere({ retain: 1 }));
  bench.do(send('p', '/topic/t', 'old'));
  t.equal(deliveries(bench.do(send('p', '/topic/t', 'last'), retroactive('c', 1, '/topic/t'))).at(-1), 'c/1 last');
});

t.test('retained messages survive a change of master', async (t) => {
  let retained = 2;
  const { policyOf } = everywhere({});
  const bench = new Bench({ policyOf: (destination) => ({ ...policyOf(destination), retain: retained }) });
  bench.do(send('p', '/topic/t', '1'), send('p', '/topic/t', '2'));
  bench.changeMaster();
  bench.rest();
  t.same(deliveries(bench.do(retroactive('c', 1, '/topic/t'))), ['c/1 1', 'c/1 2']);
  retained = 0;
  bench.do(unsubscribe('c', 1), send('p', '/topic/t', '3'));
  t.same(deliveries(bench.do(retroactive('c', 2, '/topic/t'))), []);
  t.equal(bench.records.positions.size, 0);
});
