import t from 'tap';
import { ByteWriter } from '../src/model/commands/byte-writer.ts';
import { writeBind } from '../src/model/commands/declarations.ts';
import type { SubscriptionOptions } from '../src/index.ts';
import { Bench, deliveries, end, everywhere, replies, send, session, subscribe } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const options: SubscriptionOptions = { browser: false, noLocal: false, retroactive: false, durableName: 'n' };
const queue = '/dsub/n';

/** Without `owner`, the request has the form of an earlier version. */
function durable(of: string, owner?: string, topic = '/topic/t'): UnsentRequest {
  return {
    ...(subscribe(of, 1, topic) as Extract<UnsentRequest, { type: 'subscribe' }>),
    options: owner === undefined ? options : { ...options, owner },
  };
}

const endDurable = (of: string): UnsentRequest => ({ type: 'endDurable', session: session(of), durableName: 'n' });

t.test('a durable subscription belongs to the user who created it until it is deleted', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(durable('c', 'ann'))), ['c']);
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
  bench.do(end('c', 'clean'));
  t.same(replies(bench.do(durable('d', 'bob'))), ['d']);
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
  bench.do(end('d', 'clean'), durable('e', 'bob', '/topic/u'), end('e', 'clean'));
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann', 'a new topic does not change the owner');
  bench.do(endDurable('f'));
  t.equal(bench.broker.replica.durableOwnerOf(queue), null);
  bench.changeMaster();
  bench.rest();
  t.equal(bench.broker.replica.durableOwnerOf(queue), null, 'the next master does not restore the owner');
  bench.do(durable('g', 'bob'));
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'bob');
});

t.test('the owner of a durable subscription is not listed as a queue or binding', async (t) => {
  const bench = new Bench();
  bench.do(durable('c', 'ann'));
  t.same([...bench.broker.status.queueNames()], [queue]);
  t.same(
    bench.broker.replica.bindings().map((one) => one.queue),
    [queue],
  );
  t.same(
    bench.broker.edge.subscriptions(null).map(({ destination }) => destination),
    [queue],
  );
  t.same(deliveries(bench.do(send('p', '/topic/t', '1'))), ['c/1 1']);
});

t.test('the owner of a durable subscription survives a change of master and a snapshot', async (t) => {
  const bench = new Bench();
  bench.ask(durable('c', 'ann'));
  bench.changeMaster();
  t.same(replies(bench.rest()), ['c'], 'the next master writes the subscription');
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
  const restore = bench.broker.restore(() => {});
  for (const chunk of [...bench.broker.replica.snapshot()]) restore.write(chunk);
  restore.finish([]);
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
});

t.test('a durable subscription without an owner belongs to the next user with a login', async (t) => {
  const bench = new Bench();
  bench.do(durable('c'), end('c', 'clean'));
  t.equal(bench.broker.replica.durableOwnerOf(queue), null);
  bench.do(durable('guest', ''), end('guest', 'clean'));
  t.equal(bench.broker.replica.durableOwnerOf(queue), null);
  bench.do(durable('d', 'ann'));
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
  const other = new Bench();
  other.do(durable('guest', ''));
  t.equal(
    other.broker.replica.durableOwnerOf(queue),
    '',
    'a client without a login owns the subscription that it created',
  );
});

function claiming(of: string, owner: string, ownerGroups: readonly string[], isSuccessor: boolean): UnsentRequest {
  const request = subscribe(of, 1, '/topic/t') as Extract<UnsentRequest, { type: 'subscribe' }>;
  return { ...request, options: { ...options, owner, ownerGroups, isSuccessor } };
}

function visit(bench: Bench, of: string, owner: string, groups: readonly string[], isSuccessor = true): void {
  bench.do(claiming(of, owner, groups, isSuccessor));
  bench.do(end(of, 'clean'));
}

t.test('claims have the latest groups of the owner and its successors, and keep their order', async (t) => {
  const bench = new Bench();
  visit(bench, 'a', 'ann', ['shop'], false);
  visit(bench, 'b', 'root', ['ops'], false);
  visit(bench, 'c', 'bob', ['web', 'shop']);
  visit(bench, 'd', 'ann', []);
  const claims = [
    { login: 'ann', groups: [] },
    { login: 'bob', groups: ['shop', 'web'] },
  ];
  t.strictSame(bench.broker.replica.durableClaimsOf(queue), claims);
  const restore = bench.broker.restore(() => {});
  for (const chunk of [...bench.broker.replica.snapshot()]) restore.write(chunk);
  restore.finish([]);
  t.strictSame(bench.broker.replica.durableClaimsOf(queue), claims);
});

t.test('the owner keeps a subscription with a large backlog when it changes the topic', async (t) => {
  const bench = new Bench();
  visit(bench, 'a', 'ann', ['shop']);
  bench.do(...Array.from({ length: 4001 }, () => send('p', '/topic/t', 'x')));
  bench.pass(60_000);
  t.same(replies(bench.do(durable('b', 'ann', '/topic/u'))), ['b']);
  t.same(bench.broker.replica.durableClaimsOf(queue), [{ login: 'ann', groups: ['shop'] }]);
});

t.test('the claims to a durable subscription are limited, and end with it', async (t) => {
  const bench = new Bench();
  for (let i = 0; i < 20; i++) visit(bench, `c${i}`, `user${i}`, ['shop']);
  t.equal(bench.broker.replica.durableClaimsOf(queue).length, 16);
  bench.do(endDurable('last'));
  t.same(bench.broker.replica.durableClaimsOf(queue), []);
});

t.test('an owner is deleted unless a durable subscription uses it', async (t) => {
  const bench = new Bench(everywhere({ deleteIdle: 10_000 }));
  const out = new ByteWriter(0);
  writeBind(out, { kind: 'durable-owner', queue, login: 'ann' }, bench.now);
  bench.log.propose([out.view(0, out.length)]);
  bench.rest();
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
  bench.pass(3000);
  t.equal(bench.broker.replica.durableOwnerOf(queue), null);
  bench.do(durable('c', 'ann'));
  bench.pass(60_000);
  t.equal(bench.broker.replica.durableOwnerOf(queue), 'ann');
});

t.test('durableChange tells whether a SUBSCRIBE creates, replaces or keeps a durable subscription', async (t) => {
  const bench = new Bench();
  const change = (topic: string): string => {
    const request = durable('x', 'ann', topic) as Parameters<typeof bench.broker.edge.durableChange>[0];
    return bench.broker.edge.durableChange(request, '');
  };
  t.equal(change('/topic/t'), 'new');
  bench.do(durable('c', 'ann'));
  t.same([change('/topic/t'), change('/topic/u')], ['none', 'moved']);
});

t.test('a guest can use the same client-id as a client with a login', async (t) => {
  const bench = new Bench();
  const claim = (of: string, more: object = {}): UnsentRequest => ({
    type: 'claim',
    session: session(of),
    clientId: 'billing',
    ...more,
  });
  t.same(replies(bench.do(claim('guest', { isGuest: true }), claim('c', { login: 'ann' }))), ['guest', 'c']);
  t.same(replies(bench.do(claim('other', { login: 'bob' }))), ['other client-id-in-use']);
});
