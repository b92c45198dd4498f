import type { JSX } from 'preact';

import type { NodeStatus } from '@lockstep/admin/types';

import { timeText } from '../format.ts';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';

type MasterTerm = NodeStatus['masters'][number];

const columns: readonly Column<MasterTerm>[] = [
  { key: 'node', title: 'Node', cell: ({ node }) => <b>{node}</b> },
  { key: 'since', title: 'Since', cell: ({ sinceMs }) => timeText(sinceMs) },
  {
    key: 'until',
    title: 'Until',
    isMinor: true,
    cell: ({ endedMs }) => (endedMs === null ? 'now' : timeText(endedMs)),
  },
  { key: 'why', title: 'Why it ended', isWide: true, cell: ({ why }) => why ?? '–' },
];

/** Shows the masters and the reasons for changes, as far as the running nodes have seen them. */
export function Masters({ masters }: Pick<NodeStatus, 'masters'>): JSX.Element {
  return (
    <section class="lines">
      <h2>Masters</h2>
      <Table
        label="Masters"
        columns={columns}
        items={masters}
        idOf={({ term }) => String(term)}
        none="No running node has seen a master."
      />
    </section>
  );
}
