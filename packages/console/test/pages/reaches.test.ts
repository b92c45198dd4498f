import t from 'tap';

import { reaches } from '../../src/pages/reaches.ts';

t.test('a destination reaches its name, a pattern that matches it, and each part of a composite', async (t) => {
  for (const target of ['/topic/a.b', '/topic/a.*', '/topic/>', '/topic/a.b.>', '/topic/>.b', '/queue/x,/topic/*.b'])
    t.ok(reaches('/queue/q,/topic/a.b', target), target);
  for (const target of ['/queue/a.b', '/topic/a', '/topic/*', '/topic/a.b.*', '/topic/>.a'])
    t.notOk(reaches('/topic/a.b', target), target);
});
