import type { QueueAdminDone } from '@lockstep/api';
import type { LimitEffect, MoveExcess, ProposedAdminWork, QueueAdmin } from '@lockstep/core';

import { formatQuantity } from '../explain/wording.ts';
import type { MoveRequest, QueueAdminRequest, SavedTally } from './types.ts';

/** A tally travels between nodes with each step, so it remembers only this many queues. */
const rememberedMax = 200;
/** The number of queues that a warning names. */
const namedMax = 3;

/** What a queue does with messages beyond its limit. */
const limitEffectTexts: Readonly<Record<LimitEffect, string>> = {
  refuses: 'it takes no new messages until it has room again',
  destroys: 'it destroys its oldest messages',
  'dead-letters': 'its oldest messages become dead letters',
};

export function isMoveRequest(order: QueueAdminRequest): order is MoveRequest {
  return order.type === 'move' || order.type === 'retry' || order.type === 'retry-message';
}

/** Moves the batches of one request on the master, and counts the messages for which their targets have no room. */
export class MoveTally {
  readonly #ignoresLimits: boolean;
  readonly #full: Map<string, MoveExcess>;
  #messages: number;

  /** `saved`: the tally of the request's earlier steps. */
  constructor(order: QueueAdminRequest, saved?: SavedTally) {
    this.#ignoresLimits = isMoveRequest(order) && order.ignoreLimits === true;
    this.#full = new Map(saved?.queues.map((one) => [one.queue, one]));
    this.#messages = saved?.messages ?? 0;
  }

  /** The number of messages that the request has left where they were. */
  get stayed(): number {
    return this.#ignoresLimits ? 0 : this.#messages;
  }

  /** The field for a cursor or a step. It is absent as long as all messages have fitted. */
  get saved(): { readonly tally?: SavedTally } {
    return this.#messages === 0 ? {} : { tally: { messages: this.#messages, queues: [...this.#full.values()] } };
  }

  /** See `QueueAdmin.move`. */
  move(admin: QueueAdmin, queue: string, positions: readonly number[], to: string | null): ProposedAdminWork | null {
    const moved = admin.move(queue, positions, to, { ignoresLimits: this.#ignoresLimits, full: this.#full });
    for (const excess of moved?.excess ?? []) {
      const earlier = this.#full.get(excess.queue);
      this.#messages += excess.messages;
      if (earlier !== undefined || this.#full.size < rememberedMax)
        this.#full.set(excess.queue, { ...excess, messages: excess.messages + (earlier?.messages ?? 0) });
    }
    return moved;
  }
}

/** Says which messages have stayed, or have gone beyond a limit. It names only the queues that are `isVisible`. */
export function describeTally(
  order: MoveRequest,
  { messages, queues }: SavedTally,
  isVisible: (queue: string) => boolean = () => true,
): string {
  const isIgnored = order.ignoreLimits === true;
  const noun = order.type === 'move' ? 'message' : 'dead letter';
  const named = queues.filter(({ queue }) => isVisible(queue)).slice(0, namedMax);
  const parts = named.map(({ queue, limit, effect, isFull, messages: count }) => {
    const some = formatQuantity(count, noun);
    if (isIgnored) return `${some} went beyond the limit of ${queue} (${limit}), so ${limitEffectTexts[effect]}`;
    return `left ${some}, because ${queue} is ${isFull ? 'full' : 'too small'} (${limit})`;
  });
  const others = messages - named.reduce((sum, one) => sum + one.messages, 0);
  const rest = formatQuantity(others, noun);
  if (others > 0)
    parts.push(isIgnored ? `${rest} went beyond the limits of their queues` : `left ${rest} whose queues are full`);
  const remedy = isIgnored ? '' : ': try again when consumers have made room, or raise the limit';
  return parts.join('; ') + remedy;
}

/** Returns the fields of a result that tell of the messages which a finished request has not moved as usual. */
export function describeRest(
  order: MoveRequest,
  tally: SavedTally | undefined,
  withoutOrigin: number,
  isVisible: (queue: string) => boolean,
): Pick<QueueAdminDone, 'stayed' | 'warning'> {
  const warnings = tally === undefined ? [] : [describeTally(order, tally, isVisible)];
  if (withoutOrigin > 0)
    warnings.push(
      `left ${formatQuantity(withoutOrigin, 'dead letter')} whose subscription or queue is gone or at another broker: consume, move or purge such messages`,
    );
  const stayed = withoutOrigin + new MoveTally(order, tally).stayed;
  return { ...(stayed > 0 && { stayed }), ...(warnings.length > 0 && { warning: warnings.join('; ') }) };
}
