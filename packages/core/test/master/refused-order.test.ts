import t from 'tap';

import type { ReceivedTransfer } from '../../src/links/link-port.ts';
import { RefusedOrder } from '../../src/upgrade/refused-order.ts';

const series = { broker: 'sender', incarnation: 1, link: 'up', opened: 1 };

function transfer(number: number, settled: number, to: Record<string, number>): ReceivedTransfer {
  return { number, settled, message: { origin: 'sender/1', to: Object.entries(to) } } as unknown as ReceivedTransfer;
}

t.test('the oldest message passes first, in whatever order the messages were refused', (t) => {
  const order = new RefusedOrder(series);
  order.add(transfer(2, 0, { hub: 2 }));
  order.add(transfer(3, 0, { hub: 3 }));
  // A branch returns, and leaves again after these three.
  order.add(transfer(4, 2, { branch: 1 }));
  order.add(transfer(5, 2, { hub: 2, branch: 2 }));
  order.add(transfer(6, 2, { hub: 3, branch: 3 }));
  t.equal(order.holdsBack(transfer(6, 2, { hub: 3, branch: 3 })), true, 'a repeated transfer stays refused');
  t.equal(order.holdsBack(transfer(8, 3, { hub: 3 })), true);
  t.equal(order.holdsBack(transfer(7, 3, { hub: 2 })), false);
  order.remove(transfer(7, 3, { hub: 2 }));
  t.equal(order.holdsBack(transfer(8, 3, { hub: 3 })), false);
  t.equal(order.holdsBack(transfer(9, 3, { branch: 2 })), true);
  t.equal(order.holdsBack(transfer(9, 6, { branch: 2 })), false, 'the sender knew, so the first one is gone');
  order.remove(transfer(9, 6, { branch: 2 }));
  t.equal(order.isEmpty, true);
  t.end();
});
