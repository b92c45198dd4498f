import t from 'tap';

import { RunnerBench } from './runner-bench.ts';
import type { Endpoint } from './runner-bench.ts';

const prefix = '/topic/ActiveMQ.Advisory.';

function advisoriesOf({ effects }: Endpoint): unknown[] {
  return effects.flatMap((effect) =>
    effect.type === 'deliver' ? [JSON.parse(new TextDecoder().decode(effect.message.body)) as unknown] : [],
  );
}

t.test('advisories report new connections and slow consumers', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const watcher = bench.attach('m');
  bench.subscribe('m', 1, 1000, `${prefix}>`);
  await bench.commitAll();
  t.same(advisoriesOf(watcher), []);
  bench.attach('s');
  await bench.commitAll();
  const session = { session: 's', client: '127.0.0.1:5000', user: null, node: 'a' };
  t.match(advisoriesOf(watcher), [{ kind: 'Connection', details: { event: 'started', ...session } }]);
  bench.subscribe('s', 1, 1, '/topic/t');
  bench.attach('p');
  await bench.commitAll();
  for (let i = 0; i < 18; i++) bench.send('p', i + 1, 1 << 20, '/topic/t');
  await bench.commitAll();
  const slow = advisoriesOf(watcher).filter((one) => (one as { kind: string }).kind === 'SlowConsumer');
  t.match(slow, [{ destination: '/topic/t', details: { session: 's', whenSlow: 'disconnect', node: 'a' } }]);
});

t.test('advisories report that the disk is full and that it has space again', async (t) => {
  const bench = await RunnerBench.start(1e9);
  const watcher = bench.attach('m');
  bench.subscribe('m', 1, 1000, `${prefix}FULL`);
  await bench.commitAll();
  bench.runner.limitWindow(1000, 'the disk is 81 % full');
  await bench.commitAll();
  bench.runner.limitWindow(1e9, '');
  await bench.commitAll();
  const about = { kind: 'FULL', destination: null };
  t.match(advisoriesOf(watcher), [
    { ...about, details: { event: 'started', usageName: 'disk', reason: 'the disk is 81 % full', node: 'a' } },
    { ...about, details: { event: 'stopped', reason: '' } },
  ]);
});
