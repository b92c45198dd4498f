import { SimRandom } from '../../harness/index.ts';
import t from 'tap';

import { createFaultSelector } from './inject-faults.ts';

const all = ['slow', 'kill', 'disk', 'stop', 'clock'];

t.test('each kind of fault occurs once before any kind is repeated', (t) => {
  const draw = createFaultSelector(all, new SimRandom(1));
  const round = (): readonly string[] => all.flatMap(() => draw(false));
  const rounds = [round(), round()];
  for (const drawn of rounds) t.same(drawn.toSorted(), all.toSorted());
  t.notSame(rounds[0], rounds[1]);
  t.end();
});

t.test('of two simultaneous faults, only one ends a process', (t) => {
  const draw = createFaultSelector(all, new SimRandom(1));
  const pairs = Array.from({ length: 50 }, () => draw(true)).filter(({ length }) => length > 1);
  t.ok(pairs.length > 0);
  for (const pair of pairs) t.match(pair, [/slow|disk|clock/, /kill|stop/]);
  t.end();
});

t.test('a silence occurs alone', (t) => {
  const draw = createFaultSelector(['slow', 'silence'], new SimRandom(1));
  t.same([...new Set(Array.from({ length: 50 }, () => draw(true).join()))].toSorted(), ['silence', 'slow']);
  t.end();
});

t.test('no fault is drawn from an empty list', (t) => {
  t.same(createFaultSelector([], new SimRandom(1))(true), []);
  t.end();
});
