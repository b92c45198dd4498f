import {
  hasBareName,
  isDurableQueue,
  isNamedDestination,
  isReadableLength,
  isScheduleCommandTopic,
  isTemporary,
  isTopic,
} from '@lockstep/kernel';
import { isComposite, splitComposite } from '../../model/destinations/composite.ts';
import { badDestination, requestTooLarge, storeFull, tooLarge, witnessLimit } from '../../model/refusals.ts';
import type { NewMessage, Refusal } from '../../model/requests.ts';
import type { EdgeContext } from '../edge-context.ts';
import { messageCommandBytesMax } from '../nodes/proposal-sequence.ts';
import type { Sent } from '../sessions/send-routing.ts';

/** Reserve for data that the master adds to a command: the queues of a topic, the next run of a schedule. */
const addedBytesMax = 64 * 1024;

/** What follows from the name of a message's destination. */
interface SendTarget {
  readonly destination: string;
  readonly kind: 'queue' | 'topic' | 'composite' | 'invalid';
  /** It is in a virtual host other than the default one. */
}

/** Checks the destinations and sizes of messages that clients send. */
export class RequestLimits {
  readonly #context: EdgeContext;
  /** The last result of `describe`. Consecutive messages mostly have the same destination. */
  #last: SendTarget = { destination: '', kind: 'invalid' };

  constructor(context: EdgeContext) {
    this.#context = context;
  }

  describe(destination: string): SendTarget {
    if (destination !== this.#last.destination) {
      const kind = isComposite(destination) ? 'composite' : isTopic(destination) ? 'topic' : 'queue';
      this.#last = {
        destination,
        kind: isSendable(destination) ? kind : 'invalid',
      };
    }
    return this.#last;
  }

  /** Null: the message is acceptable. */
  refusalOf(destination: string, message: NewMessage): Refusal | null {
    const { headerBlock, body } = message;
    if (this.describe(destination).kind === 'invalid') return badDestination(destination);
    const bytes = headerBlock.length + body.length;
    const { messageBytesMax, commandBytesMax } = this.#context.options;
    if (bytes > messageBytesMax) return tooLarge(destination, bytes, messageBytesMax);
    const commandBytes = addedBytesMax + messageCommandBytesMax(destination, message);
    return commandBytes > commandBytesMax ? tooLarge(destination, commandBytes, commandBytesMax) : null;
  }

  /**
   * The master would refuse the message too, but with an entry in the log. Producers that keep trying would fill the rest
   * of the witness's disk with those entries. A command that deletes schedules may pass.
   */
  refusalOfWitness(destination: string): Refusal | null {
    const isRefused = this.#context.options.isWitnessFull() && !isScheduleCommandTopic(destination);
    return isRefused ? storeFull(destination, witnessLimit) : null;
  }

  /** Checks the messages of one request together. Each topic gets its own message; all queues of one SEND share one. */
  refusalOfAll(where: string, sends: readonly Sent[]): Refusal | null {
    let bytes = 0;
    for (const { destination, message } of sends) {
      const parts = splitComposite(destination);
      const topics = parts.reduce((count, part) => (isTopic(part) ? count + 1 : count), 0);
      bytes += (topics + (topics < parts.length ? 1 : 0)) * messageCommandBytesMax(destination, message);
    }
    const { requestBytesMax } = this.#context.options;
    return bytes > requestBytesMax ? requestTooLarge(where, bytes, requestBytesMax) : null;
  }
}

/** Accepts `/queue/NAME`, `/topic/NAME`, temporary queues and `/dsub/NAME`, up to the maximum length. */
export function isDestination(name: string): boolean {
  const isKnown = isNamedDestination(name) || isTemporary(name) || isDurableQueue(name);
  return isKnown && hasBareName(name) && isReadableLength(name);
}

/** Accepts a queue, a topic, or a composite of them. */
function isSendable(name: string): boolean {
  if (isComposite(name)) return splitComposite(name).every(isSendable);
  return isDestination(name) && !isDurableQueue(name);
}
