import { SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { activeMq } from '../../src/bridge/dialects/activemq.ts';
import { rabbitMq } from '../../src/bridge/dialects/rabbitmq.ts';
import { BridgeBench, mail } from './bridge-bench.ts';

const seeds = 500;
const wanted = { credit: 10, durable: false, selectors: null };

/** Sends messages on both sides, while connections break at any point and consumers here come and go. */
function run(seed: number): { readonly sent: readonly string[]; readonly found: readonly string[]; cuts: number } {
  const random = new SimRandom(seed);
  const bench = new BridgeBench({ dialect: random.below(3) === 0 ? activeMq : rabbitMq });
  const sent: string[] = [];
  const limit = random.below(4);
  let cuts = 0;
  const steps: (() => void)[] = [
    () => void bench.deliverAction(),
    () => void bench.deliverAction(),
    () => void bench.deliverEvent(),
    () => void bench.deliverEvent(),
    () => {
      const id = `m${sent.push('')}`;
      sent[sent.length - 1] = id;
      if (random.below(2) === 0) bench.remote.put(mail(id, '/queue/q'));
      else bench.send('/queue/q', [id]);
    },
    () => {
      bench.near.demand.own.setDemand('/queue/q', random.below(2) === 0 ? wanted : null);
      bench.near.step({ type: 'tick' });
    },
    () => {
      if (bench.bridge === null || cuts >= limit) return;
      cuts++;
      const connections = [...bench.remote.connections];
      if (connections.length === 0 || random.below(2) === 0) bench.cut();
      else bench.remote.close(connections[random.below(connections.length)]!, 'broken');
    },
    () => {
      bench.messagesMax.set('/queue/q', random.below(30));
      bench.near.nowMs += random.below(500);
    },
  ];
  for (let i = 0; i < 150; i++) {
    if (bench.bridge === null) bench.connect();
    steps[random.below(steps.length)]!();
    bench.turn();
  }
  for (let i = 0; i < 3; i++) {
    if (bench.bridge === null) bench.connect();
    bench.wait(1000);
  }
  return { sent, found: [...bench.near.stored, ...bench.remote.stored('/queue/q')], cuts };
}

t.test('a bridge loses no message when connections break, and duplicates none while they last', (t) => {
  let broken = 0;
  for (let seed = 1; seed <= seeds; seed++) {
    const { sent, found, cuts } = run(seed);
    broken += cuts > 0 ? 1 : 0;
    const missing = sent.filter((id) => !found.includes(id));
    if (missing.length > 0) t.fail(`seed ${seed}: lost`, { missing, cuts });
    if (cuts === 0 && found.length !== sent.length) t.fail(`seed ${seed}: duplicate`, { sent, found });
  }
  t.ok(broken > seeds / 4 && broken < seeds, 'some runs have broken connections, and some have none');
  t.end();
});
