import t from 'tap';

import { LinkFilter } from '@lockstep/core';
import { Net } from './sites.ts';

t.test('a message for A::Q is withheld from the subscribers of Q if the link does not pass Q', async (t) => {
  const net = new Net('a', 'b');
  net.link('a', 'b', { filter: new LinkFilter({ include: [], exclude: ['/queue/payments'] }) });
  const headersOf = (queue: string): string => {
    net.at('b').subscribe(queue, queue);
    net.run(2000);
    net.at('a').publish(queue, '1');
    net.run();
    return Buffer.from(net.at('b').last!.message.headerBlock).toString();
  };
  t.equal(headersOf('/queue/other::payments'), 'x-lockstep-route:withheld\nn:1\n');
  t.equal(headersOf('/queue/other::orders'), 'n:1\n');
});

t.test('the messages of A::A', async (t) => {
  const alias = '/queue/pay::pay';
  function linked(): Net {
    const net = new Net('a', 'b');
    net.link('a', 'b');
    const matches = ({ body }: { body: Uint8Array }): boolean => Buffer.from(body).toString() !== 'withheld';
    net.at('a').filters.set('"x-lockstep-route" IS NULL', { matches });
    net.run();
    return net;
  }

  t.test('reach a consumer of A behind a link, also after a change of the master', async (t) => {
    const net = linked();
    for (const body of ['1', 'withheld', '2']) net.at('a').publish(alias, body);
    net.run(3000);
    net.at('a').replace();
    net.at('b').subscribe('c', '/queue/pay');
    net.run(3000);
    net.at('a').publish(alias, '3');
    net.run(3000);
    t.same(net.at('b').given, ['c 1', 'c 2', 'c 3']);
  });

  t.test('stay for the subscribers of A::A', async (t) => {
    const net = linked();
    net.at('b').subscribe('c', '/queue/pay');
    net.at('b').subscribe('own', alias);
    net.run(3000);
    net.at('a').publish(alias, '1');
    net.run(3000);
    t.same(net.at('b').given, ['own 1']);
  });

  t.test('wait for room in A', async (t) => {
    const net = linked();
    net.at('a').policies.set('/queue/pay', { maxMessages: 2 });
    net.at('b').subscribe('c', '/queue/pay', 1);
    net.run(3000);
    net.at('b').isStopped = true;
    for (let n = 0; n < 20; n++) net.at('a').publish(alias, String(n));
    net.run(10_000);
    const depth = (queue: string): number => net.at('a').broker.status.describeQueue(queue).depth;
    t.equal(depth('/queue/pay'), 3, 'two wait, and one is in transfer');
    t.equal(depth(alias), 17);
  });
});
