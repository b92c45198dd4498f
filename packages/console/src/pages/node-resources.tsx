import type { JSX } from 'preact';

import type { MemberWithRole } from '@lockstep/admin/types';

import { figuresOf } from '../api/events.ts';
import { bytesText, durationText, numberText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import { Table } from '../parts/table.tsx';
import type { Column } from '../parts/table.tsx';
import { UsageBar } from '../parts/usage.tsx';

interface Use {
  readonly used: number;
  readonly max: number;
}

/** `useOf` returns nothing if the node has not reported the amount. */
function columnOf(
  title: string,
  format: (amount: number) => string,
  useOf: (member: MemberWithRole) => Use | null | undefined,
): Column<MemberWithRole> {
  const cell = (member: MemberWithRole): JSX.Element => {
    const use = useOf(member);
    if (use === null || use === undefined) return <Count value={null} />;
    return <UsageBar {...use} format={format} />;
  };
  return { key: title, title, isNumber: true, value: (member) => useOf(member)?.used ?? null, cell };
}

/** The use of the whole file system, which includes the files of other programs. */
function diskUseOf({ id }: MemberWithRole): Use | null {
  const disk = figuresOf(id)?.disk ?? null;
  return disk && { used: disk.totalBytes - disk.freeBytes, max: disk.totalBytes };
}

/** Without `journal.hardLimitBytes`, SENDs are refused when this share of the disk is left. */
const unusedShare = 0.1;

/** The journal beside the size at which SENDs are refused. */
function journalUseOf({ id }: MemberWithRole): Use | null {
  const disk = figuresOf(id)?.disk ?? null;
  if (disk === null) return null;
  const { ownBytes, storeBytes = 0, freeBytes, totalBytes, hardLimitBytes } = disk;
  const used = Math.max(ownBytes, storeBytes);
  return { used, max: hardLimitBytes ?? ownBytes + Math.max(0, freeBytes - unusedShare * totalBytes) };
}

const columns: readonly Column<MemberWithRole>[] = [
  { key: 'id', title: 'Node', value: ({ id }) => id, cell: ({ id }) => <b>{id}</b> },
  {
    key: 'uptime',
    title: 'Uptime',
    isNumber: true,
    value: ({ usage }) => usage?.uptimeMs ?? null,
    cell: ({ usage }) => (usage === undefined ? <Count value={null} /> : durationText(usage.uptimeMs)),
  },
  columnOf('Memory', bytesText, ({ usage }) => usage?.memory),
  { ...columnOf('Heap', bytesText, ({ usage }) => usage?.heap), isMinor: true },
  columnOf('Disk', bytesText, diskUseOf),
  columnOf('Journal', bytesText, journalUseOf),
  columnOf('Files', numberText, ({ usage }) => usage?.files),
];

/** Shows what each node uses, beside its limits. */
export function NodeResources({ members }: { readonly members: readonly MemberWithRole[] }): JSX.Element {
  return (
    <section class="dense">
      <h2>Resources</h2>
      <Table label="Resources" columns={columns} items={members} idOf={({ id }) => id} none="There are no members." />
    </section>
  );
}
