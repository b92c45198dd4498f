import t from 'tap';

import { LinkFilter } from '../../src/index.ts';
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
