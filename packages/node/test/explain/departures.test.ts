import t from 'tap';

import { findDeparture, findLocalDeparture } from '../../src/explain/link-reasons.ts';
import type { Departures } from '../../src/explain/types.ts';
import { RequestNetwork, voters } from '../requests/request-network.ts';

const series = { broker: 'paris', link: 'hub', incarnation: 1, opened: 5 };
const over = { series, broker: 'lyon', number: 3, position: 10 as never };

const gone: Departures = { links: [over], mayHaveForgotten: false };
const unknown: Departures = { links: [], mayHaveForgotten: true };
const neverLeft: Departures = { links: [], mayHaveForgotten: false };

/** `others`: the replies of the other members. */
function find(own: Departures, others: readonly unknown[]): ReturnType<typeof findDeparture> {
  const network = new RequestNetwork();
  const names = others.map((_, i) => `other-${i}`);
  names.forEach((name, i) => network.replyWith(name, others[i]));
  const requests = network.join('a', () => voters(...names));
  return findDeparture(10, { transfersOf: () => own }, { locate: async () => 77 }, requests);
}

t.test('a master that may have forgotten a transfer asks the other members and ignores invalid answers', async (t) => {
  const told = { transfers: [{ link: 'hub', broker: 'lyon', id: '77' }], mayHaveForgotten: false };
  t.same(await find(gone, []), told);
  t.same(await find(unknown, [null, 5, { links: [null] }, unknown, neverLeft, gone]), told);
  t.same(await find(unknown, [unknown, neverLeft]), { transfers: [], mayHaveForgotten: false });
  t.same(await find(unknown, [null]), { transfers: [], mayHaveForgotten: true });
  t.same(
    await find(neverLeft, [gone]),
    { transfers: [], mayHaveForgotten: false },
    'the master is certain without the others',
  );
});

t.test('a node without a master reports the transfers that it knows itself', (t) => {
  const replica = { transfersOf: () => gone };
  t.same(findLocalDeparture(10, replica).transfers, [{ link: 'hub', broker: 'lyon', id: null }]);
  t.end();
});
