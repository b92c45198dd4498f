import { encodeText } from '@lockstep/kernel';
import { ByteWriter } from './byte-writer.ts';
import { writeEnqueue, writeImportEnd, writeMastershipStart } from './encoder.ts';
import type { ImportedHistory } from './encoder.ts';
import { commandType } from './format.ts';
import { linkCommand } from './links.ts';
import { nextIncarnation } from '../../links/series-id.ts';
import type { Declaration } from '../declarations.ts';
import { writeBind } from './declarations.ts';
import { encodeLinksRoute, encodeNotedRoute, encodeSingleQueueRoute } from '../destinations/topic-route.ts';
import type { Message } from '../effects.ts';
import type { DuplicateLimits } from '../../state/messages/duplicate-ids.ts';
import type { NewMessage } from '../requests.ts';

const scratchBytesKept = 4 * 1024 * 1024;

/** A message from another broker, with its delivery history there. */
export interface ImportedMessage extends NewMessage {
  /** The queue that contains it; for a dead letter the dead-letter queue. */
  readonly queue: string;
  /** The topic to which it was sent, if its queue belongs to a durable subscription (`/dsub/…`); else null. */
  readonly topic: string | null;
  /** The topic to which it was sent, if it is a dead letter or in the queue of a virtual topic. Not for schedules. */
  readonly originalTopic?: string;
  /** `queue` is a topic, and only these linked brokers get the message. It needs `hasLinked`. */
  readonly forLinks?: readonly string[];
  readonly timestampMs: number;
  /** Number of counted deliveries. */
  readonly count: number;
  /** See `LiveMessage.isRedelivered`. */
  readonly isRedelivered?: true;
  readonly deadLetter: Message['deadLetter'];
}

/**
 * Encodes the commands that import messages into a log without other proposers: `begin`, a `message` for each, `end`.
 * They take effect with `end`, all or none. The returned bytes are valid until the next call.
 */
export class ImportWriter {
  readonly #out = new ByteWriter(scratchBytesKept);
  readonly #histories: ImportedHistory[] = [];
  #partCount = 0;

  /** Discards the parts of an import that was interrupted. The next master sets its own `limits`. */
  begin(wallMs: number, limits: DuplicateLimits = { idsMax: 0, ageMs: 0 }): Uint8Array {
    this.#out.clear();
    writeMastershipStart(this.#out, wallMs, limits);
    return this.#written();
  }

  /**
   * Gives an identity to a broker that has never had a link, so that it can keep imported messages for other brokers.
   * The command has no effect on a broker that has an identity.
   */
  linkIdentity(broker: string, wallMs: number): Uint8Array {
    return linkCommand({ type: 'setIncarnation', after: 0, self: { broker, incarnation: nextIncarnation(0, wallMs) } });
  }

  /** For a log without a master. The declaration takes effect at once. */
  declaration(declaration: Declaration, wallMs: number): Uint8Array {
    this.#out.clear();
    writeBind(this.#out, declaration, wallMs);
    return this.#written();
  }

  /** `ownQueues`: the local queues that get the message if its `forLinks` names the importing broker itself. */
  message(message: ImportedMessage, ownQueues: readonly string[] = []): Uint8Array {
    const { queue, topic, originalTopic, timestampMs, count, deadLetter } = message;
    const isRedelivered = message.isRedelivered === true;
    const plain = message.forLinks === undefined ? queue : encodeLinksRoute(queue, message.forLinks, ownQueues);
    const direct = originalTopic === undefined ? plain : encodeNotedRoute(queue, originalTopic);
    const part = this.#partCount++;
    if (count > 0 || isRedelivered || deadLetter !== null)
      this.#histories.push({ part, count, isRedelivered, deadLetter });
    this.#out.clear();
    writeEnqueue(
      this.#out,
      commandType.transactionPart,
      encodeText(topic === null ? direct : encodeSingleQueueRoute(topic, queue)),
      timestampMs,
      message,
    );
    return this.#written();
  }

  /** `order`: see `writeImportEnd`. */
  end(order: string | null = null): Uint8Array {
    this.#out.clear();
    writeImportEnd(this.#out, this.#partCount, this.#histories, order);
    return this.#written();
  }

  #written(): Uint8Array {
    return this.#out.view(0, this.#out.length);
  }
}
