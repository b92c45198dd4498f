import t from 'tap';
import { errorOf, SessionBench } from './support.ts';

t.test('the receipt of DISCONNECT is sent after the replies to all earlier requests', async () => {
  const bench = SessionBench.connected('1.2').client('SEND', { destination: '/queue/a', receipt: 'r1' });
  bench.client('SEND', { destination: '/queue/a' }).client('DISCONNECT', { receipt: 'bye' });
  bench.client('SEND', { destination: '/queue/late' });
  const types = bench.requests().map(({ type }) => type);
  t.same(
    types,
    ['send', 'send', 'expedite'],
    'frames after DISCONNECT are ignored, and the session waits for the replies',
  );
  const reply = (token: number): void =>
    bench.session.handleEffect({ type: 'reply', session: bench.id, token, refusal: null });
  reply(1);
  t.same(bench.written(), ['RECEIPT\nreceipt-id:r1']);
  t.notOk(bench.session.isOver);
  reply(2);
  t.same(bench.written(), ['RECEIPT\nreceipt-id:bye']);
  t.ok(bench.session.isOver);
  t.same(bench.asked(), ['endSession clean']);
});

t.test('a DISCONNECT without pending requests ends the session at once', async () => {
  const bench = SessionBench.connected('1.2').client('DISCONNECT');
  t.same(bench.written(), []);
  t.same(bench.asked(), ['endSession clean']);
  bench.session.drop('lost');
  t.same(bench.asked(), [], 'the session ends only once');
});

t.test('the ERROR for a malformed frame is sent after earlier receipts, and later frames are ignored', async () => {
  const bench = SessionBench.connected('1.2').client('SEND', { destination: '/queue/a', receipt: 'r1' });
  bench.bytes(Buffer.from('SEND\nno colon\n\n\0SEND\ndestination:/queue/b\n\nx\0'));
  t.same(bench.written(), []);
  bench.deliver({ position: 1 });
  bench.answer();
  const frames = bench.written();
  t.equal(frames[0], 'RECEIPT\nreceipt-id:r1');
  t.equal(errorOf(frames), 'SEND: header line without a colon: no colon');
  t.equal(frames.length, 2);
  t.same(bench.asked(), ['endSession clean']);
});

t.test('an ERROR reports the first of several refusals, after the receipts of successful requests', async () => {
  const bench = SessionBench.connected('1.2');
  for (const receipt of ['a', 'b', 'c']) bench.client('SEND', { destination: `/queue/${receipt}`, receipt });
  const refusal = { code: 'store-full', message: 'full' } as const;
  for (const [token, outcome] of [
    [1, refusal],
    [2, null],
    [3, refusal],
  ] as const) {
    bench.session.handleEffect({ type: 'reply', session: bench.id, token, refusal: outcome });
  }
  const frames = bench.written();
  t.equal(frames[0], 'RECEIPT\nreceipt-id:b');
  t.equal(errorOf(frames), 'SEND /queue/a: full');
  t.match(frames[1], /\nreceipt-id:a\n/);
  t.equal(frames.length, 2);
});

t.test('finishNow ends a session whose replies are missing, without their receipts', async () => {
  const bench = SessionBench.connected('1.2').client('SEND', { destination: '/queue/a', receipt: 'r1' });
  bench.client('DISCONNECT', { receipt: 'bye' });
  bench.requests();
  bench.session.finishNow();
  t.same(bench.written(), []);
  t.same(bench.asked(), ['endSession clean']);
});

t.test('a lost connection ends a session as lost, or as clean after DISCONNECT', async () => {
  const open = SessionBench.connected('1.2');
  open.session.drop('lost');
  t.same(open.asked(), ['endSession lost']);
  const leaving = SessionBench.connected('1.2').client('SEND', { destination: '/queue/a' }).client('DISCONNECT');
  leaving.requests();
  leaving.session.drop('lost');
  t.same(leaving.asked(), ['endSession clean'], 'a session after DISCONNECT ends as clean');
  const stranger = new SessionBench();
  stranger.session.drop('lost');
  t.same(stranger.asked(), [], 'a client that never connected has no session to end');
});

t.test('the end of the input ends the session after its receipts, and is an ERROR inside a frame', async () => {
  const cut = SessionBench.connected('1.2');
  cut.session.handleInputEnd(true);
  t.equal(errorOf(cut.written()), 'The stream ended inside a frame: no NUL');
  t.same(cut.asked(), ['endSession lost']);
  const pending = SessionBench.connected('1.2').client('SEND', { destination: '/queue/a', receipt: 'r' });
  pending.session.handleInputEnd(false);
  t.same(pending.answer().written(), ['RECEIPT\nreceipt-id:r']);
  t.same(pending.asked(), ['endSession lost']);
});

t.test('a session that the broker closes sends an ERROR, and no endSession request', async () => {
  const bench = SessionBench.connected('1.2');
  bench.session.handleEffect({ type: 'closeSession', session: bench.id, code: 'slow-consumer', message: 'too slow' });
  const frames = bench.written();
  t.equal(errorOf(frames), 'too slow');
  t.match(frames.at(-1), '\nerror-code:subscription-lost\n');
  t.ok(bench.session.isOver);
  t.same(bench.asked(), []);
});

t.test('an ERROR has at most 200 bytes of message, and the correct content-length', async () => {
  const bench = SessionBench.connected('1.2').client('BEGIN', { transaction: 'x'.repeat(5000) });
  bench.client('BEGIN', { transaction: 'x'.repeat(5000), receipt: 'r' });
  const frame = bench.written()[0]!;
  const message = /^message:(.*)$/m.exec(frame)![1]!;
  t.ok(Buffer.byteLength(message) <= 200);
  t.match(frame, /\ncontent-type:text\/plain\n/);
  const length = Number(/\ncontent-length:(\d+)\n/.exec(frame)![1]);
  t.equal(length, Buffer.byteLength(frame.slice(frame.indexOf('\n\n') + 2)));
});

t.test('an ERROR reports the earliest refused request, even if a later one is answered first', async () => {
  const bench = SessionBench.connected('1.2');
  bench.client('SEND', { destination: '/topic/a', receipt: 'a' });
  bench.client('SEND', { destination: '/queue/b', receipt: 'b' });
  const reply = { type: 'reply', session: bench.id } as const;
  bench.session.handleEffect({ ...reply, token: 2, refusal: { code: 'behind-refused', message: 'behind' } });
  bench.session.handleEffect({ ...reply, token: 1, refusal: { code: 'store-full', message: 'full' } });
  const frames = bench.written();
  t.equal(errorOf(frames), 'SEND /topic/a: full');
  t.match(frames[0], /\nreceipt-id:a\n/);
});
