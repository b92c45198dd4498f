import t from 'tap';
import { fullAccess } from '@lockstep/core';
import { errorOf, SessionBench } from './support.ts';
import type { Headers } from './support.ts';

function send(headers: Headers, body = 'b'): SessionBench {
  return SessionBench.connected('1.2').client('SEND', headers, body);
}

t.test('a SEND keeps the user headers in order, without the headers that the broker sets', async () => {
  const bench = send({
    'b-user': '1',
    destination: '/queue/a',
    receipt: 'r',
    'content-length': '1',
    persistent: 'true',
    'message-id': 'forged',
    subscription: 'forged',
    ack: 'forged',
    redelivered: 'true',
    'delivery-count': '9',
    timestamp: '1',
    'dead-letter-reason': 'x',
    'original-destination': 'x',
    'lockstep-path': 'x',
    'a-user': 'colon:and\nline',
    'content-type': 'text/plain',
    priority: '7',
    'correlation-id': 'c',
  });
  const block =
    'b-user:1\ntimestamp:1\noriginal-destination:x\na-user:colon\\cand\\nline\ncontent-type:text/plain\ncorrelation-id:c\n';
  t.same(bench.asked(), [`send /queue/a ${JSON.stringify(block)} b`]);
});

t.test('a SEND with a user-id other than the login is refused', async () => {
  const sent = (user: string | null, sender: string): string[] => {
    const bench = new SessionBench();
    bench.access = { ...fullAccess, user, maySendAs: (name) => name === user };
    bench.client('CONNECT', { 'accept-version': '1.2' }).written();
    return bench.client('SEND', { destination: '/queue/a', 'user-id': sender }).written();
  };
  t.same(sent('ann', 'ann'), []);
  t.equal(errorOf(sent('ann', 'admin')), 'SEND: user-id admin, but the sender is user ann');
  t.equal(errorOf(sent(null, 'admin')), 'SEND: user-id admin, but the sender is a client without a login');
});

t.test('so is one that only some receivers would take for its user-id', async () => {
  const sent = (version: string, lines: string): string[] => {
    const bench = new SessionBench();
    bench.access = { ...fullAccess, user: 'ann', maySendAs: (name) => name === 'ann' };
    bench.client('CONNECT', { 'accept-version': version }).written();
    return bench.bytes(Buffer.from(`SEND\ndestination:/queue/a\n${lines}\n\n\0`)).written();
  };
  const refusal = 'SEND: user-id admin, but the sender is user ann';
  t.equal(errorOf(sent('1.0', 'user-id:\nuser-id:admin')), refusal);
  for (const name of ['user-id:ann\nuser-id', 'user-id ', '\tuser-id', 'user-id\u00a0', 'user-id\\c'])
    t.equal(errorOf(sent('1.2', `${name}:admin`)), refusal, JSON.stringify(name));
  t.same(sent('1.0', 'user-id:\nuser-id: ann\nuser-ids:admin'), []);
});

t.test('a received message that is sent on has the name of another sender in original-user-id', async () => {
  const sent = (lines: string): SessionBench => {
    const bench = new SessionBench();
    bench.access = { ...fullAccess, user: 'ann', maySendAs: (name) => name === 'ann' };
    bench.client('CONNECT', { 'accept-version': '1.2' }).written();
    return bench.bytes(Buffer.from(`SEND\ndestination:/queue/a\nmessage-id:7\n${lines}\n\nb\0`));
  };
  const stored = (block: string): string[] => [`send /queue/a ${JSON.stringify(block)} b`];
  t.same(sent('x-user-id:b:ob\nuser-id:b:ob').asked(), stored('x-user-id:b\\cob\noriginal-user-id:b\\cob\n'));
  t.same(sent('user-id:ann').asked(), stored('user-id:ann\n'));
  for (const lines of [
    'user-id:bob\nuser-id:bob',
    'user-id:bob\nuser-id :bob',
    'user-id :bob',
    'user-id:ann\nuser-id:bob',
  ])
    t.match(errorOf(sent(lines).written()), 'user-id bob, but the sender is user ann', JSON.stringify(lines));
});

t.test(
  'with populateJMSXUserID, the login replaces every line that a receiver could take for that header',
  async () => {
    const sent = (user: string | null, lines: string): string[] => {
      const bench = new SessionBench();
      bench.access = { ...fullAccess, user, populatesUserId: true };
      bench.client('CONNECT', { 'accept-version': '1.2' }).written();
      return bench.bytes(Buffer.from(`SEND\ndestination:/queue/a\n${lines}\nb\0`)).asked();
    };
    const stored = (block: string): string[] => [`send /queue/a ${JSON.stringify(block)} b`];
    t.same(sent('a:nn', ''), stored('JMSXUserID:a\\cnn\n'));
    for (const name of [
      'JMSXUserID',
      'JMSXUserID:ann\nJMSXUserID',
      ' JMSXUserID',
      'jms.JMSXUserID',
      'JMSXUserID\u00a0',
      'JMSXUserID\\c',
    ]) {
      const lines = `JMSXUserIDs:ü\n${name}:root\n`;
      t.same(sent('ann', lines), stored('JMSXUserID:ann\nJMSXUserIDs:ü\n'), JSON.stringify(name));
      t.same(sent(null, lines), stored('JMSXUserIDs:ü\n'));
    }
  },
);

t.test('the envelope records the version, and whether the SEND had a content-length', async () => {
  const envelope = (version: '1.0' | '1.1' | '1.2', headers: Headers): number => {
    const bench = SessionBench.connected(version).client('SEND', { destination: '/queue/a', ...headers }, 'b');
    const request = bench.requests()[0]!;
    return request.type === 'send' ? request.message.envelope : -1;
  };
  t.same([envelope('1.0', {}), envelope('1.1', {}), envelope('1.2', {})], [0, 1, 2]);
  t.equal(envelope('1.1', { 'content-length': '1' }), 5);
});

t.test('the receipt of a SEND is sent after the reply of the broker', async () => {
  const bench = send({ destination: '/queue/a', receipt: 'one' }).client('SEND', { destination: '/queue/a' });
  t.same(bench.written(), []);
  bench.answer();
  t.same(bench.written(), ['RECEIPT\nreceipt-id:one']);
  t.equal(bench.session.context.unanswered.count, 0);
  t.equal(bench.session.context.unanswered.bytes, 0);
});

t.test('the ERROR for a refused SEND contains its destination and receipt id', async () => {
  const bench = send({ destination: '/queue/a', receipt: 'one' });
  bench.answer({ code: 'store-full', message: 'the store is full: delete or consume messages' });
  const frames = bench.written();
  t.equal(errorOf(frames), 'SEND /queue/a: the store is full: delete or consume messages');
  t.match(frames[0], /\nreceipt-id:one\n/);
  t.same(bench.asked(), ['endSession clean']);
});

t.test('the destination of a SEND is converted to its canonical form', async () => {
  for (const [written, canonical] of [
    ['/queue/a.b', '/queue/a.b'],
    ['/topic/a', '/topic/a'],
    ['plain', '/queue/plain'],
    ['/amq/queue/q', '/queue/q'],
    ['/exchange/amq.topic/k.l', '/topic/k.l'],
    ['/queue/with/slash', '/queue/with/slash'],
    [`/queue/${'é'.repeat(127)}`, `/queue/${'é'.repeat(127)}`],
    ['/queue/a,b', '/queue/a,/queue/b'],
    ['/topic/a, b,/queue/c,d', '/topic/a,/topic/b,/queue/c,/topic/d'],
    ['a,/amq/queue/a', '/queue/a'],
    ['/remote-temp-queue/1.b.lyon', '/remote-temp-queue/1.b.lyon'],
  ] as const) {
    t.same(send({ destination: written }).asked(), [`send ${canonical} "" b`], written);
  }
});

t.test('a SEND to an invalid destination is refused with the reason', async () => {
  for (const [written, message] of [
    ['/dsub/x', 'SEND: to the queue of a durable subscription: /dsub/x'],
    ['/queue/a,', 'SEND: destination without a name: /queue/'],
    ['/queue/a,/nowhere/b', 'SEND: no such kind of destination: /nowhere/b'],
    [`/queue/a${',b'.repeat(100)}`, `SEND: more than 100 destinations in one: /queue/a${',b'.repeat(26)}...`],
    ['/queue/a.*', 'SEND: a wildcard in a destination: /queue/a.*'],
    ['/queue/a.>', 'SEND: a wildcard in a destination: /queue/a.>'],
    ['/exchange/amq.topic/a.#', 'SEND: a wildcard in a destination: /exchange/amq.topic/a.#'],
    ['/topic/ActiveMQ.Advisory.Queue', 'SEND: to an advisory topic: /topic/ActiveMQ.Advisory.Queue'],
    ['/queue/', 'SEND: destination without a name: /queue/'],
    ['/exchange/other/k', 'SEND: no such exchange: /exchange/other/k'],
    ['/', 'SEND: no such kind of destination: /'],
    ['/queue/a\nb', 'SEND: control character in destination /queue/a\\u{a}b'],
    [`/queue/${'é'.repeat(128)}`, `SEND: destination longer than 255 bytes: /queue/${'é'.repeat(53)}...`],
    ['', 'SEND: destination without a name: '],
  ] as const) {
    const bench = send({ destination: written });
    t.equal(errorOf(bench.written()), message);
    t.same(bench.asked(), ['endSession clean']);
  }
  t.equal(errorOf(send({}).written()), 'SEND: missing header destination');
});

t.test('a scheduled SEND can name several queues, but no topic among them', async (t) => {
  const refusalOf = (destination: string): string | undefined =>
    errorOf(SessionBench.connected('1.2').client('SEND', { destination, AMQ_SCHEDULED_DELAY: '5' }).written());
  t.equal(refusalOf('/queue/a/topic/b,/queue/c'), undefined);
  t.match(refusalOf('/queue/a,/topic/b'), 'AMQ_SCHEDULED_DELAY:5, but /topic/b is a topic in a list');
  t.equal(refusalOf('/topic/b'), undefined);
});

t.test('the ERROR for an unknown kind of destination lists the known ones', async () => {
  const frame = send({ destination: '/nowhere/x' }).written()[0];
  t.match(frame, /Destinations are \/queue\/NAME, \/topic\/NAME/);
});

t.test('headers that have no effect on a SEND are passed on', async () => {
  for (const [name, value] of [
    ['expires', '0'],
    ['reply-to', '/queue/answers'],
    ['selector', 'user header'],
  ] as const) {
    t.same(send({ destination: '/queue/a', [name]: value }).asked(), [`send /queue/a "${name}:${value}\\n" b`]);
  }
});

t.test('an invalid header of a SEND is refused, also in a frame with escapes', async () => {
  const bench = SessionBench.connected('1.2');
  bench.bytes(Buffer.from('SEND\ndestination:/queue/a\nuser:a\\cb\nAMQ_SCHEDULED_CRON:5\n\n\0'));
  t.equal(errorOf(bench.written()), 'SEND: bad AMQ_SCHEDULED_CRON: 5');
});

t.test('a colon in a value is stored escaped in 1.1 and 1.2', async () => {
  for (const version of ['1.0', '1.1', '1.2'] as const) {
    const bench = SessionBench.connected(version);
    const asked = bench.bytes(Buffer.from('SEND\nk:a:b:\ndestination:/queue/a:b\nl:é\n\nx\0')).asked();
    const block = version === '1.0' ? 'k:a:b:\nl:é\n' : 'k:a\\cb\\c\nl:é\n';
    t.same(asked, [`send /queue/a:b ${JSON.stringify(block)} x`]);
  }
});
