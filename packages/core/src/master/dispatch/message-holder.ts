/**
 * Values of `QueueMessages.holder`, which is the state of a message in this mastership. Besides the constants below, it
 * is the consumer's holder id for an unacknowledged message, and that id plus one while the settlement is in flight in
 * the log. `InFlightMessages` has the transitions.
 */

/** The message is ready: any consumer may get it. A new mastership begins with this value for all messages. */
export const noHolder = 0;
/** The message can't be read: no consumer gets it before the next attempt (`UnreadableMessages`). */
export const setAside = 1;
/** The settlement of a message that its consumer did not hold is in flight in the log. */
export const settledByOther = 3;
/** Range of the consumers' holder ids, which are stored in 32 bits (`MessageChunk.holder`). */
const firstId = 4;
const lastId = 0xffff_fffe;

/** Returns the id for a new consumer: even, and above the last one, so that ids are not reused soon. */
export function nextHolderId(last: number, taken: Pick<ReadonlyMap<number, unknown>, 'has'>): number {
  let id = last;
  do id = id < firstId || id >= lastId ? firstId : id + 2;
  while (taken.has(id));
  return id;
}

/** Returns whether the settlement of the message is in flight in the log. */
export function isSettling(holder: number): boolean {
  return holder % 2 === 1 && holder !== setAside;
}

/**
 * Returns the id of the consumer that holds or settles the message. If there is no such consumer, the result is a
 * number that no consumer has as its id.
 */
export function consumerIdOf(holder: number): number {
  return holder - (holder % 2);
}
