import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { configurationOf, isConfiguration } from '../../src/node/configuration.ts';
import { changeConfiguration } from '../../src/node/configuration-changes.ts';

const id = (name: string): NodeId => name as NodeId;

t.test('a learner that will get a vote can be promoted again, without effect', (t) => {
  const address = 'd:1';
  const add = [{ id: id('d'), role: 'voter' as const, witness: false, address }];
  const waiting = changeConfiguration(configurationOf([id('a'), id('b'), id('c')]), { add });
  if (typeof waiting === 'string') throw new Error(waiting);
  const again = changeConfiguration(waiting, { promote: [id('d')] });
  t.same(again, waiting);
  t.ok(typeof again !== 'string' && isConfiguration(again), 'the result is a valid configuration');
  t.end();
});
