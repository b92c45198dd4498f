import t from 'tap';
import type { Effect, Request } from '../../src/index.ts';
import { Cluster } from '../support/cluster.ts';
import { deliveries, send, subscribe } from '../support/test-bench.ts';

t.test('a new master keeps topic messages for subscribers whose nodes attach later', async (t) => {
  const effects: Effect[] = [];
  const cluster = Cluster.started({ onEffects: (delivered) => effects.push(...delivered) });
  const ask = (node: number, request: object): void => cluster.handle(node, { token: 1, ...request } as Request);
  ask(1, subscribe('c', 1, '/topic/t'));
  ask(2, subscribe('d', 1, '/topic/u'));
  cluster.rest();
  cluster.changeMaster(1, 0);
  // In a turn, the first node sends all its messages before the others attach.
  ask(0, send('p', '/topic/t', '1'));
  ask(0, send('p', '/topic/t', '2'));
  cluster.rest();
  t.same(deliveries(effects), ['c/1 1', 'c/1 2']);
});
