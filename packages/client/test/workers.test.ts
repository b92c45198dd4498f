import t from 'tap';

import type { WorkOptions } from '../src/api.ts';
import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';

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

t.test('the delay doubles with each attempt, up to an hour, and the NACK has the text of the error', async (t) => {
  const { bench, one, jobs, subscribe, deliver } = await startWorker({ attempts: Infinity, retryDelayMs: 500 });
  t.same([subscribe.header('max-deliveries'), subscribe.header('prefetch-count')], ['0', '1']);
  for (const [count, error] of [
    [1, new Error('broken')],
    [3, { status: 7 }],
    [5000, undefined],
  ] as const) {
    await deliver(one, [`${count}`], { 'delivery-count': `${count}` });
    jobs.get(`${count}`)!.fail(error);
  }
  await bench.pass(100);
  t.same(
    one.frames.map((frame) => `${frame.header('delay')} ${frame.header('error')}`),
    ['500 broken', '2000 {"status":7}', '3600000 undefined'],
  );
});

t.test('stop starts no further job, and waits for a running one however long it takes', async (t) => {
  const { bench, one, worker, jobs, deliver } = await startWorker({ concurrency: 2 });
  await deliver(one, ['1']);
  let isStopped = false;
  void worker.stop().then(() => (isStopped = true));
  await deliver(one, ['2']);
  await bench.pass(3_600_000);
  t.same([[...jobs.keys()], one.said, isStopped], [['1'], [], false]);
  jobs.get('1')!.end();
  await bench.run(() => worker.done);
  t.same(one.said, ['ACK ack-1', 'UNSUBSCRIBE']);
});

t.test('close gives running jobs 30 seconds', async (t) => {
  const { bench, one, client, jobs, deliver } = await startWorker({ concurrency: 2 });
  await deliver(one, ['1', '2']);
  const closing = client.close();
  await bench.pass(29_000);
  jobs.get('1')!.end();
  await bench.run(() => closing);
  t.same(one.said, ['ACK ack-1', 'DISCONNECT']);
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
