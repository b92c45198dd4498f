import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { ActiveNodes } from '../../src/master/active-nodes.ts';

t.test('a message with only the time does not make a node active', async (t) => {
  const changes: string[] = [];
  const nodes = new ActiveNodes((active) => void changes.push([...active].join('')));
  nodes.noteSent('b' as NodeId, [{ type: 'time' }]);
  t.same(changes, []);
  nodes.noteSent('b' as NodeId, [{ type: 'time' }, { type: 'window' }]);
  t.same(changes, ['b']);
});

t.test('nodes count as active until a whole period passes without a message', async (t) => {
  const [b, c] = ['b', 'c'] as NodeId[] as [NodeId, NodeId];
  const changes: string[] = [];
  const nodes = new ActiveNodes((active) => void changes.push([...active].toSorted().join('')));
  nodes.add(b);
  nodes.add(b);
  nodes.add(c);
  t.same(changes, ['b', 'bc'], 'reported only when they change');
  nodes.expire();
  nodes.add(c);
  nodes.expire();
  t.same(changes, ['b', 'bc', 'c']);
  nodes.expire();
  t.same(changes, ['b', 'bc', 'c', '']);
  nodes.add(b);
  nodes.clear();
  nodes.expire();
  t.same(changes, ['b', 'bc', 'c', '', 'b', '']);
});
