import type { SendPlan } from '@lockstep/core';
import {
  hasPrefix,
  isDeclaredQueueAddress,
  scheduleCommandTopic,
  mayBeQualified,
  mentionsExchange,
} from '@lockstep/kernel';

import { readHeader, readHeaders } from '../../headers/header-rule.ts';
import { routingHeaders } from '../../headers/send-headers.ts';
import { temporaryActionHeader } from '../../headers/temporary-headers.ts';
import { FrameError } from '../frame-error.ts';
import { resolveDestinations } from '../names/destination.ts';
import { toQualifiedTargets } from '../names/qualified-names.ts';

import type { ExchangeNames } from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import type { ExchangeDestinations } from '../names/exchange-destinations.ts';
import type { SessionNames } from '../names/destination.ts';
import type { SessionContext } from '../session-context.ts';

/** No permissions have this generation, so the next SEND resolves its destination again. */
const singleUse = -1;

/**
 * Where a SEND goes, after its destination has been resolved and the user's permissions have been checked.
 *
 * The next SEND can use the same target if nothing has changed from which it was made: the destination as written, the
 * routing type and the exchanges (`isNamedBy`), and the permissions (`generation`).
 */
export class SendTarget {
  /** The header `destination`, as the client has written it. */
  readonly written: string;
  /** The canonical destination, and what was checked for it. */
  readonly plan: SendPlan;
  /** The `Access.generation` with which the plan was checked, or `singleUse`. */
  readonly generation: number;
  /** The message is a command for the scheduler, such as `REMOVEALL`. */
  readonly isScheduleCommand: boolean;
  /** The client has written RabbitMQ's address of a declared queue, which the message's envelope records. */
  readonly hasDeclaredAddress: boolean;
  /** A prefix such as `/queue/` decides the kind of destination. Without one, the routing type does. */
  readonly #hasPrefix: boolean;
  readonly #routing: string | undefined;
  readonly #exchanges: ExchangeDestinations;
  /** The exchanges with which the destination was resolved; null: it does not depend on them. */
  readonly #usedExchanges: ExchangeNames | null;

  /**
   * `takesRequests`: the target holds for this frame only, because other headers could change what a frame for this
   * destination means. For example, `reply-to` turns a SEND to a name for statistics into a request to the broker.
   */
  constructor(
    frame: Frame,
    written: string,
    destinations: readonly string[],
    plan: SendPlan,
    takesRequests: boolean,
    { access, exchanges }: SessionContext,
  ) {
    this.written = written;
    this.plan = plan;
    // Where `A::Q` leads, and who may write there, can change with any subscription.
    const isSingleUse = takesRequests || mayBeQualified(written) || plan.dependsOnBinding;
    this.generation = isSingleUse ? singleUse : access.generation;
    this.isScheduleCommand = destinations.includes(scheduleCommandTopic);
    this.hasDeclaredAddress = isDeclaredQueueAddress(written);
    this.#hasPrefix = hasPrefix(written);
    this.#routing = this.#hasPrefix ? undefined : routingOf(frame);
    this.#exchanges = exchanges;
    this.#usedExchanges = mentionsExchange(written) ? exchanges.declared : null;
  }

  /** Whether a frame with the destination `written` means this target. It says nothing about permissions. */
  isNamedBy(frame: Frame, written: string): boolean {
    if (written !== this.written) return false;
    if (!this.#hasPrefix && routingOf(frame) !== this.#routing) return false;
    return this.#usedExchanges === null || this.#usedExchanges === this.#exchanges.declared;
  }
}

/**
 * The canonical names for a destination of the frame, which can be composite. With the session's own `names`, a
 * temporary destination is created at its first use.
 */
export function resolveSendDestinations(
  frame: Frame,
  written: string,
  context: SessionContext,
  names: SessionNames = namesFor(frame, context),
): readonly string[] | FrameError {
  const asked = readHeaders(frame, routingHeaders);
  if (asked instanceof FrameError) return asked;
  const destinations = resolveDestinations('SEND', written, names, asked.routing === 'MULTICAST' ? 'topic' : 'queue');
  if (destinations instanceof FrameError) return destinations;
  return mayBeQualified(written) ? toQualifiedTargets(destinations, context) : destinations;
}

function namesFor(frame: Frame, context: SessionContext): SessionNames {
  if (readHeader(frame, temporaryActionHeader) !== 'optional') return context;
  const { temporary, exchanges, named } = context;
  return { temporary, exchanges, named: { resolve: (_command, chosen) => named.resolveOptional(chosen) } };
}

/** Whether the frame is a SEND to `A::Q`, whose targets depend on the subscriptions and streams that exist. */
export function dependsOnRouting(frame: Frame): boolean {
  return frame.command === 'SEND' && mayBeQualified(frame.header('destination') ?? '');
}

/** Artemis' routing type: `ANYCAST` for a queue, or `MULTICAST` for a topic. */
function routingOf(frame: Frame): string | undefined {
  return frame.header('destination-type') || frame.header('subscription-type');
}
