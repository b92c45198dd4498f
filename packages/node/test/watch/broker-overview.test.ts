import type { NodeId } from '@lockstep/kernel';
import t from 'tap';

import { BrokerOverview } from '../../src/watch/broker-overview.ts';
import { RequestNetwork, voters } from '../requests/request-network.ts';

t.test('an operator sees the version of each node that reports one', async (t) => {
  const network = new RequestNetwork();
  const figures = { connections: 0, disk: null, received: 0, delivered: 0, messages: 0, bytes: 0, isMaster: false };
  network.replyWith('b', [{ node: 'b', ...figures, version: '0.3.0' }]);
  // Version 0.1.0.
  network.replyWith('c', [{ node: 'c', ...figures }]);
  const overview = new BrokerOverview({
    version: '0.2.0',
    requests: network.join('a', () => voters('a', 'b', 'c', 'd')),
    own: () => ({ node: 'a' as NodeId, connections: 0, disk: null, received: 0, delivered: 0 }),
    amounts: () => ({ messages: 0, bytes: 0 }),
    isMaster: () => true,
  });
  t.same(
    [...(await overview.versions())],
    [
      ['a', '0.2.0'],
      ['b', '0.3.0'],
    ],
  );
});
