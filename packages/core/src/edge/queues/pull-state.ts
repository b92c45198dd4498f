import type { SessionId } from '@lockstep/kernel';
import type { EmptyReason } from '../../model/pulls.ts';

/** One request of a client for a message. */
export interface Pull {
  /** When its time limit ends, by the monotonic clock; Infinity: never. */
  readonly dueAtMs: number;
  /** The master's answer that it has nothing; null: none has come. */
  empty: { readonly reason: EmptyReason | null } | null;
  /** The subscription has consumers for all queues that had messages when the pull became due. */
  knowsQueues: boolean;
}

/**
 * The pulls of one subscription, which has at most one at a time. `Pulls` does what follows from a change of this state.
 *
 * A pull is answered as soon as its message is among the session's effects. A message of a queue can still fail on its
 * way to the client, for example because it expires. The pull then waits again, unless the client has replaced it.
 */
export class PullState {
  /** Identifies the subscription to the master: see `ConsumerRequest.pull`. */
  readonly key: number;
  readonly session: SessionId;
  readonly subscription: number;
  /** The pull that has no answer yet. */
  waiting: Pull | null = null;
  /** A message of a queue has answered a pull, and is not written to the client yet. */
  isInTransit = false;
  /**
   * The master's permission to deliver one message. `open`: it may deliver at any time. A pull: the master was told for
   * that pull to deliver or to answer that it has nothing. `cancelled`: likewise, but for no pull.
   */
  grant: 'none' | 'open' | 'cancelled' | Pull = 'none';
  /** The pull that the last message has answered; null: the client has replaced it. */
  #answered: Pull | null = null;
  readonly #onChange: (state: PullState) => void;

  constructor(key: number, session: SessionId, subscription: number, onChange: (state: PullState) => void) {
    this.key = key;
    this.session = session;
    this.subscription = subscription;
    this.#onChange = onChange;
  }

  /** True if a message of a topic may answer now. */
  get wantsMessage(): boolean {
    return this.waiting !== null && !this.isInTransit;
  }

  /** Replaces the waiting pull; null: cancels it. */
  replace(pull: Pull | null): void {
    this.waiting = pull;
    this.#answered = null;
    this.#onChange(this);
  }

  /** A message answers the waiting pull. */
  answer(): void {
    this.#answered = this.waiting;
    this.waiting = null;
    this.#onChange(this);
  }

  /** The client will not get the last message, so its pull waits again. */
  reopen(): void {
    this.replace(this.waiting ?? (this.#answered && { ...this.#answered, empty: null }));
  }

  /** The master has used its grant. False: no pull waits, so the message must go back. */
  receive(): boolean {
    this.grant = 'none';
    this.isInTransit = this.waiting !== null;
    if (this.isInTransit) this.answer();
    return this.isInTransit;
  }

  /** The message of `receive` was written to the client, or has failed. */
  endTransit(isWritten: boolean): void {
    this.isInTransit = false;
    if (!isWritten) this.reopen();
    else if (this.waiting !== null) this.#onChange(this);
  }
}
