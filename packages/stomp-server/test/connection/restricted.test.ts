import t from 'tap';

import { fullAccess, isOpenToRestricted } from '@lockstep/core';
import type { RestrictedLimits } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import { planSend } from '../../src/session/send/send-plan.ts';
import type { SessionContext } from '../../src/session/session-context.ts';
import { ConnectionBench } from './support.ts';
import type { SimRawClient } from './support.ts';

const limits: RestrictedLimits = {
  maxConnections: 2,
  maxSubscriptions: 3,
  maxTemporaryQueues: 2,
  maxFramesPerSecond: 100,
  maxBytesPerSecond: 10_000,
};

/** Every user is restricted while `state.restriction` is set. */
async function start(): Promise<{ bench: ConnectionBench; state: { restriction: RestrictedLimits | null } }> {
  const state: { restriction: RestrictedLimits | null } = { restriction: limits };
  const bench = await ConnectionBench.start({
    access: {
      admit({ login: user = null }, _from, answer) {
        const access = {
          ...fullAccess,
          user,
          get restriction() {
            return state.restriction;
          },
        };
        answer({ outcome: 'admitted', access });
        return () => {};
      },
    },
  });
  return { bench, state };
}

async function answerTo(bench: ConnectionBench, client: SimRawClient, head: string, body = ''): Promise<string> {
  await bench.until(() => client.frames.length > 0);
  const before = client.frames.length;
  client.send(`${head}\nreceipt:r\n\n${body}\0`);
  await bench.until(() => client.frames.length > before);
  return client.frames.at(-1)!;
}

const sendsOf = ({ broker }: ConnectionBench) => broker.requests.filter((one) => one.type === 'send');

t.test('only plain reading and writing are open', (t) => {
  const [own, foreign] = ['/remote-temp-queue/1.me', '/remote-temp-queue/1.you'];
  for (const name of ['/queue/a', '/topic/a.>', '/queue/a::b', own]) t.ok(isOpenToRestricted('read', name, 'me'), name);
  t.ok(isOpenToRestricted('write', foreign, 'me'));
  const closed = [
    '/queue/a,/queue/b',
    '/dsub/a',
    '/scheduled/jobs',
    '/queue/Consumer.A.VirtualTopic.x',
    '/topic/ActiveMQ.>',
  ];
  for (const name of [...closed, foreign]) t.notOk(isOpenToRestricted('read', name, 'me'), name);
  for (const name of [own, '/topic/ActiveMQ.Scheduler.Management', '/queue/ActiveMQ.Statistics.Broker'])
    t.notOk(isOpenToRestricted('write', name, 'me'), name);
  for (const action of ['declare', 'define', 'redefine', 'end', 'share', 'borrowName', 'manage'] as const)
    t.notOk(isOpenToRestricted(action, '/queue/a', 'me'), action);
  t.end();
});

t.test('no qualified name takes a message to the consumers of a queue past its policy', (t) => {
  const isOpen = (destination: string, writable: readonly string[]): boolean => {
    const denies = (_: string, name: string) => (writable.includes(name) ? null : { permission: 'write', destination });
    const { checks } = planSend(destination, {
      access: { ...fullAccess, denies },
      restricted: {},
    } as unknown as SessionContext);
    return checks.every((check) => isOpenToRestricted(check.action, check.destination, 'me'));
  };
  for (const name of ['/queue/q::q', '/topic/q::q', '/queue/own::q', '/queue/::q'])
    t.notOk(isOpen(name, [name, '/queue/q']), name);
  t.ok(isOpen('/queue/user.a::b.in', ['/queue/user.a::b.in']), 'the name of a user can contain `::`');
  t.end();
});

t.test('headers that declare, schedule, redirect or speak for the broker are refused', async (t) => {
  const { bench } = await start();
  const [send, subscribe] = ['SEND\ndestination:/queue/a\n', 'SUBSCRIBE\nid:1\ndestination:/topic/a'];
  const frames = [
    ...['AMQ_SCHEDULED_DELAY:1', '_AMQ_SCHED_DELIVERY:1', 'x-queue-type:stream', 'x-expires:1', 'JMSXGroupID:g'].map(
      (one) => send + one,
    ),
    ...['reply-to:/queue/b', 'reply-to:/temp-queue/r\nreply-to:/queue/b', 'reply-to:\nreply-to:/temp-queue/r'].map(
      (one) => send + one,
    ),
    ...[
      'original-destination:/queue/b',
      'JMSXUserID:root',
      'jms-body:text\njms-body:object',
      'jms-body:map',
      'jms.original-user-id:admin',
      'gap:true',
      'original-user-id:root',
      'destination-type:MULTICAST',
    ].map((one) => send + one),
    ...['\nx-queue-name:q', '\ndurable:true\nauto-delete:false', '\nexclusive:true', '?consumer.exclusive=true'].map(
      (one) => subscribe + one,
    ),
  ];
  for (const [i, frame] of frames.entries())
    t.match(await answerTo(bench, await bench.connected(`login:u${i}\n`), frame), /closed to restricted users/, frame);
  t.same(
    bench.broker.requests.filter(({ type }) => type !== 'endSession'),
    [],
  );
});

t.test('a message keeps its own headers, names its sender, and has a private duplicate id', async (t) => {
  const { bench } = await start();
  for (const login of ['a:n', 'bob']) {
    const client = await bench.connected(`login:${login}\nclient-id:service\n`);
    t.match(
      await answerTo(bench, client, 'SEND\ndestination:/queue/a\nduplicate-id:1\nx-own:1\npriority:5'),
      /RECEIPT/,
    );
  }
  const [first, second] = sendsOf(bench).map(({ message }) => message);
  t.equal(Buffer.from(first!.headerBlock).toString(), 'user-id:a\\cn\nduplicate-id:1\nx-own:1\n');
  t.not(first!.attributes!.duplicateId, second!.attributes!.duplicateId);
  t.notOk(bench.broker.requests.some(({ type }) => type === 'claim'));
});

t.test('a client without a login can repeat its message, and suppresses none with another body', async (t) => {
  const { bench } = await start();
  const [one, other] = [await bench.connected(), await bench.connected()];
  const frame = 'SEND\ndestination:/queue/a\nduplicate-id:5f0c9a17e3b2d846';
  await answerTo(bench, one, frame, 'tea');
  await answerTo(bench, other, frame, 'tea');
  await answerTo(bench, other, frame, 'coffee');
  const [first, repeated, different] = sendsOf(bench).map(({ message }) => message.attributes!.duplicateId);
  t.equal(repeated, first);
  t.not(different, first);
});

t.test('without a login, a duplicate id that others may choose too is refused', async (t) => {
  const send = 'SEND\ndestination:/queue/a\n';
  for (const header of ['duplicate-id:1', '_AMQ_DUPL_ID:1', `duplicate-id:${'1'.repeat(15)}`]) {
    const { bench } = await start();
    const answer = await answerTo(bench, await bench.connected(), `${send}reply-to:/temp-queue/r\n${header}`);
    t.match(answer, /^ERROR[^]*at least 16 characters[^]*randomUUID/, header);
    t.notOk(bench.broker.requests.some(({ type }) => type !== 'endSession'));
  }
  const { bench, state } = await start();
  t.match(await answerTo(bench, await bench.connected(), `${send}priority:5`), /^RECEIPT/, 'no id');
  state.restriction = null;
  t.match(await answerTo(bench, await bench.connected(), `${send}duplicate-id:1`), /^RECEIPT/, 'not restricted');
});

t.test('the limits count for all connections of a user', async (t) => {
  const { bench } = await start();
  const ann = (): Promise<SimRawClient> => bench.connected('login:ann\n');
  const [one, two] = [await ann(), await ann()];
  const [third, bob] = [await ann(), await bench.connected('login:bob\n')];
  await bench.pass(100);
  t.match([third.frames[0], bob.frames[0]], [/limit of 2 connections/, /CONNECTED/]);
  for (const id of [1, 2, 3]) await answerTo(bench, one, `SUBSCRIBE\nid:${id}\ndestination:/topic/a`);
  t.match(await answerTo(bench, two, 'SUBSCRIBE\nid:1\ndestination:/topic/a'), /limit of 3 subscriptions/);
  for (const id of [1, 2, 3]) await answerTo(bench, one, `UNSUBSCRIBE\nid:${id}`);
  for (const id of [1, 2]) {
    await answerTo(bench, one, `SUBSCRIBE\nid:t\ndestination:/temp-queue/${id}`);
    await answerTo(bench, one, 'UNSUBSCRIBE\nid:t');
  }
  t.match(
    await answerTo(bench, await ann(), 'SEND\ndestination:/queue/a\nreply-to:/temp-queue/3'),
    /limit of 2 temporary/,
  );
  await answerTo(bench, one, 'BEGIN\ntransaction:t');
  const inTransaction = 'SEND\ndestination:/queue/a\ntransaction:t';
  t.match(await answerTo(bench, one, inTransaction, 'x'.repeat(10_000)), /RECEIPT/);
  t.match(await answerTo(bench, one, inTransaction), /bytes in open transactions/);
});

t.test('a transaction that alone exceeds the limit is refused for good', async (t) => {
  const { bench } = await start();
  const ann = await bench.connected('login:ann\non-refusal:continue\n');
  for (const id of ['large', 'small']) await answerTo(bench, ann, `BEGIN\ntransaction:${id}`);
  const send = 'SEND\ndestination:/queue/a\ntransaction:';
  await answerTo(bench, ann, `${send}large`, 'x'.repeat(10_000));
  t.match(await answerTo(bench, ann, `${send}small`), 'refused:temporary');
  t.match(await answerTo(bench, ann, `${send}large`), 'refused:permanent');
});

t.test('refused frames leave no queue of replies without its subscription', async (t) => {
  const { bench } = await start();
  const ann = await bench.connected('login:ann\non-refusal:continue\n');
  const request = 'SEND\ndestination:/queue/a\nreply-to:/temp-queue/';
  const count = (type: string): number => bench.broker.requests.filter((one) => one.type === type).length;
  for (const id of [1, 2, 3]) await answerTo(bench, ann, `SUBSCRIBE\nid:${id}\ndestination:/topic/a`);
  t.match(await answerTo(bench, ann, `${request}r`), /SEND: .* limit of 3 subscriptions/);
  t.match(await answerTo(bench, ann, 'SUBSCRIBE\nid:s\ndestination:/temp-queue/s'), /limit of 3 subscriptions/);
  for (const id of [1, 2]) await answerTo(bench, ann, `UNSUBSCRIBE\nid:${id}`);
  for (const name of ['r', 's', 'r']) t.match(await answerTo(bench, ann, request + name), /RECEIPT/);
  t.equal(count('subscribe'), 5);
  t.match(await answerTo(bench, ann, 'SUBSCRIBE\nid:3\ndestination:/temp-queue/r'), /already in use/);
  t.equal(count('unsubscribe'), 2, 'the subscription that it would have replaced stays');
  t.match(await answerTo(bench, ann, 'SUBSCRIBE\nid:4\ndestination:/temp-queue/r'), /RECEIPT/);
});

t.test('a user above its rate is read more slowly, also on a new connection', async (t) => {
  const { bench } = await start();
  const ann = await bench.connected('login:ann\n');
  ann.send('SEND\ndestination:/queue/a\n\n\0'.repeat(400));
  await bench.pass(1000);
  t.ok(Math.abs(sendsOf(bench).length - 200) < 10, 'a burst and one second');
  await bench.pass(2100);
  t.same([sendsOf(bench).length, ann.frames.length], [400, 1]);
  await answerTo(bench, ann, 'SEND\ndestination:/queue/a', 'x'.repeat(50_000));
  ann.connection.destroy();
  await bench.pass(100);
  for (const login of ['ann', 'bob'])
    (await bench.connected(`login:${login}\n`)).send('SEND\ndestination:/queue/a\n\n\0');
  await bench.pass(3000);
  t.equal(sendsOf(bench).length, 402, 'only bob has sent');
  await bench.pass(3000);
  t.equal(sendsOf(bench).length, 403);
});

t.test('a connection ends when its user becomes restricted', async (t) => {
  const { bench, state } = await start();
  state.restriction = null;
  const ann = await bench.connected('login:ann\n');
  state.restriction = limits;
  bench.broker.endpoints.get(bench.broker.session)!.recheckAccess();
  await bench.until(() => ann.frames.length > 1);
  t.match(ann.frames[1], /restricted now: connect again/);
});

t.test('pulled and kept messages have a limit', async (t) => {
  const subscribe = 'SUBSCRIBE\nid:0\ndestination:/queue/a\nack:client-individual';
  const head = {
    volatileId: null,
    destination: '/queue/a',
    timestampMs: 0,
    envelope: 2,
    headerBlock: new Uint8Array(),
    attributes: null,
    deadLetter: null,
  };
  for (const pulls of [true, false]) {
    const { bench } = await start();
    const client = await bench.connected('login:ann\n');
    const first = pulls ? `${subscribe}\nlockstep-pull:0` : subscribe;
    await answerTo(bench, client, first);
    const { session } = bench.broker.requests[0]!;
    const answers = [];
    for (const tag of [1, 2, 3]) {
      const message = { ...head, position: tag as LogPosition, body: new Uint8Array(6000) };
      const before = client.frames.length;
      bench.broker.give({
        type: 'deliver',
        session,
        subscription: 1,
        tag,
        message,
        redelivered: false,
        deliveryCount: 1,
      });
      await bench.until(() => client.frames.length > before);
      answers.push(await answerTo(bench, client, pulls ? first : `NACK\nid:${tag}\naction:keep`));
      if (answers.at(-1)!.startsWith('ERROR')) break;
    }
    t.equal(answers.length, pulls ? 2 : 3);
    t.match(answers.at(-1), /limit of 10000 bytes in unacknowledged messages outside its prefetch/);
  }
});
