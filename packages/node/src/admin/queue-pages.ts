import type { QueueStatus } from '@lockstep/core';

import type { ListQuery } from './paging.ts';
import type { QueueService } from './queue-service.ts';

/** Request for one page of the complete list. */
const pageRequest: ListQuery = {
  limit: 2000,
  after: null,
  search: '',
  sort: 'name',
  descending: false,
  readsAll: true,
};

/** Returns all queues, page by page. */
export async function* queuePages(
  queueAdmin: Pick<QueueService, 'list'>,
  filter: Partial<Pick<ListQuery, 'search' | 'prefixes' | 'hosts' | 'withEmptied'>> = {},
): AsyncGenerator<readonly QueueStatus[], void> {
  for (let after: string | null = null, isFirst = true; isFirst || after !== null; isFirst = false) {
    const { items, next } = await queueAdmin.list({ ...pageRequest, ...filter, after });
    yield items;
    after = next;
  }
}
