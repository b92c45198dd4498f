import { temporaryName } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { Broker, countLeft, countLostCommand, discardCommand } from '../src/index.ts';
import type { BrokerOptions, QueueAccount } from '../src/index.ts';
import { linkCommand } from '../src/model/commands/links.ts';
import { idleAccountsMax } from '../src/state/queues/queue-accounts.ts';
import { Bench, end, everywhere, noRecords, send, session, settle, subscribe, tags } from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const queue = '/queue/q';
const deadLetters = '/queue/ActiveMQ.DLQ';

/** The counts that are not 0. */
function summarize(account: QueueAccount | null): Record<string, number> | null {
  if (account === null) return null;
  return Object.fromEntries(Object.entries({ entered: account.entered, ...account.left }).filter(([, n]) => n > 0));
}

const countsOf = ({ broker }: Bench, name = queue): ReturnType<typeof summarize> =>
  summarize(broker.status.accountOf(name));

const sendAll = (bench: Bench, count: number, to = queue): unknown =>
  bench.do(...Array.from({ length: count }, (_, i) => send('p', to, String(i))));

const positionsOf = ({ broker }: Bench, name = queue): number[] =>
  broker.master!.queueAdmin!.browse(name, 0, 100).map(({ position }) => position);

function restored({ broker, options }: Bench): Broker {
  const copy = new Broker(options);
  const restore = copy.restore(() => {});
  for (const chunk of broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  return copy;
}

/** A bench that records the first destroyed messages. */
function watched(options: Partial<BrokerOptions> = {}): { bench: Bench; destroyed: string[] } {
  const destroyed: string[] = [];
  const bench = new Bench({ ...options, onFirstDestroyed: (name, reason) => destroyed.push(`${name} ${reason}`) });
  return { bench, destroyed };
}

t.test('a consumer’s settlements are counted by their reasons', async (t) => {
  const { bench, destroyed } = watched();
  sendAll(bench, 7);
  const held = tags(bench.do(subscribe('c', 1, queue)));
  const auto = { subscription: 1, outcome: 'auto-ack', tags: held.slice(1, 3) } as const;
  bench.do(settle('c', 1, 'ack', [held[0]!]), { type: 'settle', session: session('c'), settlement: auto });
  bench.do(settle('c', 1, 'dead-letter', [held[3]!]), settle('c', 1, 'discard', [held[4]!]));
  bench.do(settle('c', 1, 'discard', [held[5]!]), settle('c', 1, 'requeue', [held[6]!]));
  t.same(countsOf(bench), { entered: 7, acknowledged: 1, autoAcknowledged: 2, deadLettered: 1, dropped: 2 });
  t.same(countsOf(bench, deadLetters), { entered: 1 });
  t.same(destroyed, [`${queue} dropped`], 'only the first destroyed message is reported');
});

t.test('an operator’s commands are counted, and a deleted queue leaves its counts in the total', async (t) => {
  const { bench, destroyed } = watched();
  sendAll(bench, 6);
  const admin = bench.broker.master!.queueAdmin!;
  const positions = positionsOf(bench);
  admin.move(queue, positions.slice(0, 2), '/queue/other');
  admin.drop(queue, positions.slice(2, 3), false, 'purged');
  bench.log.propose([discardCommand(queue, positions.slice(3, 4), 'lost')]);
  bench.rest();
  t.same(countsOf(bench), { entered: 6, moved: 2, purged: 1, lost: 1 });
  t.same(countsOf(bench, '/queue/other'), { entered: 2 });
  admin.drop(queue, positions, false, 'deleted');
  admin.forget(queue);
  bench.rest();
  t.same(countsOf(bench), {});
  t.same(summarize(bench.broker.status.totalAccount), { entered: 8, moved: 2, purged: 1, deleted: 2, lost: 1 });
  t.same(destroyed, [`${queue} purged`, `${queue} lost`, `${queue} deleted`]);
});

t.test('the message of a lost entry is counted in each of its queues', async (t) => {
  const bench = new Bench();
  bench.log.propose([countLostCommand(2, `${queue},/queue/other`)]);
  bench.rest();
  for (const name of [queue, '/queue/other']) t.same(countsOf(bench, name), { entered: 1, lost: 1 });
});

t.test('messages that a limit or their age removes are dead letters or destroyed', async (t) => {
  const limited = (whenFull: 'drop-oldest' | 'dead-letter'): Bench =>
    new Bench({ ...everywhere({ maxMessages: 3, whenFull }), hasQueueLimits: () => true });
  const [dropping, keeping, expiring] = [limited('drop-oldest'), limited('dead-letter'), new Bench()];
  for (const bench of [dropping, keeping]) sendAll(bench, 5);
  t.same(countsOf(dropping), { entered: 5, displaced: 2 });
  t.same(countsOf(keeping), { entered: 5, deadLettered: 2 });
  expiring.do(send('p', queue, '1', { ttlMs: 10 }), send('p', queue, '2', { ttlMs: 10, persistence: 'yes' }));
  expiring.pass(5000);
  t.same(countsOf(expiring), { entered: 2, deadLettered: 1, expired: 1 });
});

t.test('a limit displaces no message for which a consumer has room', async (t) => {
  const bench = new Bench({ ...everywhere({ maxMessages: 10, whenFull: 'drop-oldest' }), hasQueueLimits: () => true });
  bench.do(subscribe('c', 1, queue, 3000));
  sendAll(bench, 3005);
  for (let turn = 0; turn < 10; turn++) bench.do();
  t.same(countsOf(bench), { entered: 3005, displaced: 5 });
});

t.test('retained messages that newer ones evict do not count as a loss of the broker', async (t) => {
  const { bench, destroyed } = watched(everywhere({ retain: 1 }));
  for (let i = 0; i < 3; i++) sendAll(bench, 1, '/topic/t');
  t.same(countsOf(bench, '/retained/t'), { entered: 3, displaced: 2 });
  t.same([summarize(bench.broker.status.totalAccount), destroyed], [{}, []]);
});

t.test('a message in transfer is present until the other broker has it', async (t) => {
  const bench = new Bench();
  const self = { broker: 'a', incarnation: 7 };
  const enter = (entry: Parameters<typeof linkCommand>[0]): number => {
    const position = bench.log.propose([linkCommand(entry)])!;
    bench.rest();
    return position;
  };
  enter({ type: 'setIncarnation', after: 0, self });
  const series = {
    ...self,
    link: 'l',
    opened: enter({ type: 'openSeries', link: 'l', peer: { ...self, broker: 'b' } }),
  };
  sendAll(bench, 3);
  enter({
    type: 'bind',
    link: 'l',
    messages: positionsOf(bench).map((position) => ({ queue, position, creditKey: null })),
  });
  t.same(countsOf(bench), { entered: 3 });
  enter({ type: 'settleSeries', series, upTo: 3, refused: [{ number: 2, reason: 'message' }] });
  t.same(countsOf(bench), { entered: 3, forwarded: 2 });
});

t.test('counting begins with the messages that are present at an upgrade', async (t) => {
  const bench = Bench.withOldLog();
  sendAll(bench, 5);
  const held = tags(bench.do(subscribe('c', 1, queue)));
  const auto = (tag: number): UnsentRequest => ({
    type: 'settle',
    session: session('c'),
    settlement: { subscription: 1, outcome: 'auto-ack', tags: [tag] },
  });
  bench.do(auto(held[0]!));
  t.equal(countsOf(bench), null);
  bench.upgrade();
  t.same(countsOf(bench), { entered: 4 });
  bench.do(auto(held[1]!));
  bench.changeMaster();
  bench.rest();
  t.same(countsOf(bench), { entered: 4, autoAcknowledged: 1 }, 'the next master does not begin again');
});

t.test('a snapshot has the counts of empty queues, and they end with a temporary queue’s owner', async (t) => {
  const bench = new Bench();
  const replies = temporaryName('queue', 1, 'c');
  bench.do({ type: 'registerOwner', session: session('c'), owner: 'c' }, subscribe('c', 1, replies));
  bench.do(subscribe('c', 2, queue));
  bench.do(settle('c', 1, 'ack', tags(bench.do(send('p', replies, '1')))));
  bench.do(settle('c', 2, 'ack', tags(bench.do(send('p', queue, '2')))));
  const copy = restored(bench);
  t.same(summarize(copy.status.accountOf(replies)), { entered: 1, acknowledged: 1 });
  t.ok(copy.status.describeQueue(queue).known);
  const { applied } = bench;
  bench.do(end('c', 'clean'));
  for (const { position, bytes } of bench.log.commands.slice(applied))
    copy.apply(position as LogPosition, bytes, noRecords, []);
  t.same([...copy.status.accountNames()], [queue]);
  t.equal(copy.replica.digest(), bench.broker.replica.digest());
});

t.test('the accounts of unused queues are limited, and those in use stay', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('c', 1, '/queue/consumed'), send('p', queue, 'waits'));
  bench.do(settle('c', 1, 'ack', tags(bench.do(send('p', '/queue/consumed', '1')))));
  const { accounts } = bench.broker.replica.state;
  for (let i = 0; i < 3 * idleAccountsMax; i++) {
    for (const name of [`/queue/once.${i}`, '/queue/busy']) {
      accounts.enter(name);
      accounts.leave(name, 'acknowledged');
    }
  }
  t.ok(accounts.all.size < 1.2 * idleAccountsMax, `${accounts.all.size} accounts`);
  t.same(countsOf(bench), { entered: 1 });
  t.same(countsOf(bench, '/queue/consumed'), { entered: 1, acknowledged: 1 });
  t.equal(countLeft(bench.broker.status.accountOf('/queue/busy')!), 3 * idleAccountsMax);
  t.equal(restored(bench).replica.digest(), bench.broker.replica.digest());
});

t.test('a message that leaves uncounted is found, and fails the turn of a test', async (t) => {
  const bench = new Bench();
  sendAll(bench, 2);
  const { messages } = bench.broker.replica.state;
  messages.queue(queue).list.findFrom(0);
  messages.dropFound(messages.queue(queue), null);
  t.same([...bench.broker.status.checkAccounts()].filter(Boolean), [{ queue, entered: 2, left: 0, present: 1 }]);
  t.throws(() => sendAll(bench, 1), /does not balance/);
});
