import t from 'tap';

import { LinkFilter } from '@lockstep/core';
import { Net } from './sites.ts';

const inHost = (host: string): { filter: LinkFilter } => ({
  filter: new LinkFilter({ include: [], exclude: [] }, host),
});

t.test('a link hears of no queue and no broker of another host', async (t) => {
  const net = new Net('far', 'hub', 'other');
  net.link('far', 'hub', inHost('shop'));
  net.link('other', 'hub', inHost('blog'));
  const heard: string[] = [];
  net.tamper = (from, message) => {
    if (from.name === 'hub') heard.push(JSON.stringify(message));
    return [message];
  };
  const hub = net.at('hub');
  hub.subscribe('early', '/queue/early');
  net.down.add('other-hub');
  net.run();
  hub.subscribe('shopper', '/queue@shop/orders');
  hub.subscribe('blogger', '/queue@blog/orders');
  net.run();
  hub.end('blogger');
  net.run();
  t.match(heard.join(), '/queue@shop/orders');
  t.notMatch(heard.join(), /@blog|early/);

  net.down.delete('other-hub');
  net.run(2000);
  t.match(heard.join(), '@blog', 'the second link is up');
  t.same(
    heard.filter((text) => text.includes('"demand"') && /"broker":"(?:far|other)"/.test(text)),
    [],
  );
});

t.test('a topic message does not take a route that only another host has', async (t) => {
  const net = new Net('a', 'b', 'c');
  net.link('a', 'b', inHost('shop'));
  net.link('a', 'c', inHost('shop'));
  net.link('b', 'c', inHost('blog'));
  net.at('c').subscribeDurably('reader', '/topic@shop/news', 'n');
  net.run();
  net.down.add('a-c');
  net.break('a-c', null);
  net.run();
  const sent: string[] = [];
  net.tamper = (_from, message) => {
    sent.push(message.type);
    return [message];
  };
  net.at('a').publish('/topic@shop/news', 'one');
  net.run();
  t.notOk(sent.includes('handOver'), 'it waits for its own link');
  net.down.delete('a-c');
  net.run(2000);
  t.same(net.at('c').given, ['reader one']);
});
