import t from 'tap';

import { findDeparture, findLocalDeparture } from '../../src/explain/link-reasons.ts';
import type { DeparturePorts } from '../../src/explain/link-reasons.ts';

const series = { broker: 'paris', link: 'hub', incarnation: 1, opened: 5 };
const over = { series, broker: 'lyon', number: 3, position: 10 as never };
type Departures = ReturnType<DeparturePorts['replica']['transfersOf']>;

const gone: Departures = { links: [over], mayHaveForgotten: false };
const unknown: Departures = { links: [], mayHaveForgotten: true };
const neverLeft: Departures = { links: [], mayHaveForgotten: false };

function ports(own: Departures, others: readonly unknown[]): DeparturePorts {
  const links = { details: [], remoteDemand: () => [], lostDemand: () => [], locate: async () => 77 };
  return { replica: { transfersOf: () => own }, links, askOthers: async () => others };
}

t.test('a master that may have forgotten a transfer asks the other members and ignores invalid answers', async (t) => {
  const told = { transfers: [{ link: 'hub', broker: 'lyon', id: '77' }], mayHaveForgotten: false };
  t.same(await findDeparture(10, ports(gone, [])), told);
  t.same(await findDeparture(10, ports(unknown, [null, 5, { links: [null] }, unknown, neverLeft, gone])), told);
  t.same(await findDeparture(10, ports(unknown, [unknown, neverLeft])), { transfers: [], mayHaveForgotten: false });
  t.same(await findDeparture(10, ports(unknown, [null])), { transfers: [], mayHaveForgotten: true });
  t.same(
    await findDeparture(10, ports(neverLeft, [gone])),
    { transfers: [], mayHaveForgotten: false },
    'the master is certain without the others',
  );
});

t.test('a node without a master reports the transfers that it knows itself', (t) => {
  const { replica } = ports(gone, []);
  t.same(findLocalDeparture(10, replica).transfers, [{ link: 'hub', broker: 'lyon', id: null }]);
  t.end();
});
