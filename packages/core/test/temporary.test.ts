import { temporaryName } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import t from 'tap';
import { Broker } from '../src/index.ts';
import { commandType } from '../src/model/commands/format.ts';
import { expireLease, openSequence, StateBench, sequenced } from './support/sequence-commands.ts';
import {
  Bench,
  deliveries,
  end,
  noRecords,
  replies,
  send,
  session,
  settle,
  subscribe,
  tags,
} from './support/test-bench.ts';
import type { UnsentRequest } from './support/test-bench.ts';

const replyQueue = temporaryName('queue', 1, 'asker');
const own = (of: string): UnsentRequest => ({ type: 'registerOwner', session: session(of), owner: of });

t.test('a client can create a temporary queue and send a request without waiting in between', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('responder', 1, '/queue/q'));
  bench.ask(own('asker'), subscribe('asker', 1, replyQueue), send('asker', '/queue/q', 'question'));
  const asked = bench.apply();
  t.same(deliveries(asked), ['responder/1 question'], 'the request is delivered at the first apply');
  t.same(deliveries(bench.do(send('responder', replyQueue, 'answer'))), ['asker/1 answer']);
});

t.test('a temporary queue keeps replies until its owner subscribes', async (t) => {
  const bench = new Bench();
  bench.do(own('asker'), send('other', replyQueue, 'early'));
  t.same(deliveries(bench.do(subscribe('asker', 1, replyQueue))), ['asker/1 early']);
});

t.test('a message to a temporary queue without an owner is confirmed, dropped and counted', async (t) => {
  const bench = new Bench();
  t.same(replies(bench.do(send('responder', replyQueue, 'to nobody'))), ['responder']);
  bench.do(own('asker'), subscribe('asker', 1, replyQueue, 1), send('responder', replyQueue, 'held'));
  bench.do(send('responder', replyQueue, 'waits'), send('responder', temporaryName('queue', 2, 'asker'), 'unread'));
  t.equal(bench.records.positions.size, 3);
  bench.do(end('asker', 'lost'));
  t.same([...bench.records.positions], [], 'the records in the temporary queues are deleted');
  t.same(bench.broker.status.queues(), []);
  t.same(replies(bench.do(send('responder', replyQueue, 'late'))), ['responder'], 'the responder gets no error');
  const sends = [{ destination: replyQueue, message: { envelope: 1, ...bytes, attributes: null } }];
  const commit: UnsentRequest = {
    type: 'commit',
    session: session('responder'),
    sends: [...sends, ...sends],
    settlements: [],
  };
  t.same(replies(bench.do(commit)), ['responder'], 'the transaction is confirmed as well');
  t.same([...bench.records.positions], []);
  t.equal(bench.broker.replica.droppedReplies, 4);
});

const bytes = { headerBlock: new Uint8Array(), body: new Uint8Array() };

t.test('a session’s temporary queues are deleted at its end after a refused message', async (t) => {
  let full: string | null = null;
  const bench = new Bench({ sendsRefused: () => full });
  bench.do(own('asker'), send('responder', replyQueue, 'waits'));
  full = 'full';
  t.same(replies(bench.do(send('asker', '/queue/q', 'x'))), ['asker store-full']);
  bench.do(end('asker', 'clean'));
  t.same([...bench.records.positions], []);
});

t.test('temporary queues survive a change of master', async (t) => {
  const bench = new Bench();
  bench.do(subscribe('responder', 1, '/queue/q'), own('asker'), subscribe('asker', 1, replyQueue));
  bench.changeMaster();
  bench.rest();
  t.same(deliveries(bench.do(send('responder', replyQueue, '1'))), ['asker/1 1']);
  // Requests that were not applied are proposed again, in order.
  bench.ask(own('late'), send('late', '/queue/q', 'question'), end('asker', 'clean'));
  t.same(deliveries([...bench.changeMaster(), ...bench.rest()]), ['responder/1 question']);
  bench.do(send('responder', temporaryName('queue', 1, 'late'), 'kept'), send('responder', replyQueue, 'dropped'));
  t.same(
    bench.broker.status.queues().map(({ name, depth }) => `${name} ${depth}`),
    ['/queue/q 1', '/remote-temp-queue/1.late 1'],
  );
});

t.test('a snapshot contains temporary queues, and owners without a queue', async (t) => {
  const bench = new Bench();
  const [first, second] = [temporaryName('queue', 1, 'a'), temporaryName('queue', 2, 'b')];
  bench.do(own('a'), own('b'), send('responder', first, '1'));
  const copy = new Broker({ ...bench.options, node: 'copy' });
  const restore = copy.restore(() => {});
  for (const chunk of bench.broker.replica.snapshot()) restore.write(chunk);
  restore.finish([]);
  t.equal(copy.replica.digest(), bench.broker.replica.digest());
  const from = bench.log.commands.length;
  bench.do(send('responder', second, '2'), end('a', 'clean'));
  for (const { position, bytes: command } of bench.log.commands.slice(from)) {
    copy.apply(position as LogPosition, command, noRecords, []);
  }
  t.equal(copy.replica.digest(), bench.broker.replica.digest());
  t.same(
    copy.status.queues().map(({ name }) => name),
    [second],
  );
});

t.test('a node’s temporary queues survive an expired lease, but not the end of its process', async (t) => {
  const bench = new StateBench();
  const epoch = bench.apply(openSequence('a', 'r1'));
  const other = bench.apply(openSequence('b', 'r1'));
  const registered = (name: string, number: number): Uint8Array => {
    const owner = new TextEncoder().encode(name);
    return new Uint8Array([2, commandType.sequenced, epoch, number, commandType.temporary, 1, ...owner]);
  };
  const answer = (number: number): Uint8Array => sequenced(commandType.enqueue, other, number, replyQueue, 'x');
  bench.apply(registered('asker', 1));
  bench.apply(answer(1));
  bench.apply(expireLease(epoch));
  t.equal(bench.in(replyQueue).length, 1);
  bench.apply(expireLease(epoch, true));
  t.same(bench.in(replyQueue), []);
  bench.apply(answer(2));
  t.same(bench.in(replyQueue), []);
  // The process is alive after all, and registers its client again.
  bench.apply(registered('asker', 2));
  bench.apply(answer(3));
  t.equal(bench.in(replyQueue).length, 1);
  bench.apply(openSequence('a', 'r2'));
  t.same(bench.in(replyQueue), [], 'another process of the node has other clients');
  t.same([...bench.records.positions], []);
});

t.test('a node registers its clients’ temporary queues again after its lease has expired', async (t) => {
  const bench = new Bench();
  bench.do(own('asker'), subscribe('asker', 1, replyQueue), own('gone'), end('gone', 'clean'));
  bench.broker.edge.detach([]);
  bench.broker.master!.handleNodeDetached('local');
  bench.broker.master!.expireLease('local', true);
  bench.rest();
  bench.broker.edge.attach([]);
  bench.rest();
  t.same(deliveries(bench.do(send('responder', replyQueue, 'answer'))), ['asker/1 answer']);
  bench.do(send('responder', temporaryName('queue', 1, 'gone'), 'dropped'));
  t.equal(bench.broker.replica.droppedReplies, 1);
});

t.test('a message in a temporary queue can be requeued', async (t) => {
  const bench = new Bench();
  const topic = temporaryName('topic', 1, 'asker');
  bench.do(own('asker'), subscribe('asker', 1, replyQueue), subscribe('asker', 2, topic));
  const delivered = bench.do(send('responder', replyQueue, 'answer'));
  t.same(deliveries(bench.do(settle('asker', 1, 'requeue', tags(delivered)))), ['asker/1 answer again #2']);
  t.same(deliveries(bench.do(send('responder', topic, 'news'))), ['asker/2 news']);
});

t.test('a composite SEND reaches those of its destinations that exist', async (t) => {
  const bench = new Bench();
  bench.do(
    own('asker'),
    send('responder', `${replyQueue},${temporaryName('queue', 1, 'gone')},/queue/audit`, 'answer'),
  );
  t.same(
    bench.broker.status.queues().map(({ name }) => name),
    [replyQueue, '/queue/audit'],
  );
  bench.do(end('asker', 'clean'));
  t.equal(bench.records.positions.size, 1);
  t.equal(bench.broker.replica.droppedReplies, 1);
});

t.test('a message is not moved to a temporary queue whose owner is gone', async (t) => {
  const bench = new Bench();
  bench.do(send('p', '/queue/q', 'stays'));
  const admin = bench.broker.master!.queueAdmin!;
  const { positions } = admin.find({
    queue: '/queue/q',
    from: 0,
    through: Infinity,
    of: 'all',
    foundMax: 9,
    seenMax: 9,
  });
  admin.move('/queue/q', positions, replyQueue);
  bench.rest();
  t.same(deliveries(bench.do(subscribe('c', 1, '/queue/q'))), ['c/1 stays']);
});
