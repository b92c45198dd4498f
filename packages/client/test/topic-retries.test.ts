// `work` on a plain topic, where the broker neither delays a returned message nor keeps a dead letter.
import t from 'tap';

import type { Job, WorkOptions } from '../src/api/workers.ts';
import { ClientBench, FAILOVER, LOCKSTEP } from './support.ts';

function fail(): never {
  throw Object.assign(new Error('failed'), { code: 'own' });
}

async function start(handler: (job: Job) => unknown, options: WorkOptions = {}) {
  const bench = new ClientBench();
  const broker = await bench.broker('one');
  broker.connectedHeaders = LOCKSTEP;
  const client = await bench.connect(FAILOVER);
  const errors: string[] = [];
  const onError: WorkOptions['onError'] = ({ code }, { id }) => errors.push(`${code} ${id}`);
  const worker = await bench.run(() => client.work('/topic/a', handler, { ...options, onError }));
  const subscription = broker.frames.at(-1)!.header('id')!;
  broker.forget();
  const deliver = (id: string, attempt = 1, more = {}): void =>
    broker.session.deliver(subscription, id, '', { destination: '/topic/a', 'delivery-count': `${attempt}`, ...more });
  /** The frames of that time, with their `action`. */
  const saidIn = async (ms: number): Promise<string[]> => {
    await bench.pass(ms);
    const said = broker.frames.map((frame, i) => `${broker.said[i]} ${frame.header('action') ?? ''}`.trim());
    broker.forget();
    return said;
  };
  return { bench, broker, worker, errors, deliver, saidIn };
}

t.test('the NACK waits for the back-off, and the last attempt is reported', async (t) => {
  const { errors, deliver, saidIn } = await start(fail, { attempts: 3 });
  for (const [index, delayMs] of [1000, 2000].entries()) {
    deliver('1', index + 1);
    t.same(await saidIn(delayMs - 100), ['NACK ack-1 keep']);
    t.same(await saidIn(200), ['NACK ack-1']);
  }
  deliver('1', 3);
  t.same(await saidIn(100), ['NACK ack-1']);
  t.same(errors, ['own 1', 'own 1', 'own 1', 'dropped 1']);
});

t.test('a single attempt, and one that the broker marks as the last, are reported', async (t) => {
  for (const [options, more] of [
    [{ attempts: 1 }, {}],
    [{}, { 'lockstep-last-delivery': 'true' }],
  ] as const) {
    const { errors, deliver, saidIn } = await start(fail, options);
    deliver('1', 1, more);
    t.same(await saidIn(100), ['NACK ack-1']);
    t.same(errors, ['own 1', 'dropped 1']);
  }
});

t.test('postpone keeps its delay, also in the last attempt, and other messages overtake', async (t) => {
  const { errors, deliver, saidIn } = await start((job) => job.id === '1' && job.postpone(5000));
  deliver('1', 6, { 'lockstep-last-delivery': 'true' });
  deliver('2');
  t.same(await saidIn(4900), ['NACK ack-1 keep', 'ACK ack-2']);
  t.same(await saidIn(200), ['NACK ack-1 postpone']);
  t.same(errors, []);
});

t.test('beyond 1,000 delayed messages, the window holds back further ones', async (t) => {
  const { deliver, saidIn } = await start((job) => job.postpone(60_000));
  for (let id = 1; id <= 1001; id++) deliver(String(id));
  t.equal((await saidIn(10_000)).length, 1000);
});

t.test('a worker that stops does not wait for a delay, and reports the message', async (t) => {
  const { bench, worker, errors, deliver, saidIn } = await start((job) => job.postpone(600_000));
  deliver('1');
  await saidIn(100);
  await bench.run(() => worker.stop());
  t.same(errors, ['dropped 1']);
  t.same(await saidIn(700_000), ['UNSUBSCRIBE']);
});

t.test('a lost connection reports the delayed messages', async (t) => {
  const { broker, errors, deliver, saidIn } = await start((job) => job.postpone(5000));
  deliver('1');
  await saidIn(100);
  broker.session.refuse({ message: 'the node stops' });
  t.same(await saidIn(10_000), ['CONNECT', 'SUBSCRIBE /topic/a']);
  t.same(errors, ['dropped 1']);
});

t.test('the broker keeps the delays of a durable or named subscription', async (t) => {
  for (const name of ['activemq.subscriptionName', 'x-queue-name']) {
    const { errors, deliver, saidIn } = await start(fail, { headers: { [name]: 'kept' } });
    deliver('1');
    t.same(await saidIn(100), ['NACK ack-1']);
    t.same(errors, ['own 1']);
  }
});
