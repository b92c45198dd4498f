import { rateText } from '../format.ts';
import { Count } from '../parts/count.tsx';
import type { Column } from '../parts/table.tsx';

export const clientColumn: Column<{ readonly client: string }> = {
  key: 'client',
  title: 'Client',
  isAddress: true,
  value: ({ client }) => client,
  cell: ({ client }) => client,
};

/** A column of messages per second. Nodes of earlier versions report none. */
export function rateColumn<Item>(title: string, rateOf: (item: Item) => number | undefined): Column<Item> {
  return {
    key: title,
    title,
    isNumber: true,
    value: (item) => rateOf(item) ?? null,
    cell: (item) => <Count value={rateOf(item) ?? null} text={rateText(rateOf(item) ?? 0)} />,
  };
}

export function connectionHref(id: string): string {
  return `#/connections?search=${encodeURIComponent(id)}`;
}
