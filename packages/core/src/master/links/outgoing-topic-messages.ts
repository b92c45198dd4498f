import type { ForwardedMessage } from '../../links/forwarded-message.ts';
import type { TopicForward, TopicMessageSource } from '../../links/link-port.ts';
import { copyMessage } from '../../model/copy-bytes.ts';
import { Fifo } from '../../model/fifo.ts';
import type { LinkDropCause, TopicDropListener } from '../../model/topic-drops.ts';
import type { PendingForward } from '../../state/links/pending-forwards.ts';
import type { PublishedMessage } from '../../protocol/messages.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';

/** The parts of the `MasterContext` that order and count topic messages. */
interface OrderPorts {
  readonly state: ReplicatedState;
  readonly proposer: { readonly position: number };
  readonly distribution: { readonly last: number; readonly completed: number };
  readonly options: { readonly onTopicDrop: TopicDropListener };
}

/** A message that is not stored, on its way to the links. */
export interface UnstoredMessage {
  readonly message: ForwardedMessage;
  /** The stored messages up to this log position come before it, and the others after it. */
  readonly after: number;
  /** Its number in the `TopicDistribution`; 0: it has come over a link. */
  readonly number: number;
  /** Its producer's node will not send it again. */
  isComplete: boolean;
}

/** Messages from other links that wait for the log. Further ones are dropped, as when a link is full. */
const relayedMax = { messages: 10_000, bytes: 16 << 20 };

function sizeOf({ headerBlock, body }: ForwardedMessage): number {
  return headerBlock.length + body.length;
}

/** Hands the topic messages for other brokers to the links, stored and other ones in one order. */
export class OutgoingTopicMessages implements TopicMessageSource {
  /** For `LinkChanges.forwards`. */
  readonly forwards: Fifo<PendingForward> = new Fifo();
  readonly #ports: OrderPorts;
  readonly #unstored = new Fifo<UnstoredMessage>();
  #relayedBytes = 0;

  constructor(ports: OrderPorts) {
    this.#ports = ports;
    const forwards = [...ports.state.links.forwards.values()];
    for (const forward of forwards.sort((left, right) => left.position - right.position)) this.forwards.push(forward);
  }

  /** Adds the last message of the `TopicDistribution`, whose bytes do not change. Null: no other broker wants it. */
  addPublished({ destination, timestampMs, message }: PublishedMessage): UnstoredMessage | null {
    const { state, proposer, distribution } = this.#ports;
    const { links } = state;
    if (!links.hasRemoteDemand(destination)) return null;
    const to = links.brokersFor(destination).map((broker) => [broker, 0] as const);
    const forwarded = { destination, timestampMs, ...message, path: [links.self.broker], origin: links.origin, to };
    const unstored = { message: forwarded, after: proposer.position, number: distribution.last, isComplete: false };
    this.#unstored.push(unstored);
    return unstored;
  }

  /** Adds a message from a link. `after`: the position of the last stored one that came before it. */
  addRelayed(message: ForwardedMessage, after: number): void {
    const isFull = this.#unstored.size >= relayedMax.messages || this.#relayedBytes >= relayedMax.bytes;
    if (isFull && after > this.#ports.state.applied) return this.countDropped(message, 'link-full');
    this.#relayedBytes += sizeOf(message);
    this.#unstored.push({ message: { ...message, ...copyMessage(message) }, after, number: 0, isComplete: true });
  }

  countDropped({ destination, to }: Pick<ForwardedMessage, 'destination' | 'to'>, cause: LinkDropCause): void {
    for (const [broker] of to) this.#ports.options.onTopicDrop(destination, cause, broker);
  }

  takeForwards(): readonly TopicForward[] {
    const through = this.#unstored.peek()?.after ?? Infinity;
    const taken: TopicForward[] = [];
    while (this.forwards.size > 0 && this.forwards.peek()!.position <= through) {
      const {
        topic: destination,
        position,
        size: bytes,
        arrivedMs,
        path,
        to,
        isOversized = false,
      } = this.forwards.shift()!;
      taken.push({ destination, position, bytes, arrivedMs, path, to: to.map(([broker]) => broker), isOversized });
    }
    return taken;
  }

  takeUnstored(): ForwardedMessage | null {
    const { state, distribution } = this.#ports;
    for (let next = this.#unstored.peek(); next !== undefined; next = this.#unstored.peek()) {
      if (next.number === 0 ? next.after > state.applied : next.number > distribution.completed) return null;
      this.#unstored.shift();
      if (next.number === 0) this.#relayedBytes -= sizeOf(next.message);
      // Otherwise its node has lost its lease, and sends the message again if it returns.
      if (next.isComplete) return next.message;
    }
    return null;
  }
}
