import type { ConnectionView } from '@lockstep/admin/types';

import { rateText } from '../format.ts';
import type { Column } from '../parts/table.tsx';
import { connectionHref } from '../route.ts';

export const clientColumn: Column<{ readonly client: string }> = {
  key: 'client',
  title: 'Client',
  isAddress: true,
  value: ({ client }) => client,
};

/** A column of messages per second. */
export function rateColumn<Item>(title: string, rateOf: (item: Item) => number | undefined): Column<Item> {
  return { key: title, title, isNumber: true, value: (item) => rateOf(item) ?? null, format: rateText };
}

/** A destination's page shows this many clients of each kind at first. */
export const clientsShown = 5;

/** Names a client by its address, which leads to its connection, and as its application knows it. */
export const identityColumn: Column<Pick<ConnectionView, 'id' | 'client' | 'user' | 'clientId'>> = {
  key: 'client',
  title: 'Client',
  isWide: true,
  value: ({ client, user, clientId }) => [client, user, clientId].filter(Boolean).join(' '),
  cell: ({ id, client, user, clientId }) => (
    <>
      <a href={connectionHref(id)}>{client}</a> {[user, clientId].filter(Boolean).join(' · ')}
    </>
  ),
};
