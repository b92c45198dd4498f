import type { JSX } from 'preact';

import type { QueueAdminView } from '@lockstep/admin/types';

import { Count } from '../../parts/count.tsx';
import { Table } from '../../parts/table.tsx';
import type { Column } from '../../parts/table.tsx';

type LeaveReason = keyof NonNullable<QueueAdminView['account']>['left'];

interface Row {
  readonly title: string;
  readonly messages: number;
  readonly meaning: string;
  readonly isDestroyed?: boolean;
}

const reasons: Readonly<Record<LeaveReason, Omit<Row, 'messages'>>> = {
  acknowledged: { title: 'Acknowledged', meaning: 'by a consumer' },
  autoAcknowledged: { title: 'Sent with ack:auto', meaning: 'to a consumer that does not acknowledge' },
  forwarded: { title: 'Forwarded', meaning: 'to another broker' },
  deadLettered: { title: 'Dead-lettered', meaning: 'to a dead letter queue' },
  moved: { title: 'Moved', meaning: 'or retried by an operator' },
  purged: { title: 'Purged', meaning: 'destroyed by an operator, or cancelled by a client', isDestroyed: true },
  deleted: { title: 'Deleted', meaning: 'destroyed with the queue', isDestroyed: true },
  expired: { title: 'Expired', meaning: 'destroyed when their time to live ended', isDestroyed: true },
  displaced: { title: 'Displaced', meaning: 'destroyed to meet a limit', isDestroyed: true },
  dropped: { title: 'Dropped', meaning: 'destroyed after a NACK', isDestroyed: true },
  lost: { title: 'Lost', meaning: 'destroyed by a repair, because they were damaged', isDestroyed: true },
  outdated: { title: 'Outdated', meaning: 'replaced or removed by their keys' },
};

const columns: readonly Column<Row>[] = [
  {
    key: 'what',
    title: 'State',
    cell: ({ title, isDestroyed }) => <span class={isDestroyed === true ? 'warn' : undefined}>{title}</span>,
  },
  { key: 'messages', title: 'Messages', isNumber: true, cell: ({ messages }) => <Count value={messages} /> },
  { key: 'meaning', title: 'Meaning', isWide: true, isMinor: true, cell: ({ meaning }) => meaning },
];

/** The messages that have entered the queue, those that have left it by reason, and those that are present. */
export function Account({ queue: { account, depth } }: { readonly queue: QueueAdminView }): JSX.Element | null {
  if (!account) return null;
  const left = (Object.keys(reasons) as LeaveReason[]).map((one) => ({ ...reasons[one], messages: account.left[one] }));
  const rows = [
    { title: 'Entered', messages: account.entered, meaning: 'the sum of the rows below' },
    ...left.filter(({ messages }) => messages > 0),
    { title: 'Present', messages: depth, meaning: 'in the queue now' },
  ];
  return (
    <section class="lines">
      <h2>Where messages went</h2>
      <Table label="Where messages went" columns={columns} items={rows} idOf={({ title }) => title} none="" />
    </section>
  );
}
