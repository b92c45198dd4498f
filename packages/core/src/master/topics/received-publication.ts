import { copyMessage } from '../../model/copy-bytes.ts';
import type { NewMessage } from '../../model/requests.ts';
import type { NodeMessage, Publication, SessionKey } from '../../protocol/messages.ts';

/** A topic message of a node. Its bytes lie in memory that is soon reused, until `keep` has copied them. */
export class ReceivedPublication implements Publication {
  readonly type = 'publish';
  readonly epoch: number;
  /** Its number among the topic messages of the node's process. */
  readonly number: number;
  /** The log position at which a transaction has already stored the message; 0: it is not part of a transaction. */
  readonly stored: number;
  readonly destination: string;
  readonly timestampMs: number;
  /** The producer's session. */
  readonly from: SessionKey;
  /** The producer's client-id, which a durable subscription can exclude. */
  readonly sender: string;
  message: NewMessage;
  #isCopied = false;

  constructor(epoch: number, received: Extract<NodeMessage, { type: 'publish' }>) {
    this.epoch = epoch;
    this.number = received.number;
    this.stored = received.stored;
    this.destination = received.destination;
    this.timestampMs = received.timestampMs;
    this.from = received.from;
    this.sender = received.sender;
    this.message = received.message;
  }

  /** Returns the message with bytes that stay valid. A message that enters the log at once does not need them. */
  keep(): Publication {
    if (!this.#isCopied) this.message = copyMessage(this.message);
    this.#isCopied = true;
    const { type, epoch, number, stored, destination, timestampMs, message } = this;
    return { type, epoch, number, stored, destination, timestampMs, message };
  }
}
