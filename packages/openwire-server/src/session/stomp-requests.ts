import { frameObjectBytes } from '@lockstep/kernel';
import { buildFrame } from '@lockstep/stomp-server/codec';
import type { ClientCommand, ErrorCode, Frame } from '@lockstep/stomp-server/codec';

import { JmsRefusal } from '../jms-refusal.ts';
import type { StoredBody } from '../messages/jms-bodies.ts';
import type { StompHeaders } from '../stomp-headers.ts';

/** Called with null for a RECEIPT. It is never called if the connection ends first. */
export type OnAnswer = (refusal: JmsRefusal | null) => void;

/** Collects the frames for the STOMP session, and matches its answers to them. */
export class StompRequests {
  /** The memory of the frames that have been written since the last `take`. Only this class sets it. */
  pendingBytes = 0;
  /** Null instead of empty, so that an idle connection keeps no new object. */
  #pending: Frame[] | null = null;
  /** The session limits their number: it stops reading while too many of its requests are unanswered. */
  readonly #unanswered = new Map<number, OnAnswer>();
  #lastReceipt = 0;

  /** Without `onAnswer`, the frame asks for no receipt, and its refusal ends the connection. */
  write(command: ClientCommand, headers: StompHeaders, onAnswer?: OnAnswer, body?: StoredBody): void {
    let all = headers;
    if (body?.hasContentLength === true) all = [['content-length', String(body.bytes.length)], ...all];
    if (onAnswer !== undefined) {
      this.#unanswered.set(++this.#lastReceipt, onAnswer);
      all = [['receipt', String(this.#lastReceipt)], ...all];
    }
    const frame = buildFrame(command, '1.1', all, body?.bytes, body?.hasContentLength);
    if (this.#pending === null) this.#pending = [frame];
    else this.#pending.push(frame);
    this.pendingBytes += frameObjectBytes + frame.size;
  }

  /** Returns the frames that have been written since the last call. */
  take(): Frame[] {
    const frames = this.#pending ?? [];
    this.#pending = null;
    this.pendingBytes = 0;
    return frames;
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
