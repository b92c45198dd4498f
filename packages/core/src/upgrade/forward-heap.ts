// Members of version 0.6.0 keep an object for each message of a forward queue, and cannot refuse what the master admits.
import { hasFeature } from '../model/features.ts';
import type { BrokerOptions } from '../model/options.ts';
import type { CostAccount } from '../state/limits/cost-account.ts';

const objectBytes = 224;

/** Whether the forward queues may have filled the heap of such a member. */
export function fillsOlderHeap(options: BrokerOptions, { all, forwards }: CostAccount): boolean {
  if (hasFeature(options, 'compactForwards')) return false;
  return all.heapBytes - forwards.heapBytes + forwards.messages * objectBytes > options.heapBytesMax;
}
