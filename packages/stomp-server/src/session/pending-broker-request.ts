import { assert } from '@lockstep/kernel';

/** A request that the broker has not answered yet. */
export interface PendingBrokerRequest {
  /** Identifies the frame in the message of a refusal. */
  readonly command: string;
  readonly destination: string;
  readonly bytes: number;
  /** The broker may delay the answer, because the client has not asked for one. */
  readonly canWait: boolean;
  /** Why the frame had to wait, which its RECEIPT reports; null: the frame did not wait, or asked for no receipt. */
  readonly waitReason: string | null;
  /**
   * Written when the request is answered. Later frames that need no request add theirs here, so that receipts stay in
   * order.
   */
  receipts: string[] | null;
  /** Whether the request's own frame has asked for a receipt, which is then the first of `receipts`. */
  readonly hasReceipt: boolean;
  /** Its part of `PendingBrokerRequests.count`. */
  readonly weight: number;
}

/** Answered requests are removed in batches of at least this size. */
const droppedBatchMin = 256;

/**
 * The session's unanswered requests, in order. Tokens are consecutive and replies arrive mostly
 * in order, so an array with a moving start replaces a map at a fraction of its cost (bench `one-to-one`).
 */
export class PendingBrokerRequests {
  /** Why the current frames had to wait; null: they did not. */
  waitReason: string | null = null;
  /** Begins with the request whose token is `#dropped + 1`. Undefined: answered. */
  #requests: (PendingBrokerRequest | undefined)[] = [];
  #dropped = 0;
  /** All requests before this index have been answered. */
  #firstUnanswered = 0;
  #count = 0;
  #bytes = 0;
  /** The token of the last request that can change where a SEND to a qualified name goes. */
  #reroutingToken = 0;

  /**
   * The number of unanswered requests. A request for several frames counts once for each receipt, so that a limit on
   * this number also limits the waiting receipts.
   */
  get count(): number {
    return this.#count;
  }

  /** The size of the messages in the unanswered requests. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The request that has waited longest. */
  get oldest(): PendingBrokerRequest | undefined {
    return this.#requests[this.#firstUnanswered];
  }

  /** Whether all requests before this one have been answered, and this one has not. */
  isOldest(token: number): boolean {
    return token === this.answeredThrough + 1;
  }

  isUnanswered(token: number): boolean {
    return this.#requests[token - this.#dropped - 1] !== undefined;
  }

  /** Whether the broker may delay the answer to the latest request. The answers to earlier ones come no later. */
  get canWait(): boolean {
    return this.#requests[this.#requests.length - 1]?.canWait ?? false;
  }

  /** All requests up to this token have been answered. */
  get answeredThrough(): number {
    return this.#dropped + this.#firstUnanswered;
  }

  /** Whether a request of `markRerouting`, or an earlier one, is unanswered. */
  get isRerouting(): boolean {
    return this.#reroutingToken > this.answeredThrough;
  }

  /**
   * Notes that the latest request can change where a SEND to a qualified name `A::Q` goes, as a SUBSCRIBE does that
   * binds the queue `A::Q` to its topic. Such a SEND then waits for the answer (`Session.mustWait`).
   */
  markRerouting(): void {
    this.#reroutingToken = this.#dropped + this.#requests.length;
  }

  /** Records a request and returns its token. */
  add(command: string, destination: string, receipt: string | undefined, bytes: number, canWait = false): number {
    const receipts = receipt === undefined ? null : [receipt];
    const waitReason = receipt === undefined ? null : this.waitReason;
    this.#bytes += bytes;
    this.#count++;
    this.#requests.push({
      command,
      destination,
      bytes,
      canWait,
      waitReason,
      receipts,
      hasReceipt: receipts !== null,
      weight: 1,
    });
    return this.#dropped + this.#requests.length;
  }

  /** Like `add`, for frames that settle messages together. The broker refuses no such request. */
  addSettlements(command: string, destination: string, receipts: string[]): number {
    const hasReceipt = receipts.length > 0;
    const weight = Math.max(1, receipts.length);
    this.#count += weight;
    this.#requests.push({
      command,
      destination,
      bytes: 0,
      canWait: !hasReceipt,
      waitReason: null,
      receipts: hasReceipt ? receipts : null,
      hasReceipt,
      weight,
    });
    return this.#dropped + this.#requests.length;
  }

  /** Removes and returns the request for a reply; undefined if it has already been answered. */
  takeAnswered(token: number): PendingBrokerRequest | undefined {
    const index = token - this.#dropped - 1;
    const request = this.#requests[index];
    if (request === undefined) return undefined;
    this.#requests[index] = undefined;
    this.#bytes -= request.bytes;
    this.#count -= request.weight;
    assert(this.#count > 0 || this.#bytes === 0, 'only unanswered requests count towards the bytes in flight');
    this.#dropAnswered();
    return request;
  }

  /** Attaches the receipt to the latest request. Returns false if that request has been answered. */
  attachReceipt(receipt: string): boolean {
    const last = this.#requests[this.#requests.length - 1];
    if (last === undefined) return false;
    (last.receipts ??= []).push(receipt);
    return true;
  }

  #dropAnswered(): void {
    const requests = this.#requests;
    while (this.#firstUnanswered < requests.length && requests[this.#firstUnanswered] === undefined)
      this.#firstUnanswered++;
    if (this.#firstUnanswered < droppedBatchMin || this.#firstUnanswered * 2 < requests.length) return;
    this.#requests = requests.slice(this.#firstUnanswered);
    this.#dropped += this.#firstUnanswered;
    this.#firstUnanswered = 0;
  }
}
