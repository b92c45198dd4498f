import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { Broker, branchesPerOwnerMax, Replica } from '../src/index.ts';
import type { BranchAction, BranchOrder, BranchStatus, Effect, OperatorAction } from '../src/index.ts';
import { checkAccounts } from '../src/state/queues/present-messages.ts';
import {
  Bench,
  deliveries,
  end,
  everywhere,
  newMessage,
  noRecords,
  RecordSet,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
  unsubscribe,
  withOptions,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const [orders, invoices] = ['/queue/orders', '/queue/invoices'];
const name = { host: '/', login: 'shop', xid: 'x' };

function order(of: string, action: BranchAction, xid = 'x', login = 'shop'): UnsentRequest {
  const branch = { ...name, login, xid, action, part: session(of), cause: action === 'leave' ? 'refused' : '' };
  return { type: 'commit', session: session(of), sends: [], settlements: [], branch };
}

/** `sends`: `DESTINATION BODY`. `acked`: tags of the subscription 1. */
function prepare(of: string, sends: readonly string[], acked: readonly number[] = [], xid = 'x'): UnsentRequest {
  return {
    ...order(of, 'prepare', xid),
    sends: sends.map((one) => ({ destination: one.split(' ')[0]!, message: newMessage(one.split(' ')[1]!) })),
    settlements: acked.length === 0 ? [] : [{ subscription: 1, outcome: 'ack', tags: acked }],
  } as UnsentRequest;
}

function independent(...names: readonly string[]): UnsentRequest[] {
  return names.map((one) => ({ type: 'beginIndependent', session: session(one) }));
}

function statusOf(bench: Bench, xid = 'x'): BranchStatus {
  return bench.broker.replica.branches.statusOf({ ...name, xid });
}

function decide(bench: Bench, action: OperatorAction): Effect[] {
  bench.broker.master!.queueAdmin!.decideBranch(bench.broker.replica.branches.listUnfinished()[0]!.position, action);
  return bench.rest();
}

/** The relay `r` has prepared to turn an order into two invoices, which `i` waits for. */
function prepared(options: ConstructorParameters<typeof Bench>[0] = {}): { bench: Bench; tag: number } {
  const bench = new Bench({ checksInvariants: true, ...options });
  bench.do(...independent('r', 'm'), subscribe('i', 1, invoices));
  const [tag] = tags(bench.do(send('p', orders, 'order'), subscribe('r', 1, orders)));
  bench.do(prepare('r', [`${invoices} one`, `${invoices} two`], [tag!]));
  return { bench, tag: tag! };
}

/** Continues from a snapshot in a new process. `change` works on the state before it. */
function restart(bench: Bench, change: (broker: Broker) => void = () => {}): void {
  change(bench.broker);
  const next = new Broker({ ...bench.options, run: `after ${bench.applied}` });
  const records = new RecordSet();
  const restore = next.restore((position) => records.retain(position));
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(next.replica.digest(), bench.broker.replica.digest());
  t.same(records.positions, bench.records.positions);
  bench.replaceBroker(next);
}

function isBalanced(bench: Bench): boolean {
  return [...checkAccounts(bench.broker.replica.state)].every((imbalance) => imbalance === null);
}

t.test('a prepared branch hides its messages and keeps what it has acknowledged', async (t) => {
  const { bench, tag } = prepared();
  t.equal(statusOf(bench), 'prepared');
  t.same(deliveries(bench.do(end('r', 'lost'), subscribe('o', 1, orders))), []);
  t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), []);
  t.equal(bench.broker.master!.queueAdmin!.drop(orders, [tag], true)?.messages, 0, 'a purge leaves the message');
  restart(bench);
  t.same(deliveries(bench.do(subscribe('o', 1, orders), subscribe('i', 1, invoices))), []);
  t.same(deliveries(bench.do(order('m', 'commit'))), ['i/1 one', 'i/1 two']);
  t.equal(statusOf(bench), 'committed');
  t.equal(bench.broker.replica.state.queues.get(orders)?.list.length ?? 0, 0);
  t.equal(bench.records.positions.size, 2);
  t.ok(isBalanced(bench));
});

t.test('the messages of a commit are new ones, and are in their queues before its answer', async (t) => {
  const { bench } = prepared();
  t.same(deliveries(bench.do(send('p', invoices, 'later'))), ['i/1 later']);
  bench.ask(order('r', 'commit'));
  t.same(replies(bench.apply(2)), []);
  t.equal(bench.broker.replica.state.queues.get(invoices)!.list.length, 3);
  t.same(replies(bench.apply()), ['r']);
  t.same(deliveries(bench.do(order('r', 'commit'))), [], 'a repetition changes nothing');
});

t.test('the next master sends what is left of a commit, once', async (t) => {
  const { bench } = prepared();
  bench.ask(order('r', 'commit'));
  const first = bench.apply(1);
  t.equal(statusOf(bench), 'committed');
  const effects = [...first, ...bench.changeMaster(), ...bench.rest()];
  t.same(deliveries(effects), ['i/1 one', 'i/1 two']);
  t.same(replies(effects), ['r']);
});

t.test('after its own rollback, the consumer still has the message', async (t) => {
  const { bench, tag } = prepared();
  t.same(deliveries(bench.do(subscribe('o', 1, orders), order('r', 'rollBack'))), []);
  t.equal(statusOf(bench), 'rolledBack');
  t.same([...bench.records.positions], [tag]);
  t.same(replies(bench.do(prepare('r', [], [tag], 'y'), order('r', 'commit', 'y'))), ['r', 'r']);
  t.equal(bench.records.positions.size, 0);
});

for (const when of ['before', 'during'])
  t.test(`a new master ${when} the rollback leaves the message with its consumer`, async (t) => {
    const { bench, tag } = prepared();
    bench.do(subscribe('o', 1, orders));
    if (when === 'during') bench.ask(order('r', 'rollBack'));
    const effects = [...bench.changeMaster(), ...bench.rest()];
    if (when === 'before') effects.push(...bench.do(order('r', 'rollBack')));
    t.same([deliveries(effects), replies(effects)], [[], ['r']]);
    t.same(replies(bench.do(prepare('r', [], [tag], 'y'), order('r', 'commit', 'y'))), ['r', 'r']);
    t.equal(bench.records.positions.size, 0);
  });

t.test('the keys of its messages take effect at the commit', async (t) => {
  const bench = new Bench({ checksInvariants: true });
  const keyed = (body: string, action: 'replace' | 'remove', key: string) =>
    send('p', invoices, body, { key: { action, name: key, alias: '' } }) as UnsentRequest & { type: 'send' };
  bench.do(keyed('old', 'replace', 'a'), keyed('removed', 'replace', 'b'));
  const sends = [keyed('new', 'replace', 'a'), keyed('', 'remove', 'b')];
  bench.do({ ...order('r', 'prepare'), sends } as UnsentRequest);
  bench.do(order('r', 'commit'));
  t.same(deliveries(bench.do(subscribe('i', 1, invoices))), ['i/1 new']);
});

t.test('a message whose record could not be read is sent later', async (t) => {
  const { bench } = prepared();
  const { position: unreadable } = bench.broker.replica.branchMessages()[0]!;
  const { records } = bench.options;
  const { payload } = records;
  Object.assign(records, { payload: (position: LogPosition) => (position === unreadable ? null : payload(position)) });
  bench.ask(order('r', 'commit'));
  bench.broker.master!.recordsRead([unreadable], [null]);
  t.same(deliveries(bench.do()), ['i/1 two']);
  Object.assign(records, { payload });
  t.same(deliveries(bench.pass(5000)), ['i/1 one']);
});

t.test('any other rollback returns the message to its queue', async (t) => {
  const foreign = prepared().bench;
  t.same(deliveries(foreign.do(order('m', 'rollBack'))), ['r/1 order again #2']);
  const closed = prepared().bench;
  closed.do(unsubscribe('r', 1), subscribe('o', 1, orders));
  t.same(deliveries(closed.do(order('r', 'rollBack'))), ['o/1 order again #2']);
});

t.test('a branch is prepared once', async (t) => {
  const { bench } = prepared();
  const again = prepare('m', [`${invoices} again`]);
  const repeated = { ...again, branch: { ...name, action: 'prepareOnce' } } as UnsentRequest;
  t.same(replies(bench.do(again, order('m', 'abandon'))), ['m no-such-message', 'm']);
  t.same(deliveries(bench.do(order('m', 'commit'))), ['i/1 one', 'i/1 two']);
  t.same(replies(bench.do(repeated)), ['m no-such-message']);
  t.same(replies(bench.do(again)), ['m'], 'a manager can use a finished id again');
  bench.do(order('m', 'abandon', 'late'));
  t.same(replies(bench.do(prepare('r', [`${invoices} late`], [], 'late'))), ['r no-such-message']);
  t.equal(statusOf(bench, 'late'), 'abandoned');
});

t.test('a user has its own branches, and a limit for them', async (t) => {
  const { bench } = prepared({ checksInvariants: false });
  bench.do(order('m', 'rollBack', 'x', 'other'));
  t.equal(statusOf(bench), 'prepared');
  t.same(bench.broker.replica.branches.listUnfinished({ ...name, login: 'other' }), []);
  bench.do(...Array.from({ length: branchesPerOwnerMax - 1 }, (_, i) => order('m', 'prepare', `${i}`)));
  t.same(replies(bench.do(order('m', 'prepare', 'y'), order('m', 'prepare', 'y', 'other'))), ['m store-full', 'm']);
});

t.test('limits count a message from its preparation on, and do not refuse its commit', async (t) => {
  const bench = new Bench({ ...everywhere({ maxMessages: 2, whenFull: 'reject' }), hasQueueLimits: () => true });
  bench.do(...independent('r', 'p'), prepare('r', [`${invoices} one`, `${invoices} two`]));
  t.same(replies(bench.do(send('p', invoices, 'no'), prepare('r', [`${invoices} no`], [], 'y'))), [
    'p queue-full',
    'r queue-full',
  ]);
  t.same(replies(bench.do(order('r', 'commit'))), ['r']);
  t.same(deliveries(bench.do(subscribe('i', 1, invoices))), ['i/1 one', 'i/1 two']);
});

t.test('an acknowledged message does not expire while its branch is prepared', async (t) => {
  const { bench } = prepared(everywhere({ timeToLive: 5000, deadLetterQueue: null }));
  bench.pass(20_000);
  t.equal(bench.broker.replica.state.queues.get(orders)!.list.length, 1);
  bench.do(order('m', 'rollBack'));
  bench.pass(5000);
  t.equal(bench.records.positions.size, 0);
});

t.test('subscribers get a topic message at its commit', async (t) => {
  const bench = new Bench({ checksInvariants: true });
  const topic = '/topic/news';
  bench.do(subscribe('s', 1, topic), withOptions(subscribe('r', 1, topic), { noLocal: true }));
  bench.do(withOptions(subscribe('d', 1, topic), { durableName: 'd' }));
  t.same(deliveries(bench.do(prepare('r', [`${topic} news`]))), []);
  t.same(deliveries(bench.do(order('r', 'commit'))).toSorted(), ['d/1 news', 's/1 news']);
});

t.test('subscribers get a topic message with a repeated duplicate id once', async (t) => {
  const bench = new Bench({ checksInvariants: true });
  const topic = '/topic/news';
  const sendsOf = (body: string, duplicateId: string) => [
    { destination: topic, message: newMessage(body, { duplicateId }) },
  ];
  const inBranch = (body: string, id: string): readonly string[] => {
    bench.do({ ...order('r', 'prepare', body), sends: sendsOf(body, id) } as UnsentRequest);
    return deliveries(bench.do(order('r', 'commit', body)));
  };
  bench.do(subscribe('s', 1, topic));
  t.same([inBranch('first', 'a'), inBranch('again', 'a')], [['s/1 first'], []]);
  t.same(deliveries(bench.do(send('p', topic, 'plain', { duplicateId: 'b' }))), ['s/1 plain']);
  t.same(inBranch('after a SEND', 'b'), []);
  const local = bench.do({ type: 'commit', session: session('p'), sends: sendsOf('local', 'c'), settlements: [] });
  t.same([deliveries(local), inBranch('after a transaction', 'c')], [['s/1 local'], []]);
});

t.test('an exclusive consumer gets a returned message again while its branch is in doubt', async (t) => {
  const bench = new Bench({ checksInvariants: true });
  bench.do(subscribe('r', 1, orders, 2, 1e6, { exclusive: true }));
  const [first, second] = tags(bench.do(...['1', '2'].map((body) => send('p', orders, body))));
  bench.do(prepare('r', [], [first!]));
  const effects = bench.do(settle('r', 1, 'requeue', [second!]), send('p', orders, '3'));
  t.match(deliveries(effects), [/^r.1 2 again/, 'r/1 3']);
});

for (const action of ['commit', 'rollBack'] as const)
  t.test(`only its own groups wait for a branch in the alias of a queue, until its ${action}`, async (t) => {
    const bench = new Bench({ checksInvariants: true });
    const alias = '/queue/orders::orders';
    const [tag] = tags(bench.do(send('p', alias, 'a1', { group: 'a' }), subscribe('r', 1, alias, 1)));
    bench.do(prepare('r', [], [tag!]), end('r', 'lost'));
    bench.do(send('p', alias, 'a2', { group: 'a' }), send('p', alias, 'b1', { group: 'b' }), send('p', alias, 'none'));
    const subscribed = bench.do(
      withOptions(subscribe('c', 1, orders), { declares: { isExclusive: false, isAutoDelete: true } }),
    );
    t.same(deliveries([...subscribed, ...bench.pass(2000)]), ['c/1 b1', 'c/1 none']);
    const bodies = deliveries(bench.do(order('m', action))).map((text) => text.split(' ')[1]);
    t.same(bodies, action === 'commit' ? ['a2'] : ['a1', 'a2']);
  });

t.test("an operator's decision stays until it is forgotten", async (t) => {
  const { bench } = prepared();
  const sent = decide(bench, 'commit');
  t.same(deliveries(sent), ['i/1 one', 'i/1 two']);
  bench.do(settle('i', 1, 'ack', tags(sent)), order('m', 'rollBack'));
  restart(bench);
  t.equal(statusOf(bench), 'committedByOperator');
  t.equal(bench.broker.replica.branches.listUnfinished().length, 1);
  bench.do(order('m', 'forget'));
  t.same([statusOf(bench), bench.broker.replica.branches.listUnfinished()], ['committed', []]);
});

t.test('only an operator rolls a revived branch back', async (t) => {
  const { bench } = prepared();
  restart(bench, ({ replica }) => replica.reviveBranches());
  t.same(deliveries(bench.do(subscribe('o', 1, orders), order('m', 'rollBack'))), []);
  t.equal(statusOf(bench), 'revived');
  t.same(deliveries(decide(bench, 'rollBack')), ['o/1 order again #2']);
  t.equal(statusOf(bench), 'rolledBackByOperator');
});

function preparePart(...args: Parameters<typeof prepare>): UnsentRequest {
  return {
    ...prepare(...args),
    branch: (order(args[0], 'preparePart') as { branch: BranchOrder }).branch,
  } as UnsentRequest;
}

/** `r` has prepared its part, which acknowledges an order, and the part of `j` is still open. */
function joining(action: BranchAction = 'collect'): { bench: Bench; tag: number } {
  const bench = new Bench({ checksInvariants: true });
  bench.do(...independent('r', 'j', 'm'), subscribe('i', 1, invoices));
  const [tag] = tags(bench.do(send('p', orders, 'order'), subscribe('r', 1, orders)));
  bench.do(order('r', 'enlist'), order('j', 'enlist'), order('j', action));
  bench.do(preparePart('r', [`${invoices} one`], [tag!]));
  return { bench, tag: tag! };
}

t.test('a branch whose parts are not all prepared cannot be committed, and is not in doubt', async (t) => {
  const { bench } = joining();
  t.same(
    deliveries([
      ...bench.do(order('m', 'commit'), subscribe('o', 1, orders)),
      ...bench.changeMaster(),
      ...bench.rest(),
    ]),
    [],
  );
  t.same([statusOf(bench), bench.broker.replica.branches.listUnfinished()], ['joining', []]);
  bench.do(preparePart('j', [`${invoices} two`]));
  t.same(deliveries(bench.do(order('m', 'commit'))), ['i/1 one', 'i/1 two']);
  t.ok(isBalanced(bench));
});

t.test('the last part commits a branch whose manager has asked for one phase', async (t) => {
  const { bench } = joining('collectAndCommit');
  t.same(deliveries(bench.do(preparePart('j', [`${invoices} two`]))), ['i/1 one', 'i/1 two']);
  t.equal(statusOf(bench), 'committed');
});

t.test('a part that is prepared takes its messages back when another is lost', async (t) => {
  const { bench, tag } = joining();
  const effects = bench.do(subscribe('o', 1, orders), end('j', 'lost'));
  t.match(
    effects.filter(({ type }) => type === 'branchChanged'),
    [{ session: session('r'), xid: 'x' }],
  );
  t.same(deliveries([...effects, ...bench.do(order('r', 'rollBack'))]), []);
  t.same([statusOf(bench), [...bench.records.positions]], ['rolledBack', [tag]]);
  bench.do(settle('r', 1, 'ack', [tag]));
  t.equal(bench.records.positions.size, 0);
});

t.test('a snapshot has the parts, and the start of their node ends them', async (t) => {
  const { bench } = joining();
  restart(bench);
  t.match(deliveries(bench.do(subscribe('o', 1, orders), subscribe('i', 1, invoices))), { length: 1, 0: /^o.1 order/ });
  restart(bench);
  t.match(bench.broker.replica.branches.failureOf(name), /has ended/);
});

t.test('a part is not committed alone if the branch has another, or has lost one', async (t) => {
  for (const other of [[], [end('j', 'lost')], [order('j', 'leave')]]) {
    const bench = new Bench({ checksInvariants: true });
    bench.do(...independent('r', 'j'), subscribe('i', 1, invoices), order('j', 'enlist'));
    bench.do(...other, order('r', 'enlist'));
    const sends = [{ destination: invoices, message: newMessage('half') }];
    t.same(deliveries(bench.do({ ...order('r', 'commitAlone'), sends } as UnsentRequest)), []);
    t.equal(bench.records.positions.size, 0);
  }
});

t.test('a replayed part changes no decided branch, even if its outcome is forgotten', async (t) => {
  for (const isForgotten of [false, true]) {
    const { bench } = prepared();
    const { branches } = bench.broker.replica.state;
    bench.do(order('m', 'enlistOnce'), order('m', 'leave'));
    t.equal(statusOf(bench), 'prepared');
    bench.do(order('r', 'commit'));
    if (isForgotten) branches.outcomes.clear();
    t.same(deliveries(bench.do(order('m', 'enlistOnce'), order('m', 'leave'), order('r', 'commit'))), []);
    t.same([statusOf(bench), branches.listUnfinished()], [isForgotten ? 'unknown' : 'committed', []]);
  }
});

t.test('prepared topic messages count in the limits of the queues that collect them', async (t) => {
  const bench = new Bench({
    checksInvariants: true,
    hasQueueLimits: () => true,
    ...everywhere({ maxMessages: 2, whenFull: 'reject' }),
  });
  const topic = '/topic/news';
  bench.do(...independent('r'), withOptions(subscribe('d', 1, topic), { durableName: 'd' }), unsubscribe('d', 1));
  const xids = ['1', '2', '3'];
  for (const xid of xids) bench.do(prepare('r', [`${topic} ${xid}`], [], xid));
  for (const xid of xids) bench.do(order('r', 'commit', xid));
  t.same(deliveries(bench.do(withOptions(subscribe('d', 2, topic), { durableName: 'd' }))), ['d/2 1', 'd/2 2']);
});

t.test('a session that has lost its part of a prepared branch returns the messages of the others', async (t) => {
  const { bench } = joining();
  bench.do(preparePart('j', [`${invoices} two`]));
  bench.do(order('j', 'leave'));
  t.same(deliveries(bench.do(subscribe('o', 1, orders), unsubscribe('r', 1), order('j', 'rollBack'))), [
    'o/1 order again #2',
  ]);
});

t.test('in a damaged log, a part whose enlistment is lost takes effect, or is reported', async (t) => {
  for (const [action, others, expected] of [
    ['commitAlone', [], [1, false]],
    ['preparePart', [], [1, false]],
    ['preparePart', ['j'], [0, true]],
  ] as const) {
    const bench = new Bench({ checksInvariants: true });
    bench.do(...independent('r', 'j'), order('r', 'enlist'));
    const lost = (bench.log.next - 1) as LogPosition;
    bench.do(...others.map((other) => order(other, 'enlist')));
    bench.do({
      ...order('r', action),
      sends: [{ destination: invoices, message: newMessage('one') }],
    } as UnsentRequest);
    bench.do(order('r', 'commit'));
    const repaired = new Replica();
    let isReported = false;
    for (const { position, bytes } of bench.log.commands) {
      if (position === lost) repaired.abandonParts(lost);
      else {
        isReported ||= repaired.lacksParts(bytes, position > lost);
        repaired.apply(position as LogPosition, bytes, noRecords);
      }
    }
    t.same([repaired.state.queues.get(invoices)?.list.length ?? 0, isReported], expected, action);
  }
});
