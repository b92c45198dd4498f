// All checks of permissions go through this file (ADR 0034). A frame, or a request to the admin API, first becomes a
// plan: what it would do to which destinations, after every translation of names. It takes effect only if it passes
// each check of the plan (`findDenied`).
import { bareName, isNamedTopic, unqualifiedQueueOf, virtualTopicOf } from '@lockstep/kernel';
import { explainDenial } from './access.ts';
import type { Access, Action, Denial } from './access.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import { hasWildcard } from '../model/destinations/destination-pattern.ts';

/** One action on a destination, for which the client needs a permission. */
export interface PermissionCheck {
  readonly action: Action;
  /** A canonical name, a pattern, or a composite of both. Null: the whole broker. */
  readonly destination: string | null;
  /** The request does not create this queue, so it needs no `create` if the node does not know the queue. */
  readonly createsNothing?: boolean;
  /** What the destination is to the request, for the error; absent: it is the main one. */
  readonly role?: string;
}

export type Plan = readonly PermissionCheck[];

/** Where the messages of a SEND go. A producer can keep it as long as its destination and the permissions stay. */
export interface SendPlan {
  readonly destination: string;
  readonly checks: Plan;
  /** The sender may not write to `Q`, so the message is only for the subscribers of `A::Q`. */
  readonly isWithheld: boolean;
  /** True if the plan must be checked at each use, because a subscriber can bind `A::Q` to a topic at any time. */
  readonly dependsOnBinding: boolean;
}

/** Returns the first check that the client fails, with the reason as text; null: there is none. */
export function findDenied(
  access: Access,
  plan: Plan,
  temporaryOwner?: string,
): { readonly check: PermissionCheck; readonly denial: Denial; readonly reason: string } | null {
  for (const check of plan) {
    const denial = access.denies(check.action, check.destination, temporaryOwner);
    if (denial === null || (denial.permission === 'create' && check.createsNothing === true)) continue;
    return { check, denial, reason: explainDenial(access, check.destination, denial) };
  }
  return null;
}

/**
 * Returns the plan without the need for `create` on these queues. The master has confirmed that they exist, although
 * this node does not know them.
 */
export function withExistingQueues(plan: Plan, queues: readonly string[]): Plan {
  if (queues.length === 0) return plan;
  return plan.flatMap((check) =>
    check.destination === null || check.action === 'declare'
      ? [check]
      : splitComposite(check.destination).map((part) => ({
          ...check,
          destination: part,
          ...(queues.includes(part) && { createsNothing: true }),
        })),
  );
}

/** Whether the client may read an existing queue, although the log may not contain it yet. */
export function mayRead(access: Access, queue: string): boolean {
  return findDenied(access, [{ action: 'read', destination: queue, createsNothing: true }]) === null;
}

/**
 * Whether a message that has arrived through a pattern must be kept from the client. The plan of a SUBSCRIBE checks
 * only the pattern, which leaves two cases open. First, `/topic/*.x` also matches `/topic/A::q.x`, which needs the
 * permission for `/topic/A`. Second, a pattern for all users can match topics of the user's own that the user may not
 * read. Both cases also arise with a pattern in the name of a virtual topic's queue.
 *
 * `topic`: the topic from which the queue `destination` has the message. `checksAll`: false if the subscription has the
 * permission `readOwn`, so that only names with `::` need the check.
 */
export function isHiddenTopic(access: Access, destination: string, topic: string | null, checksAll: boolean): boolean {
  if (isNamedTopic(destination)) return (checksAll || destination.includes('::')) && !mayRead(access, destination);
  if (topic === null || !(checksAll || topic.includes('::'))) return false;
  const pattern = virtualTopicOf(destination);
  if (pattern === null || !hasWildcard(pattern)) return false;
  const queueOfTopic = destination.slice(0, -bareName(pattern).length) + bareName(topic);
  return access.denies('readSource', queueOfTopic) !== null;
}

/** The checks for each `/queue/Q` whose subscribers get a message that enters `/queue/A::Q`. */
export function planUnqualified(action: 'write' | 'moveTo', destination: string): Plan {
  return splitComposite(destination).flatMap((part) => {
    const queue = unqualifiedQueueOf(part);
    return queue === null ? [] : [{ action, destination: queue, createsNothing: true }];
  });
}
