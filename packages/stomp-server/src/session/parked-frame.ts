import { aliasTargetOf } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import type { Frame } from '../codec/index.ts';
import type { Deliveries } from './deliveries/deliveries.ts';
import { FrameError } from './frame-error.ts';
import type { HostBroker } from './names/host-broker.ts';

/** Questions that only the master can answer for sure. Each resolves with null if no master has answered. */
export interface MasterQuestions {
  /** Takes a canonical name. */
  hasQueue(queue: string): Promise<boolean | null>;
  /** The master's applied position. No message has a greater id. */
  appliedPosition(): Promise<number | null>;
  /** Resolves when this node has applied the log up to `appliedPosition`. It asks until then, while `isNeeded`. */
  catchUp(isNeeded: () => boolean): Promise<void>;
}

/** The parts of `SessionContext` that a parked frame uses. */
interface WaitingSession {
  readonly id: SessionId;
  readonly broker: HostBroker;
  readonly deliveries: Deliveries;
  readonly services: { readonly master?: MasterQuestions };
}

/** The session's part in the wait of a frame. */
interface FrameOwner {
  /** Handles the frame again. Returns its refusal, or null. */
  readonly retry: (frame: Frame) => FrameError | null;
  /** Called once, when the frame has been accepted (null) or is refused for good. */
  readonly onDecided: (frame: Frame, refusal: FrameError | null) => void;
}

/**
 * A frame that waits because its handler has refused it, and the cause may be that this node knows less than the
 * master. A refused frame has had no effect, so the session can handle it again once the master has answered. The
 * session reads no further frames meanwhile, which keeps their order, and so it has at most one parked frame.
 *
 * The refusal says what the node lacks:
 *
 *   refusal          the frame waits until                                 the handler then reads
 *   needsCatchUp     this node has applied the declarations that any       `SessionContext.requireCatchUp`
 *                    client has a receipt for
 *   unknownQueue     the master has said whether it has the queue          `queuesAtMaster`
 *   unknownPosition  the master has said how far it has applied the log    `Deliveries.positionAtMaster`
 *
 * A frame can wait several times. For example, its handler first misses a queue, and the master has it. The second
 * attempt gets further, and needs a catch-up. The third misses the queue again, because an answer holds only for the
 * attempts that follow it directly. The fourth has both. The waits end, because a frame needs only one catch-up, and
 * only a catch-up leads to a further lookup.
 */
export class ParkedFrame {
  readonly #frame: Frame;
  readonly #context: WaitingSession;
  readonly #owner: FrameOwner;
  #catchUp: 'unrequested' | 'awaited' | 'done' = 'unrequested';
  #queuesAtMaster: readonly string[] = [];

  /** Keeps a copy of the frame, so that the wait keeps no received chunk alive. */
  constructor(frame: Frame, context: WaitingSession, owner: FrameOwner) {
    this.#frame = frame.copy();
    this.#context = context;
    this.#owner = owner;
  }

  /** Whether this node has caught up with the master since the frame arrived. */
  get hasCaughtUp(): boolean {
    return this.#catchUp === 'done';
  }

  /** The frame's queues that this node does not know, and that the master has. Empty except during an attempt. */
  get queuesAtMaster(): readonly string[] {
    return this.#queuesAtMaster;
  }

  /** Asks the master for what the refusal lacks. `mayPassLater` must hold for the refusal. */
  wait(refusal: FrameError): void {
    if (refusal.needsCatchUp) {
      this.#catchUp = 'awaited';
      this.#context.broker.submit({ type: 'catchUp', session: this.#context.id });
    } else void this.#lookUp(refusal, this.#context.services.master!);
  }

  /** Called for the effect `caughtUp`. */
  handleCaughtUp(): void {
    if (this.#catchUp !== 'awaited') return;
    this.#catchUp = 'done';
    const refusal = this.#owner.retry(this.#frame);
    if (refusal !== null && mayPassLater(refusal, this.#context)) this.wait(refusal);
    else this.#owner.onDecided(this.#frame, refusal);
  }

  async #lookUp(first: FrameError, master: MasterQuestions): Promise<void> {
    const { unknownPosition } = first;
    const refusal = await (unknownPosition === undefined
      ? this.#retryWithQueues(first, master)
      : this.#retryWithPosition(unknownPosition, master));
    if (refusal?.needsCatchUp === true) this.wait(refusal);
    else this.#owner.onDecided(this.#frame, refusal);
  }

  /**
   * Asks about each queue of the frame that this node does not know and the client may not create. An empty queue is
   * not in the log, so only the master knows all of them.
   */
  async #retryWithQueues(first: FrameError, master: MasterQuestions): Promise<FrameError | null> {
    const { broker } = this.#context;
    const found: string[] = [];
    let refusal: FrameError | null = first;
    while (refusal?.unknownQueue !== undefined && !found.includes(refusal.unknownQueue)) {
      const queue: string = refusal.unknownQueue;
      const names = [queue, aliasTargetOf(queue)].filter((name) => name !== null);
      const answers = await Promise.all(names.map((name) => master.hasQueue(broker.toCanonical(name))));
      if (answers.includes(null))
        return new FrameError({
          code: 'unavailable',
          message: `${refusal.message}, and no master says whether the queue exists`,
          isTemporary: true,
        });
      if (!answers.includes(true)) break;
      found.push(queue);
      this.#queuesAtMaster = found;
      refusal = this.#owner.retry(this.#frame);
      this.#queuesAtMaster = [];
    }
    return refusal;
  }

  /**
   * A client that has reconnected may settle a message that it got from a node which is ahead of this one. The session
   * asks the master whether the log has reached that message's position. If no master answers, the session assumes that
   * it has, which is safe because such an ACK or NACK has no effect.
   */
  async #retryWithPosition(position: number, master: MasterQuestions): Promise<FrameError | null> {
    this.#context.deliveries.positionAtMaster = (await master.appliedPosition()) ?? position;
    return this.#owner.retry(this.#frame);
  }
}

/** Whether an answer of the master could remove the cause of the refusal. */
export function mayPassLater(refusal: FrameError, { services }: WaitingSession): boolean {
  if (refusal.needsCatchUp) return true;
  return services.master !== undefined && (refusal.unknownQueue !== undefined || refusal.unknownPosition !== undefined);
}
