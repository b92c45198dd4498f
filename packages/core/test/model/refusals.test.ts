import t from 'tap';
import { refusalCodeOf, refusalNumbers, storeFull, tooLarge } from '../../src/model/refusals.ts';

/** The codes in the order of their numbers, which are stored in logs and appear in the messages of older nodes. */
const codes = [
  'store-full',
  'overloaded',
  'no-such-message',
  'too-large',
  'bad-destination',
  'behind-refused',
  'queue-full',
  'client-id-in-use',
  'host-full',
  'forbidden',
  'in-use',
  'not-found',
  'unsupported',
];

t.test('refusal codes keep their numbers', async (t) => {
  t.same(
    Object.entries(refusalNumbers).toSorted(([, one], [, other]) => one - other),
    [...codes.entries()].map(([number, code]) => [code, number]),
  );
  for (const [number, code] of codes.entries()) t.equal(refusalCodeOf(number), code);
  t.equal(refusalCodeOf(codes.length), undefined, 'the number of a later version is unknown');
});

t.test('a refusal names a topic without the queues that receive its message', async (t) => {
  for (const route of ['/topic/flash,!', '/topic/flash,!,/dsub/a', '/topic/flash,!/dsub/a'])
    t.equal(storeFull(route, 'full').message, '/topic/flash: full; try again later');
  t.match(tooLarge('/topic/a,/queue/b', 2, 1).message, /^\/topic\/a,\/queue\/b: /);
});
