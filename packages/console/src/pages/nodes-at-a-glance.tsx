import type { JSX } from 'preact';

import type { MembersAnswer, ClusterMemberStatus } from '@lockstep/admin/types';

import { figuresOf } from '../api/events.ts';
import { useResource } from '../api/polled-resource.ts';
import { rateText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';

/** Shows the role and state of each node, and the message rates of its clients. */
export function NodesAtAGlance(): JSX.Element {
  const resource = useResource<MembersAnswer>('api/v1/members', 1000);
  return (
    <section>
      <h2>
        <a href="#/nodes">Nodes</a>
      </h2>
      <Loaded resource={resource} what="the members">
        {({ members }) => (
          <Table
            label="Nodes at a glance"
            columns={columns}
            items={members}
            idOf={({ id }) => id}
            none="There are no members."
          />
        )}
      </Loaded>
    </section>
  );
}

const columns: readonly Column<ClusterMemberStatus>[] = [
  { key: 'id', title: 'Node', cell: ({ id }) => <b>{id}</b> },
  { key: 'role', title: 'Role', cell: (member) => <Role member={member} /> },
  { key: 'lag', title: 'Behind', isNumber: true, cell: ({ lagEntries }) => <Count value={lagEntries} /> },
  {
    key: 'clients',
    title: 'Clients',
    isNumber: true,
    cell: (member) => <Count value={ofNode(member, 'connections')} />,
  },
  {
    key: 'in',
    title: 'In/s',
    isNumber: true,
    cell: (member) => <Count value={ofNode(member, 'receivedPerSecond')} format={rateText} />,
  },
  {
    key: 'out',
    title: 'Out/s',
    isNumber: true,
    cell: (member) => <Count value={ofNode(member, 'deliveredPerSecond')} format={rateText} />,
  },
];

/** Null: unknown. */
function ofNode(
  { id }: ClusterMemberStatus,
  figure: 'connections' | 'receivedPerSecond' | 'deliveredPerSecond',
): number | null {
  return figuresOf(id)?.[figure] ?? null;
}

/** Shows the role of a node, or that it is unreachable. */
export function Role({ member: { role, alive } }: { readonly member: ClusterMemberStatus }): JSX.Element {
  if (alive === false) return <span class="bad">unreachable</span>;
  return role === 'master' ? <b class="good">master</b> : <>{role}</>;
}
