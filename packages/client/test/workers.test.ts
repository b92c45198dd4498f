import t from 'tap';

import type { WorkOptions } from '../src/api/workers.ts';
import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';
import type { ScriptedBroker } from './support.ts';

/** A worker whose jobs end when the test says so. */
async function startWorker(options: WorkOptions, uri: string = FAILOVER) {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = two.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(uri);
  const jobs = new Map<string, { end: () => void; fail: (error: unknown) => void }>();
  const handler = ({ id }: { id: string }) => new Promise<void>((end, fail) => jobs.set(id, { end, fail }));
  const worker = await bench.run(() => client.work('/queue/a', handler, options));
  const subscribe = one.frames[1]!;
  one.forget();
  const deliver = async (broker: typeof one, ids: readonly string[], headers = {}): Promise<void> => {
    for (const id of ids) broker.session.deliver(subscribe.header('id')!, id, id, headers);
    await bench.pass(100);
  };
  return { bench, one, two, client, worker, jobs, subscribe, deliver };
}

t.test('a worker keeps to its concurrency, also while jobs of a lost connection run', async (t) => {
  const { bench, one, two, jobs, deliver } = await startWorker({ concurrency: 2, prefetch: 5 });
  await deliver(one, ['1', '2', '3']);
  t.same([...jobs.keys()], ['1', '2']);
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  await deliver(two, ['4', '5']);
  t.same([...jobs.keys()], ['1', '2']);
  jobs.get('1')!.end();
  await bench.pass(100);
  t.same([...jobs.keys()], ['1', '2', '4']);
  jobs.get('4')!.end();
  await bench.pass(100);
  t.same(two.said.slice(2), ['ACK ack-4']);
});

t.test('the SUBSCRIBE has the delays, and the NACK has the text of the error', async (t) => {
  const { bench, one, jobs, subscribe, deliver } = await startWorker({ attempts: Infinity, retryDelayMs: 500 });
  const names = ['max-deliveries', 'prefetch-count', 'redelivery-delay', 'redelivery-backoff'];
  t.same(
    names.map((name) => subscribe.header(name)),
    ['0', '1', '500', '2'],
  );
  for (const [id, error] of [new Error('broken'), { status: 7 }, undefined].entries()) {
    await deliver(one, [`${id}`]);
    jobs.get(`${id}`)!.fail(error);
  }
  await bench.pass(100);
  t.same(
    one.frames.map((frame) => `${frame.header('delay')} ${frame.header('error')}`),
    ['undefined broken', 'undefined {"status":7}', 'undefined undefined'],
  );
});

t.test('the jobs of a group run one after the other, beside those of other groups', async (t) => {
  const { bench, one, two, jobs, deliver } = await startWorker({ concurrency: 3, prefetch: 10 });
  await deliver(one, ['g1', 'g2', 'g3'], { JMSXGroupID: 'g' });
  await deliver(one, ['h1', 'h2'], { JMSXGroupID: 'h' });
  await deliver(one, ['plain', 'last']);
  t.same([...jobs.keys()], ['g1', 'h1', 'plain']);
  jobs.get('g1')!.end();
  await bench.pass(100);
  t.same([...jobs.keys()].slice(3), ['g2']);
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  await deliver(two, ['g4'], { JMSXGroupID: 'g' });
  jobs.get('h1')!.end();
  await bench.pass(100);
  t.equal(jobs.size, 4, 'the job of the lost connection still runs');
  jobs.get('g2')!.end();
  await bench.pass(100);
  t.same([...jobs.keys()].slice(4), ['g4']);
});

t.test('a worker that stops releases the jobs that it has not started, but no copy of a running one', async (t) => {
  const { bench, one, worker, jobs, deliver } = await startWorker({ concurrency: 2 });
  await deliver(one, ['1', '2'], { JMSXGroupID: 'g' });
  await deliver(one, ['1'], { JMSXGroupID: 'g', redelivered: 'true' });
  void worker.stop();
  await deliver(one, ['3']);
  jobs.get('1')!.end();
  await bench.run(() => worker.done);
  t.same(one.said, ['UNSUBSCRIBE', 'NACK ack-2', 'NACK ack-3', 'ACK ack-1', 'UNSUBSCRIBE']);
  const asked = one.frames.map((frame) => frame.header('drain') ?? frame.header('action'));
  t.same(asked, ['true', 'release', 'release', undefined, undefined]);
});

t.test('a lost acknowledgement is reported, and its job does not run again', async (t) => {
  const errors: unknown[] = [];
  const { bench, one, two, jobs, deliver } = await startWorker({ onError: (error) => errors.push(error) });
  await deliver(one, ['1'], { timestamp: '5' });
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  await deliver(two, ['1'], { timestamp: '5', redelivered: 'true' });
  jobs.get('1')!.end();
  jobs.clear();
  await bench.pass(100);
  t.same([two.said.slice(2), jobs.size, errors.length], [['ACK ack-1'], 0, 1]);
  t.match(errors[0], { code: 'lost', message: /acknowledgement of message 1/, advice: /heartBeatMs/ });
});

const WITH_KEY = { 'lockstep-message-key': 'k' };

t.test('a job with a key is reported after the receipt of its NACK, and before the next job starts', async (t) => {
  for (const headers of [WITH_KEY, { ...WITH_KEY, JMSXGroupID: 'g' }]) {
    const started: string[][] = [];
    const onError = (): void => void started.push([...jobs.keys()]);
    const { bench, one, jobs, deliver } = await startWorker({ prefetch: 2, onError });
    await deliver(one, ['1', '2'], headers);
    one.sendsReceipts = false;
    jobs.get('1')!.fail(null);
    await bench.pass(100);
    t.same([one.said, started], [['NACK ack-1'], []]);
    one.session.say('RECEIPT', { 'receipt-id': one.frames[0]!.header('receipt')! });
    await bench.pass(100);
    t.same([started, jobs.size], [[['1']], 2]);
  }
});

t.test('without a key or without `onError`, nothing waits for the receipt of a NACK', async (t) => {
  const errors: unknown[] = [];
  const cases = [
    { options: {}, headers: WITH_KEY },
    { options: { onError: (error: unknown) => errors.push(error) }, headers: {} },
  ];
  for (const { options, headers } of cases) {
    const { bench, one, jobs, deliver } = await startWorker({ prefetch: 2, ...options });
    await deliver(one, ['1', '2'], headers);
    one.sendsReceipts = false;
    jobs.get('1')!.fail('broken');
    await bench.pass(100);
    t.same([one.said, jobs.size], [['NACK ack-1'], 2]);
  }
  t.same(errors, ['broken']);
});

t.test('`close` waits for the report of a failure, and for the job that the callback sends', async (t) => {
  const onError = (): void => void client.send('/queue/a', 'next');
  const { bench, one, client, jobs, deliver } = await startWorker({ onError });
  await deliver(one, ['1'], WITH_KEY);
  const closing = client.close();
  jobs.get('1')!.fail(new Error('broken'));
  await bench.run(() => closing);
  t.same(
    one.said.filter((frame) => frame !== 'UNSUBSCRIBE'),
    ['NACK ack-1', 'SEND /queue/a next', 'DISCONNECT'],
  );
});

const LAST_WITH_KEY = { 'lockstep-last-delivery': 'true', ...WITH_KEY };

/** A job fails, and its NACK is lost with the first broker. The second broker answers that the key is taken. */
async function loseNack(headers: object) {
  const errors: unknown[] = [];
  const started = await startWorker({ onError: (error) => errors.push(error) });
  const { bench, one, two, jobs, deliver } = started;
  const key = { result: 'present' };
  two.onFrame = (frame, session) => {
    if (frame.header('lockstep-key-action') !== 'ask') return false;
    session.say('RECEIPT', { 'receipt-id': frame.header('receipt')!, 'lockstep-key-result': key.result });
    return true;
  };
  await deliver(one, ['1'], headers);
  one.sendsReceipts = false;
  jobs.get('1')!.fail('broken');
  await bench.until(() => one.said.includes('NACK ack-1'));
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  return { ...started, errors, key };
}

t.test('a failure whose NACK is lost is reported at once, unless a key is about to become free', async (t) => {
  for (const headers of [{ 'lockstep-last-delivery': 'true' }, WITH_KEY])
    t.same((await loseNack(headers)).errors, ['broken']);
});

t.test('a last failure whose NACK is lost is reported once, when its key is free', async (t) => {
  type Loss = Awaited<ReturnType<typeof loseNack>>;
  const endings: Record<string, (loss: Loss) => unknown> = {
    'the key is free': ({ key }) => (key.result = 'absent'),
    'the job comes again': ({ two, deliver }) => deliver(two, ['1'], { redelivered: 'true' }),
    'a later job keeps the key': ({ bench }) => bench.pass(40_000),
    'the client closes': ({ bench, client }) => bench.run(() => client.close({ timeoutMs: 0 })),
  };
  for (const [name, end] of Object.entries(endings)) {
    const loss = await loseNack(LAST_WITH_KEY);
    const { bench, two, jobs, deliver, errors } = loss;
    await deliver(two, ['2']);
    await bench.pass(25_000);
    t.same([errors, jobs.size], [[], 2], 'other jobs run meanwhile');
    jobs.get('2')!.end();
    await end(loss);
    await bench.pass(1500);
    t.same(errors, ['broken'], name);
    await bench.pass(60_000);
    t.same(errors, ['broken']);
  }
});

t.test('a job runs again if its transaction is lost, even if the handler ignores that', async (t) => {
  const bench = new ClientBench();
  const [one, two] = [await bench.broker('one'), await bench.broker('two')];
  one.connectedHeaders = two.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(FAILOVER);
  await bench.run(() =>
    client.work('/queue/a', (job) => {
      const transaction = client.begin();
      transaction.ack(job);
      return transaction.commit().catch(() => {});
    }),
  );
  one.sendsReceipts = false;
  one.session.deliver('sub-1', '1');
  await bench.until(() => one.said.includes('COMMIT'));
  bench.world.host('one').kill();
  await bench.until(() => two.said.includes('SUBSCRIBE /queue/a'));
  two.session.deliver('sub-1', '1', '1', { redelivered: 'true' });
  await bench.pass(100);
  t.same(two.said.slice(2), ['BEGIN', 'ACK ack-1', 'COMMIT']);
});

t.test('a subscription has the id that the program gives it', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  const client = await bench.connect(FAILOVER);
  const headers = { id: 'sub-2', durable: true, 'auto-delete': false };
  const first = await bench.run(() => client.subscribe('/topic/a', { headers }));
  await bench.run(() => client.subscribe('/topic/b'));
  await bench.run(() => client.subscribe('/topic/c', { headers: { id: 'sub-2' } }));
  await t.rejects(client.subscribe('/topic/d', { headers }), { code: 'misuse', message: /has the id sub-2/ });
  one.session.deliver('sub-2', 'of the first');
  void first.unsubscribe();
  const second = await bench.run(() => client.subscribe('/topic/e', { headers }));
  one.session.deliver('sub-2', 'of the second');
  t.equal((await bench.run(() => second.next())).value?.text(), 'of the second');
  const ids = one.frames.flatMap((frame) => frame.headers().flatMap(([name, value]) => (name === 'id' ? [value] : [])));
  t.same(ids, ['sub-2', 'sub-2+', 'sub-3', 'sub-2', 'sub-2']);
});

t.test('stop starts no further job, and waits for a running one however long it takes', async (t) => {
  const { bench, one, worker, jobs, deliver } = await startWorker({ concurrency: 2 });
  await deliver(one, ['1']);
  let isStopped = false;
  void worker.stop().then(() => (isStopped = true));
  await deliver(one, ['2']);
  await bench.pass(3_600_000);
  t.same([[...jobs.keys()], one.said, isStopped], [['1'], ['UNSUBSCRIBE', 'NACK ack-2'], false]);
  jobs.get('1')!.end();
  await bench.run(() => worker.done);
  t.same(one.said.slice(2), ['ACK ack-1', 'UNSUBSCRIBE']);
});

t.test('close gives running jobs 30 seconds', async (t) => {
  const { bench, one, client, jobs, deliver } = await startWorker({ concurrency: 2 });
  await deliver(one, ['1', '2']);
  const closing = client.close();
  await bench.pass(29_000);
  jobs.get('1')!.end();
  await bench.run(() => closing);
  t.same(one.said, ['UNSUBSCRIBE', 'ACK ack-1', 'DISCONNECT']);
});

t.test('a worker whose client gives up says so', async (t) => {
  const { bench, worker } = await startWorker({}, 'tcp://one:61613');
  bench.world.host('one').kill();
  t.equal(await bench.run(() => codeOf(worker.done)), 'lost');
});

t.test('the client refuses what another broker would ignore', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = { server: 'ActiveMQ/5.17.2' };
  const client = await bench.connect(FAILOVER);
  const cannot = { code: 'refused', message: /: ActiveMQ\/5.17.2 cannot / };
  await t.rejects(client.work('/queue/a', String), { ...cannot, advice: /attempts: 1/ });
  await t.rejects(client.send('/queue/a', 'x', { delayMs: 1 }), cannot);
  await t.rejects(client.read('/queue/a'), cannot);
  const messages = await bench.run(() => client.subscribe('/queue/a'));
  one.session.deliver(one.frames[1]!.header('id')!, '1');
  await t.rejects((await bench.run(() => messages.next())).value!.nack({ delayMs: 1 }), cannot);
  t.same(one.said, ['CONNECT', 'SUBSCRIBE /queue/a']);
});

t.test(
  'a busy worker runs a job once, although acknowledgement timeouts have delivered it several times',
  async (t) => {
    const { bench, one, jobs, deliver } = await startWorker({});
    const again = { redelivered: 'true' };
    await deliver(one, ['slow', 'next']);
    await deliver(one, ['slow', 'next', 'slow', 'next'], again);
    const endJobs = async (): Promise<void> => {
      for (let round = 0; round < 6; round++) {
        for (const { end } of jobs.values()) end();
        await bench.pass(100);
      }
    };
    await endJobs();
    t.same(one.said, ['ACK ack-slow', 'ACK ack-next']);
    await deliver(one, ['other', 'slow'], again);
    await endJobs();
    t.same(one.said.slice(2), ['ACK ack-other', 'ACK ack-slow'], 'a copy that comes after the ACK is a job');
  },
);

t.test('a worker gives up the buffered jobs that it has lost, and runs those that have come again', async (t) => {
  const { bench, one, jobs, subscribe, deliver } = await startWorker({ concurrency: 4 });
  t.equal(subscribe.header('lockstep-worker'), 'true');
  await deliver(one, ['1', '2', '3'], { JMSXGroupID: 'g' });
  one.session.deliver(subscribe.header('id')!, 'revoked', 'ack-1\nack-2\nack-3');
  await deliver(one, ['3'], { JMSXGroupID: 'g', redelivered: 'true' });
  jobs.get('1')!.end();
  await bench.pass(100);
  t.same([...jobs.keys()], ['1', '3']);
  t.same(one.said, ['ACK ack-1', 'NACK ack-2']);
  t.equal(one.frames[1]!.header('action'), 'forget');
});

t.test('after a lease, a worker sends no NACK that could return a new delivery', async (t) => {
  const { bench, one, jobs, subscribe, deliver } = await startWorker({ prefetch: 2 });
  await deliver(one, ['1', '2'], { JMSXGroupID: 'g' });
  one.session.deliver(subscribe.header('id')!, 'revoked', 'ack-1\nack-2', { 'revoked-by': 'lease' });
  await bench.pass(100);
  jobs.get('1')!.end();
  await bench.pass(100);
  const said = one.frames.map((frame) => `${frame.command} ${frame.header('action')}`);
  t.same([[...jobs.keys()], said], [['1'], ['ACK undefined', 'NACK forget']]);
});

t.test('a job that fails after its acknowledgement timeout releases its next delivery', async (t) => {
  const { bench, one, jobs, deliver } = await startWorker({});
  await deliver(one, ['1']);
  await deliver(one, ['1'], { redelivered: 'true' });
  jobs.get('1')!.fail(new Error('late'));
  await bench.pass(100);
  await deliver(one, ['1'], { redelivered: 'true' });
  jobs.get('1')!.fail(new Error('in time'));
  await bench.pass(100);
  t.same(
    one.frames.map((frame) => `${frame.header('error')} ${frame.header('action')}`),
    ['late release', 'in time undefined'],
  );
});

t.test('close waits for a first job that calls it', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(FAILOVER);
  one.onFrame = (frame, session) => {
    if (frame.command === 'SUBSCRIBE') session.deliver(frame.header('id')!, '1');
    return false;
  };
  let end!: () => void;
  const handler = (): Promise<void> => (void client.close(), new Promise((resolve) => (end = resolve)));
  await bench.run(() => client.work('/queue/a', handler));
  await bench.pass(100);
  end();
  await bench.pass(100);
  t.same(one.said.slice(2), ['UNSUBSCRIBE', 'ACK ack-1', 'UNSUBSCRIBE', 'DISCONNECT']);
});

function refuseOnce(broker: ScriptedBroker, command: string): void {
  broker.onFrame = (frame, session) => {
    if (frame.command !== command) return false;
    broker.onFrame = () => false;
    session.say('ERROR', { message: 'later', refused: 'temporary', 'receipt-id': frame.header('receipt')! });
    return true;
  };
}

t.test('a worker repeats a NACK and a renewed SUBSCRIBE that are refused for a while', async (t) => {
  const { bench, one, two, worker, jobs, deliver } = await startWorker({});
  const done = codeOf(worker.done);
  refuseOnce(one, 'NACK');
  refuseOnce(two, 'SUBSCRIBE');
  await deliver(one, ['1']);
  jobs.get('1')!.fail(new Error('broken'));
  await bench.pass(5000);
  t.same(one.said, ['NACK ack-1', 'NACK ack-1']);
  bench.world.host('one').kill();
  await bench.pass(5000);
  await bench.run(() => worker.stop());
  t.same([two.said, await done], [['CONNECT', 'SUBSCRIBE /queue/a', 'SUBSCRIBE /queue/a', 'UNSUBSCRIBE'], 'fine']);
});

t.test('a worker that is confirmed after close starts no job', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(FAILOVER);
  one.onFrame = (frame, session) => {
    if (frame.command === 'SUBSCRIBE') session.deliver(frame.header('id')!, '1');
    return frame.command === 'DISCONNECT';
  };
  const started: string[] = [];
  await bench.run(() => Promise.all([client.work('/queue/a', ({ id }) => started.push(id)), client.close()]));
  t.same(started, []);
});
