import { FrameWriter, joinKept } from '@lockstep/stomp-server/codec';
import type { ClientCommand, ErrorCode, Frame } from '@lockstep/stomp-server/codec';

import { JmsRefusal } from '../jms-refusal.ts';
import type { StoredBody } from '../messages/jms-bodies.ts';
import type { StompHeaders } from '../stomp-headers.ts';

/** Called with null for a RECEIPT. It is never called if the connection ends first. */
export type OnAnswer = (refusal: JmsRefusal | null) => void;

/** Collects the frames for the STOMP session, and matches its answers to them. */
export class StompRequests {
  readonly #writer = new FrameWriter();
  /** The session limits their number: it stops reading while too many of its requests are unanswered. */
  readonly #unanswered = new Map<number, OnAnswer>();
  #lastReceipt = 0;

  constructor() {
    this.#writer.version = '1.1';
  }

  get pendingBytes(): number {
    return this.#writer.pendingBytes;
  }

  /** Without `onAnswer`, the frame asks for no receipt, and its refusal ends the connection. */
  write(command: ClientCommand, headers: StompHeaders, onAnswer?: OnAnswer, body?: StoredBody): void {
    const writer = this.#writer;
    writer.begin(command);
    if (onAnswer !== undefined) {
      this.#unanswered.set(++this.#lastReceipt, onAnswer);
      writer.number('receipt', this.#lastReceipt);
    }
    if (body?.hasContentLength === true) writer.number('content-length', body.bytes.length);
    for (const [name, value] of headers) writer.header(name, value);
    writer.end(body?.bytes);
  }

  /** Returns the frames that have been written since the last call, as one chunk. */
  take(): Uint8Array {
    const chunks = this.#writer.take();
    return chunks.length === 1 ? chunks[0]! : joinKept(chunks);
  }

  /** Passes on a RECEIPT, or an ERROR after which the session goes on. */
  answer(frame: Frame, refusal: JmsRefusal | null): void {
    const receipt = frame.naturalNumber('receipt-id') ?? 0;
    const onAnswer = this.#unanswered.get(receipt);
    this.#unanswered.delete(receipt);
    onAnswer?.(refusal);
  }
}

/** The body of an ERROR has the whole text, and the remedy. */
export function refusalOfError(error: Frame): JmsRefusal {
  const code = (error.header('error-code') ?? 'invalid-frame') as ErrorCode;
  const text = Buffer.from(error.body).toString().replaceAll('\n', '. ');
  return new JmsRefusal(code, text, error.header('refused') === 'temporary');
}
