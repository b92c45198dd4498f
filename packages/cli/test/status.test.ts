import { adminServer } from '@lockstep/admin/server';
import { FakeNode, listenAdmin } from '@lockstep/admin/testing';
import type { NodeId } from '@lockstep/kernel';
import type { MembersAnswer, NodeStatus } from '@lockstep/node';
import t from 'tap';

import { lockstep } from './lockstep.ts';

const member = { address: '127.0.0.1:1', alive: true } as const;
const [a, b] = ['a' as NodeId, 'b' as NodeId];

/** Node b, a slave of a, which knows no log entries but its own. */
class Slave extends FakeNode {
  /** Whether the master answers. */
  confirmed = true;

  override status(): NodeStatus {
    const members = [
      { ...member, id: a, role: 'master', matchIndex: null, lagEntries: null },
      { ...member, id: b, role: 'slave', matchIndex: 7, lagEntries: null },
    ] as const;
    return { ...super.status(), node: b, role: 'slave', master: a, members };
  }

  override async members(): Promise<MembersAnswer> {
    if (!this.confirmed) {
      return { by: b, confirmed: false, members: this.status().members.map((one) => ({ ...one, part: 'voter' })) };
    }
    const members = [
      { ...member, id: a, role: 'master', part: 'voter', matchIndex: 9, lagEntries: 0 },
      { ...member, id: b, role: 'slave', part: 'voter', matchIndex: 7, lagEntries: 2 },
    ] as const;
    return { by: a, confirmed: true, members };
  }
}

t.test('the status on a slave shows the log entries of all nodes, which the master knows', async (t) => {
  const node = new Slave();
  const server = adminServer({ subject: () => node, page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());
  const status = ['status', '--admin', `127.0.0.1:${port}`];

  const { stdout } = await lockstep(status);
  t.match(stdout, /^broker paris: node b is a slave of a /);
  t.match(stdout, /^a +master +127.0.0.1:1 +9 +0 +yes$/m);
  t.match(stdout, /^b +slave +127.0.0.1:1 +7 +2 +yes$/m);
  const json = await lockstep([...status, '--json']);
  t.match(JSON.parse(json.stdout), {
    node: 'b',
    members: [
      { id: 'a', matchIndex: 9 },
      { id: 'b', lagEntries: 2 },
    ],
  });

  node.confirmed = false;
  t.match(
    (await lockstep(status)).stdout,
    /^a +master +127.0.0.1:1 +– +– +yes$/m,
    'without the master they are unknown',
  );
});

t.test('`takeover` names the messages that it lacks', async (t) => {
  const node = new Slave();
  const plan = { leader: b, position: 7, reachedMs: null, lacking: 50, members: [b], former: [a] };
  node.takeOver = async () => ({ done: true, ...plan });
  const server = adminServer({ subject: () => node, page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());
  const { stdout } = await lockstep(['takeover', '--admin', `127.0.0.1:${port}`]);
  t.match(stdout, /kept: everything up to entry 7, .*, except 50 messages\n {2}lacking: 50 messages/);
});

t.test('a node whose clients wait for a master is not called the slave of one', async (t) => {
  const node = new Slave();
  const attached = node.status();
  node.status = () => ({ ...attached, waiting: { clients: 0, forMs: 2000, closedInMs: null } });
  const server = adminServer({ subject: () => node, page: new Map() });
  const { port } = await listenAdmin(server);
  t.teardown(() => server.close());
  const { stdout } = await lockstep(['status', '--admin', `127.0.0.1:${port}`]);
  t.match(stdout, /^broker paris: node b is a slave, but is not attached to node a [^]*^no reachable master for 2/m);
});
