import type { BridgedMessage, RemoteDelivery } from './bridge-types.ts';

/** Identifies a message whether or not it is converted. */
export function bodyKeyOf({ id, message }: RemoteDelivery<BridgedMessage>): string {
  return `${message.destination} ${id}`;
}

/** The converted copy of a message, `wait` if it may still come, or `none`. */
export type FoundBody<M> = RemoteDelivery<M> | 'wait' | 'none';

/** Looks for the converted copy of a message that has arrived without a body at `sinceMs`. */
export type BodyFinder<M> = (delivery: RemoteDelivery<M>, sinceMs: number) => FoundBody<M>;

interface Waiting<M> {
  readonly delivery: RemoteDelivery<M>;
  readonly sinceMs: number;
}

/**
 * ActiveMQ delivers a map or object message without its body unless the subscription converts. This class holds such a
 * message until another subscription has supplied the body (`QueueBrowser`, `TopicTwins`). The subscription's later
 * messages wait behind it, and so keep their order.
 */
export class MessageBodies<M extends BridgedMessage> {
  /** By subscription. No list is empty. */
  readonly #lines = new Map<string, Waiting<M>[]>();

  /** Returns false if the message need not wait. */
  hold(delivery: RemoteDelivery<M>, nowMs: number): boolean {
    const line = this.#lines.get(delivery.subscription);
    if (line === undefined && delivery.content !== 'missing') return false;
    if (line === undefined) this.#lines.set(delivery.subscription, [{ delivery, sinceMs: nowMs }]);
    else line.push({ delivery, sinceMs: nowMs });
    return true;
  }

  /**
   * Passes on the messages that need not wait any more. `finderOf` returns null for a subscription that has ended.
   * `isUnconverted`: no body was found, so the message is as it has arrived.
   */
  release(
    finderOf: (subscription: string) => BodyFinder<M> | null,
    pass: (delivery: RemoteDelivery<M>, isUnconverted: boolean) => void,
  ): void {
    for (const [subscription, line] of [...this.#lines]) {
      const find = finderOf(subscription);
      let count = 0;
      for (const { delivery, sinceMs } of find === null ? [] : line) {
        const found = delivery.content === 'missing' ? find!(delivery, sinceMs) : delivery;
        if (found === 'wait') break;
        count++;
        if (found === 'none') pass(delivery, true);
        else pass({ ...found, subscription, ack: delivery.ack }, false);
      }
      line.splice(0, count);
      // A subscription that has had its turn goes to the end.
      if (count > 0 || find === null) this.#lines.delete(subscription);
      if (count > 0 && line.length > 0) this.#lines.set(subscription, line);
    }
  }
}
