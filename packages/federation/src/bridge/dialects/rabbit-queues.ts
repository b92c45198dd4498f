import {
  bareName,
  declaredQueueAddress,
  fromRabbitAddress,
  isNamedQueue,
  isRabbitReplyTo,
  parseReplyQueueAddress,
  queueNamed,
  replyQueueAddress,
  toRabbitAddress,
} from '@lockstep/kernel';

/**
 * RabbitMQ ends a connection that uses `/queue/N` if that queue was declared with other arguments, for example a time
 * to live, as a quorum queue, or for one connection.
 */
const conflictPattern = /(?:inequivalent arg '[^']*' for|exclusive access to locked) queue '(.*)' in vhost/;
/** The error for a queue that does not exist. */
const missingPattern = /no queue '(.*)' in vhost/;
/** An error that names a queue, exchange or topic is about the destination, and not about a message. */
const namedPattern = /(?:queue|exchange|topic) '.*' in (?:vhost|exchange)/;

/** After RabbitMQ has reported such a conflict, new connections assume for this long that the queue exists. */
const predeclaredMs = 60_000;

/** The pattern of the queues here that stand for the reply queues of that link's RabbitMQ. */
export function replyQueuesOf(link: string): string {
  return queueNamed(`reply-queue.${link}.>`);
}

/**
 * Translates between this broker's destinations and those of one link's RabbitMQ. It outlives connections.
 *
 * An *address* is a destination as RabbitMQ's STOMP writes it:
 *
 * - `/queue/N` (`toRabbitAddress`) creates the queue if it is missing. A slash within N is written `%2F`.
 * - `/amq/queue/N` (`declaredQueueAddress`) uses an existing queue. N alone is the *bare name*.
 * - `/reply-queue/N` (`replyQueueAddress`) is the *reply queue* in which a client there awaits replies. For the link
 *   `hub`, the queue `/queue/reply-queue.hub.N` stands for it here.
 */
export class RabbitQueues {
  /**
   * The *predeclared* queues, which exist with other arguments: when RabbitMQ reported that, by the queue's bare name.
   */
  readonly #predeclared = new Map<string, number>();
  /** `replyQueuesOf` without its final `>`, the wildcard for the rest of a name. */
  readonly #replyPrefix: string;

  constructor(link: string) {
    this.#replyPrefix = replyQueuesOf(link).slice(0, -1);
  }

  /**
   * `/amq/queue/N` uses a queue as it was declared, but RabbitMQ drops messages to it if the queue does not exist. So
   * only queues known to exist are addressed this way.
   */
  addressOf(destination: string, nowMs: number): string {
    const address = this.#toAddress(destination);
    // RabbitMQ's errors name a queue without escapes, so `fromRabbitAddress` turns `%2F` back into a slash. The test
    // uses `address`, and not `destination`, because a reply queue is a named queue here but not at RabbitMQ.
    const isKnown = isNamedQueue(address) && this.#isPredeclared(bareName(fromRabbitAddress(address)), nowMs);
    return isKnown ? declaredQueueAddress(destination) : address;
  }

  /** A `reply-to` as RabbitMQ must get it; null: RabbitMQ accepts no such value. */
  remoteReplyTo(replyTo: string): string | null {
    const address = this.#toAddress(replyTo);
    const name = parseReplyQueueAddress(address);
    // AMQP clients expect the bare name of a reply queue. RabbitMQ accepts a bare name only without a slash.
    if (name !== null && !name.includes('/')) return name;
    return isRabbitReplyTo(address) ? address : null;
  }

  /**
   * RabbitMQ's `reply-to` as a destination of this broker. `configured`: the destinations that the link's configuration
   * names.
   *
   * A reply queue often lives no longer than its client's connection, so the configuration can't name it. Its name here
   * encodes both the link and RabbitMQ's queue, as in `/queue/reply-queue.hub.N`. Any later master can therefore route
   * a reply by that name alone.
   */
  localReplyTo(replyTo: string, configured: readonly string[]): string {
    if (configured.includes(replyTo)) return replyTo;
    const name = parseReplyQueueAddress(replyTo);
    if (name === null) return fromRabbitAddress(replyTo);
    // A client may await its replies in a queue that the link already serves under its ordinary name.
    if (configured.includes(queueNamed(name))) return queueNamed(name);
    // These characters would make the name a list, a pattern or one with options.
    const escaped = name.replaceAll(/[%,*>#? ]/g, (found) => `%${found.codePointAt(0)!.toString(16).toUpperCase()}`);
    return `${this.#replyPrefix}${escaped}`;
  }

  /**
   * Learns from the text of an ERROR, and returns its cause:
   *
   * - `address`: only the form of the address was wrong. `addressOf` now returns a form that works.
   * - `destination`: the queue, exchange or topic itself can't be used, for example because it is missing.
   * - `unknown`: the text names no destination, so a message may be the cause.
   */
  learnFromError(error: string, nowMs: number): 'address' | 'destination' | 'unknown' {
    const [, existing] = conflictPattern.exec(error) ?? [];
    // A conflict for a queue that is already noted teaches nothing new, so it counts as `destination` below.
    if (existing !== undefined && !this.#isPredeclared(existing, nowMs)) {
      this.#predeclared.set(existing, nowMs);
      return 'address';
    }
    // The queue was deleted, so the next connection uses `/queue/N` and creates it again.
    const [, gone] = missingPattern.exec(error) ?? [];
    if (gone !== undefined) this.#predeclared.delete(gone);
    return namedPattern.test(error) ? 'destination' : 'unknown';
  }

  #isPredeclared(name: string, nowMs: number): boolean {
    const reportedMs = this.#predeclared.get(name);
    return reportedMs !== undefined && nowMs - reportedMs < predeclaredMs;
  }

  /** For a reply queue, this reverses `localReplyTo`. All characters that it escapes have codes from %20 to %3F. */
  #toAddress(destination: string): string {
    if (!destination.startsWith(this.#replyPrefix)) return toRabbitAddress(destination);
    const name = destination.slice(this.#replyPrefix.length);
    return replyQueueAddress(name.replaceAll(/%[23][\dA-F]/g, decodeURIComponent));
  }
}
