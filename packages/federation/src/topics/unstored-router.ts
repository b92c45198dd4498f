import type { ForwardedMessage, ForwardingTarget, UnstoredMessage } from '@lockstep/core';

import type { LinkContext } from '../link-context.ts';
import type { Link } from '../protocol/link.ts';
import { sizeOf } from './unstored-buffer.ts';

/**
 * Routes the topic messages that are not stored in the log. They arrive at most once: a message that no link can take
 * now is dropped. `send` counts that drop, except for a full outbox, which counts its own drops.
 *
 * For example, a hub receives such a message for the hub, Lyon and Nice:
 *
 * 1. `receive` delivers it to the hub's subscribers, and gives it to `UnstoredMessages.relay` for the other two.
 * 2. `UnstoredMessages` notes the message's place among the stored messages (`after`), and calls `send`.
 * 3. `send` puts one copy into the outbox of each link, addressed to the brokers behind that link.
 */
export class UnstoredRouter {
  readonly #context: LinkContext;

  constructor(context: LinkContext) {
    this.#context = context;
  }

  /** Takes a topic's message from a link. It names its brokers in `to`. */
  receive(message: ForwardedMessage): void {
    const { unstored } = this.#context.local;
    const { broker: self } = this.#context.self;
    if (message.to.some(([broker]) => broker === self)) unstored.deliver(message);
    const others = message.to.filter(([broker]) => broker !== self);
    if (others.length > 0) unstored.relay({ ...message, to: others, path: [...message.path, self] });
  }

  /**
   * Sends one copy over each link that leads to an addressed broker. A broker misses the message if its link is down or
   * at its rate limit, or if the message's *lane* is paused: after a refusal, the link sends nothing of that
   * destination for that broker for a while.
   */
  send({ message, after, state }: UnstoredMessage): void {
    const { local, router, links, outboxes } = this.#context;
    const { destination, timestampMs, path } = message;
    const nowMs = local.now();
    const bytes = sizeOf(message);
    const routed = { destination, path, bytes };

    const targetsByLink = new Map<Link<ForwardedMessage>, ForwardingTarget[]>();
    for (const target of message.to) {
      const broker = target[0];
      const chosen = router.linkTo(routed, broker);
      const link = chosen && links.get(chosen.name);
      const isRefused = link?.lanes.isPaused(destination, broker, nowMs) === true;
      // A message must wait before it returns to a broker that it has passed, and a non-stored message can't wait.
      if (link?.isReady(nowMs) === true && !isRefused && !path.includes(link.peer)) {
        const earlier = targetsByLink.get(link) ?? [];
        targetsByLink.set(link, [...earlier, target]);
      } else {
        const cause = isRefused ? 'link-refused' : router.findDropCause(routed, broker);
        local.unstored.countDropped({ destination, timestampMs, to: [target] }, cause);
      }
    }

    for (const [link, to] of targetsByLink) {
      const copy = to.length === message.to.length ? message : { ...message, to };
      const isBuffered = outboxes.get(link.name)!.addUnstored({ message: copy, after, state });
      // An outbox without room has counted the drop itself, and a dropped message uses none of the link's rate.
      if (isBuffered) link.spendRate(bytes, nowMs);
    }
  }
}
