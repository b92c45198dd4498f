import type { JSX } from 'preact';

import type { MembersAnswer, NodeStatus, MemberWithRole } from '@lockstep/admin/types';

import { useResource } from '../api/polled-resource.ts';
import { administers } from '../console-session.ts';
import { numberText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import { Facts } from '../parts/facts.tsx';
import { Loaded } from '../parts/loaded.tsx';
import { Sentence } from '../parts/sentence.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { statusFeed } from '../standing.ts';
import { openAddNode, confirmPromote, confirmRemoveNode, confirmTransfer } from './node-actions.tsx';
import { NodeResources } from './node-resources.tsx';
import { Masters } from './masters.tsx';
import { Role } from './nodes-at-a-glance.tsx';

const columns: readonly Column<MemberWithRole>[] = [
  { key: 'id', title: 'Node', value: ({ id }) => id, cell: ({ id }) => <b>{id}</b> },
  { key: 'role', title: 'Role', value: ({ role }) => role, cell: (member) => <Role member={member} /> },
  {
    key: 'version',
    title: 'Version',
    isMinor: true,
    value: ({ version }) => version ?? null,
    cell: ({ version }) => version ?? <Count value={null} />,
  },
  { key: 'address', title: 'Peer address', isWide: true, isMinor: true, cell: ({ address }) => address },
  {
    key: 'match',
    title: 'Last entry',
    isNumber: true,
    isMinor: true,
    cell: ({ matchIndex }) => <Count value={matchIndex} />,
  },
  { key: 'lag', title: 'Behind', isNumber: true, cell: (member) => <Lag member={member} /> },
  {
    key: 'actions',
    title: 'Actions',
    isForAdministrators: true,
    isNumber: true,
    cell: (member) => <MemberActions member={member} />,
  },
];

function Lag({ member: { lagEntries, lagSeconds } }: { readonly member: MemberWithRole }): JSX.Element {
  return (
    <>
      <Count value={lagEntries} />
      {lagSeconds !== undefined && <small> ({lagSeconds.toFixed(1)} s)</small>}
    </>
  );
}

/** Shows the members of the broker, with the actions that change them. */
export function Nodes(): JSX.Element {
  const resource = useResource<MembersAnswer>('api/v1/members', 1000);
  const { value } = resource;
  const members = value?.members ?? [];
  return (
    <>
      <div class="head">
        <h1>Nodes</h1>
        {administers() && (
          <div class="actions">
            {members.some(canBeMaster) && (
              <button type="button" onClick={() => confirmTransfer(null)}>
                Transfer mastership…
              </button>
            )}
            <button type="button" onClick={openAddNode}>
              Add a node…
            </button>
          </div>
        )}
      </div>
      <Loaded resource={resource} what="the members">
        {() => (
          <Table label="Nodes" columns={columns} items={members} idOf={({ id }) => id} none="There are no members." />
        )}
      </Loaded>
      {members.map(({ id, obstacle }) =>
        obstacle === undefined ? null : (
          <p key={id} class="warn">
            <Sentence text={`node ${id}: ${obstacle}`} hasMarkup />
          </p>
        ),
      )}
      {value !== null && !value.confirmed && (
        <p class="quiet">According to node {value.by}; no master has confirmed this.</p>
      )}
      {value !== null && resource.error === null && !resource.isLate && <NodeResources members={members} />}
      <Loaded resource={statusFeed.known.value} what="the state of this node">
        {(now) => (
          <>
            <Masters masters={value?.masters ?? now.masters} />
            <ThisNode now={now} />
          </>
        )}
      </Loaded>
    </>
  );
}

function canBeMaster({ role, alive }: MemberWithRole): boolean {
  return role === 'slave' && alive !== false;
}

function MemberActions({ member }: { readonly member: MemberWithRole }): JSX.Element {
  const { id, role, part } = member;
  return (
    <div class="actions">
      {canBeMaster(member) && (
        <button type="button" aria-label={`Make master… ${id}`} onClick={() => confirmTransfer(id)}>
          Make master…
        </button>
      )}
      {part === 'learner' && (
        <button type="button" aria-label={`Promote… ${id}`} onClick={() => confirmPromote(id)}>
          Promote…
        </button>
      )}
      <button type="button" class="danger" aria-label={`Remove… ${id}`} onClick={() => confirmRemoveNode(id, role)}>
        Remove…
      </button>
    </div>
  );
}

/** The node that served this page. */
function ThisNode({ now }: { readonly now: NodeStatus }): JSX.Element {
  return (
    <section>
      <h2>This node: {now.node}</h2>
      <Facts
        facts={[
          ['Clients', numberText(now.connections)],
          ['Blocked producers', numberText(now.producers.held)],
          ['Term', numberText(now.term)],
          ['Entries committed', `${numberText(now.commitIndex)} of ${numberText(now.lastIndex)}`],
          ['Clients connect to', <code>{now.failover}</code>],
          ['Version', now.version],
        ]}
      />
    </section>
  );
}
