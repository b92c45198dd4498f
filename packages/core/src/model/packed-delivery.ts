/**
 * The number and the redelivered flag of a delivery in one integer, as the master sends them to a node: twice the
 * number, plus one for a redelivery.
 */
export function packDelivery(deliveryCount: number, isRedelivered: boolean): number {
  return deliveryCount * 2 + (isRedelivered ? 1 : 0);
}

/**
 * Stands for the first delivery of a message that another consumer has returned unseen. It may follow later messages,
 * and is not a redelivery even then.
 */
export const unseenDelivery = 0;

export function unpackDelivery(packed: number): { readonly deliveryCount: number; readonly redelivered: boolean } {
  return { deliveryCount: packed >>> 1 || 1, redelivered: packed % 2 === 1 };
}
