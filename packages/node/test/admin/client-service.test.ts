import type { NodeId, SessionId } from '@lockstep/kernel';
import type { LogMemberStatus } from '@lockstep/raft-log';
import t from 'tap';

import { ClientService } from '../../src/admin/client-service.ts';
import { Pager } from '../../src/admin/paging.ts';
import { RunnerBench } from '../runner-bench.ts';
import { RequestNetwork } from '../requests/request-network.ts';

const [a, b, c, d] = ['a', 'b', 'c', 'd'] as [NodeId, NodeId, NodeId, NodeId];

function member(id: NodeId, more: Partial<LogMemberStatus> = {}): LogMemberStatus {
  const known = { address: null, part: 'voter', reachable: true, alive: true, standing: 'voter' } as const;
  return { id, ...known, matchIndex: 1, lag: 0, ...more };
}

/** Starts the services of two hosts, which ask each other. The other members are a dead node and a witness. */
async function start(): Promise<{ readonly hosts: readonly RunnerBench[]; readonly service: ClientService }> {
  const network = new RequestNetwork();
  const members = (): LogMemberStatus[] => [
    member(a),
    member(b),
    member(c, { alive: false }),
    member(d, { part: 'witness' }),
  ];
  const hosts: RunnerBench[] = [];
  const services: ClientService[] = [];
  for (const node of [a, b]) {
    const bench = await RunnerBench.start();
    hosts.push(bench);
    const { clock } = bench.world.host('admin').start();
    const service = new ClientService({
      node,
      clock,
      pager: new Pager(clock),
      requests: network.join(node, members),
      members,
      connections: () => bench.runner.sessions.connections(),
      subscriptions: () => bench.broker.edge.eachSubscription(null),
      close: (session) => bench.runner.sessions.close(session),
    });
    services.push(service);
  }
  return { hosts, service: services[0]! };
}

t.test('connections, subscriptions and topics are listed for all nodes that answer', async (t) => {
  const { hosts, service } = await start();
  const [here, there] = hosts as [RunnerBench, RunnerBench];
  here.attach('a-1');
  there.attach('b-1').unsentBytes = 7;
  here.subscribe('a-1', 1, 10, '/topic/t');
  there.subscribe('b-1', 1, 10, '/queue/q', 1);
  there.subscribe('b-1', 2, 10, '/topic/t', 2);
  await there.commitAll();
  there.send('b-1', 3);
  await there.commitAll();
  await here.commitAll();
  t.match(await service.all('connections'), {
    items: [
      { id: 'a-1', node: a, client: '127.0.0.1:5000', user: null, subscriptions: 1, unsettled: 0, unsentBytes: 0 },
      { id: 'b-1', node: b, subscriptions: 2, unsettled: 1, unsentBytes: 7 },
    ],
    missing: [c],
  });
  const { items } = await service.all('subscriptions');
  t.same(
    items.map(({ destination, connection, node }) => `${destination} ${connection} ${node}`),
    ['/topic/t a-1 a', '/queue/q b-1 b', '/topic/t b-1 b'],
  );
  t.match((await service.all('topics')).items, [{ name: '/topic/t', consumers: 2, waitingMessages: 0 }]);
});

t.test('a page of connections, subscriptions or topics is sorted and filtered across all nodes', async (t) => {
  const { hosts, service } = await start();
  for (const [i, runner] of hosts.entries()) {
    const name = ['a', 'b'][i]!;
    for (const number of [1, 2, 3]) runner.attach(`${name}-${number}`);
    runner.subscribe(`${name}-1`, 1, 10, '/topic/both', 1);
    runner.subscribe(`${name}-1`, 2, 10, `/topic/${name}`, 2);
    await runner.commitAll();
  }
  const usual = { limit: 2, after: null, search: '', descending: false };
  const first = await service.list('connections', { ...usual, sort: 'node' });
  t.match(first, { page: { items: [{ id: 'a-1' }, { id: 'a-2' }], matched: 6 }, missing: [c] });
  const second = await service.list('connections', { ...usual, sort: 'node', after: first.page.next });
  t.match(second.page.items, [{ id: 'a-3' }, { id: 'b-1' }]);
  t.match((await service.list('subscriptions', { ...usual, search: 'TOPIC/B', sort: 'destination' })).page, {
    items: [{ destination: '/topic/b' }, { destination: '/topic/both' }],
    matched: 3,
  });
  const most = await service.list('topics', { ...usual, sort: 'consumers', descending: true });
  t.match(most.page.items, [
    { name: '/topic/both', consumers: 2 },
    { name: '/topic/a', consumers: 1 },
  ]);
  const names = await service.list('topics', { ...usual, sort: 'name' });
  t.match(names.page.items, [{ name: '/topic/a' }, { name: '/topic/b' }]);
  const last = await service.list('topics', { ...usual, sort: 'name', after: names.page.next });
  t.match(last.page, { items: [{ name: '/topic/both', consumers: 2 }], next: null });
});

t.test('a page has a next one if a single node has all its rows', async (t) => {
  const { hosts, service } = await start();
  for (const number of [1, 2, 3]) hosts[0]!.attach(`a-${number}`);
  const query = { limit: 2, after: null, search: '', sort: 'id', descending: false };
  const { page } = await service.list('connections', query);
  t.match((await service.list('connections', { ...query, after: page.next })).page, {
    items: [{ id: 'a-3' }],
    next: null,
  });
});

t.test('closing a connection on another node returns its unacknowledged messages to their queue', async (t) => {
  const { hosts, service } = await start();
  const there = hosts[1]!;
  const client = there.attach('b-1');
  there.subscribe('b-1', 1);
  await there.commitAll();
  there.send('b-1', 2);
  await there.commitAll();
  t.equal(there.broker.status.describeQueue('/queue/q').dispatch?.ready, 0);
  t.equal(await service.close('b-2'), false);
  t.equal(await service.close('b-1'), true);
  await there.commitAll();
  t.equal(client.abandoned, 1);
  t.equal(there.runner.sessions.client('b-1' as SessionId), null);
  t.match(there.broker.status.describeQueue('/queue/q'), {
    depth: 1,
    dispatch: { ready: 1, consumers: { length: 0 } },
  });
});
