import t from 'tap';

import { removeCovered } from '../src/bridge/local-demand-view.ts';
import { LinkFilter } from '@lockstep/core';

t.test('passingParts returns the parts of a pattern that pass a link filter completely', (t) => {
  const filter = new LinkFilter({ include: ['/queue/shop.>', '/topic/>'], exclude: ['/queue/shop.private.>'] });
  t.same(filter.passingParts('/queue/shop.orders'), ['/queue/shop.orders']);
  t.same(filter.passingParts('/queue/shop.private.a'), []);
  t.same(filter.passingParts('/queue/other'), []);
  t.same(filter.passingParts('/topic/news.>'), ['/topic/news.>']);
  t.same(filter.passingParts('/queue/>'), [], 'a partly excluded pattern does not pass');
  const open = new LinkFilter({ include: ['/queue/shop.>', '/queue/a'], exclude: [] });
  t.same(open.passingParts('/queue/>'), ['/queue/shop.>', '/queue/a'], 'only the included parts pass');
  t.same(open.passingParts('/queue/*.orders'), [], 'no pattern describes the part that passes');
  t.end();
});

t.test('removeCovered keeps only the names and patterns that no other one covers', (t) => {
  t.same(removeCovered(['/topic/a.b', '/topic/a.>', '/topic/c', '/topic/a.>', '/queue/a.b']), [
    '/topic/a.>',
    '/topic/c',
    '/queue/a.b',
  ]);
  t.end();
});

t.test('a link that excludes a queue A also excludes A::A', (t) => {
  const filter = new LinkFilter({ include: [], exclude: ['/queue/payments'] });
  t.notOk(filter.passes('/queue/payments::payments'));
  t.ok(filter.passes('/queue/orders::orders'));
  t.end();
});
