import t from 'tap';

import { subjectsOf } from '../src/alarm-subjects.ts';

t.test('an alarm about space leads to the largest queues, each in its host', (t) => {
  const queues = ['/queue@shop/a', '/queue/b'].map((name) => ({ name, messages: 1, bytes: 1 }));
  t.same(subjectsOf({ code: 'store-full', about: null, queues }, '/'), [
    { text: '/queue/a', host: 'shop', hash: '#/queue/a' },
    { text: '/queue/b', host: '/', hash: '#/queue/b' },
    { text: 'Nodes', host: null, hash: '#/nodes' },
  ]);
  t.end();
});

t.test('a plain name is in the host for which the alarms were asked', (t) => {
  t.match(subjectsOf({ code: 'consumer-stuck', about: '/queue/a', connection: 'n-1' }, 'shop'), [
    { host: 'shop', hash: '#/queue/a' },
    { host: 'shop', hash: '#/connections?search=n-1' },
  ]);
  t.end();
});

t.test('a host whose name looks like a queue is not taken for one', (t) => {
  t.same(subjectsOf({ code: 'host-connections-full', about: '/queue/a' }, '/'), [
    { text: 'connections', host: '/queue/a', hash: '#/connections' },
  ]);
  t.end();
});
