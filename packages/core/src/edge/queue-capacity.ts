import type { DestinationNames } from '../model/commands/destination-names.ts';
import type { DestinationPolicy } from '../model/destination-policy.ts';
import { isTopic } from '../model/destinations/topic-route.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { addAmount, subtractAmount } from '../model/destinations/queue-amounts.ts';
import type { QueueAmounts } from '../model/destinations/queue-amounts.ts';
import { StreamedMessageReader } from '../model/commands/streamed-message-reader.ts';
import type { DestinationSendStatus } from '../model/status.ts';

export interface QueueCapacityOptions {
  readonly hasQueueLimits: () => boolean;
  readonly policyOf: (destination: string) => DestinationPolicy;
}

/** The counted values of a queue in the replicated state. */
export interface QueueUsage {
  readonly queues: ReadonlyMap<string, { readonly list: { readonly length: number }; readonly bytes: number }>;
}

/** Senders are told once a queue has reached this part of a limit. */
const scarceFrom = 0.9;

/**
 * Usage of queues with a limit, as this node knows it: the state that it has applied and its own clients' messages in
 * flight. Messages in flight on other nodes can exceed a limit.
 */
export class QueueCapacity {
  readonly #options: QueueCapacityOptions;
  readonly #reader: StreamedMessageReader;
  readonly #inFlight: QueueAmounts = new Map();

  constructor(names: DestinationNames, options: QueueCapacityOptions) {
    this.#options = options;
    this.#reader = new StreamedMessageReader(names);
  }

  /** True if the policy limits the queue's messages or bytes. */
  isLimited(queue: string): boolean {
    if (!this.#options.hasQueueLimits()) return false;
    const { messagesMax, bytesMax } = this.#options.policyOf(queue);
    return messagesMax !== Infinity || bytesMax !== Infinity;
  }

  /** Null: the queue has enough room, or no limit that makes senders wait. */
  sendStatusOf(destination: string, { queues }: QueueUsage): DestinationSendStatus | null {
    const { messagesMax, bytesMax, whenFull } = this.#options.policyOf(destination);
    if ((messagesMax === Infinity && bytesMax === Infinity) || isTopic(destination)) return null;
    if (whenFull === 'drop-oldest' || whenFull === 'dead-letter') return null;
    const queue = queues.get(destination);
    const inFlight = this.#inFlight.get(destination);
    const messages = (queue?.list.length ?? 0) + (inFlight?.messages ?? 0);
    const bytes = (queue?.bytes ?? 0) + (inFlight?.bytes ?? 0);
    if (messages < messagesMax * scarceFrom && bytes < bytesMax * scarceFrom) return null;
    const full = messages >= messagesMax || bytes >= bytesMax;
    const text = messages >= messagesMax * scarceFrom ? countText(messages, messagesMax) : bytesText(bytes, bytesMax);
    return { isFull: full && whenFull === 'wait', reason: `the queue is ${full ? '' : 'nearly '}full: ${text}` };
  }

  /** Counts a message in flight to the queue. */
  addInFlight(destination: string, bytes: number): void {
    if (!this.#options.hasQueueLimits()) return;
    for (const queue of splitComposite(destination)) addAmount(this.#inFlight, queue, 1, bytes);
  }

  /** The command is complete: its message is in the queue or was refused. */
  removeInFlight(command: Uint8Array): void {
    if (this.#inFlight.size === 0) return;
    const message = this.#reader.read(command);
    if (message === null) return;
    for (const queue of splitComposite(message.destination)) subtractAmount(this.#inFlight, queue, message.size);
  }

  /** Resets the messages in flight. */
  clear(): void {
    this.#inFlight.clear();
  }
}

function countText(messages: number, max: number): string {
  return `${messages} of ${max} messages (maxMessages)`;
}

function bytesText(bytes: number, max: number): string {
  return `${bytes} of ${max} bytes (maxBytes)`;
}
