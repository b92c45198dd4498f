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

/** The messages per second from a client. A client whose SENDs wait has no rate, and counts as the busiest. */
export function sendRateColumn<Item>(
  rateOf: (item: Item) => number | undefined,
  waits: (item: Item) => boolean,
): Column<Item> {
  return {
    ...rateColumn('In/s', (item) => (waits(item) ? Number.MAX_SAFE_INTEGER : rateOf(item))),
    cell: (item) => {
      const rate = rateOf(item);
      return waits(item) ? <span class="tag warn">waits</span> : rate === undefined ? '–' : rateText(rate);
    },
  };
}

/** A destination's page shows this many clients of each kind at first. */
export const clientsShown = 5;

/** Names a client by its address, which leads to its connection, and as its application knows it. */
export const identityColumn: Column<Pick<ConnectionView, 'id' | 'client' | 'user' | 'clientId' | 'isEnded'>> = {
  key: 'client',
  title: 'Client',
  isWide: true,
  value: ({ client, user, clientId }) => [client, user, clientId].filter(Boolean).join(' '),
  cell: ({ id, client, user, clientId, isEnded }) => (
    <>
      {isEnded === true ? client : <a href={connectionHref(id)}>{client}</a>}{' '}
      {[user, clientId, isEnded === true && 'ended connections'].filter(Boolean).join(' · ')}
    </>
  ),
};
