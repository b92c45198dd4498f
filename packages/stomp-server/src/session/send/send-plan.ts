import { findDenied, hasWildcard, planUnqualified, splitComposite } from '@lockstep/core';
import { isDurableQueue, isNamedQueue, isVirtualTopicQueue } from '@lockstep/kernel';

import { readQueueExpiry } from '../../headers/queue-arguments.ts';
import type { DeclaringScope, Plan, Request, SendPlan, StreamLimits } from '@lockstep/core';
import type { HeaderSource } from '../../headers/header-rule.ts';
import type { SessionContext } from '../session-context.ts';

type Expiry = Extract<Request, { type: 'expireQueue' }>;

export function planSend(destination: string, { access, restricted }: SessionContext): SendPlan {
  const unqualified = planUnqualified('write', destination);
  // The subscribers of `Q` also get the messages of `A::Q`. If the sender may not write to `Q`, its message is
  // *withheld* from them. The queues of a composite share one message, which is withheld for all or for none. So if the
  // sender lacks the permission for only some `Q`, the SEND is refused.
  const isWithheld = unqualified.length > 0 && unqualified.every((check) => findDenied(access, [check]) !== null);
  // Through `A::Q`, the consumers of `Q` would get a message that the policy of `Q` has not limited. A restricted user
  // must not do that, so its plan gets the action `moveTo`, which is closed to such users.
  const onward: Plan = restricted === null ? unqualified : unqualified.map(() => ({ action: 'moveTo', destination }));
  const checks: Plan = [{ action: 'write', destination }, ...(isWithheld ? [] : onward)];
  return { destination, checks, isWithheld, dependsOnBinding: access.owner !== null && destination.includes('::') };
}

/** What the headers of a SEND declare about its queues. */
export interface DeclarationPlan {
  readonly checks: Plan;
  readonly stream: (StreamLimits & { readonly scope: DeclaringScope }) | null;
  readonly expiries: readonly Expiry[];
}

/** `limits`: those of the stream that the frame declares; null: it declares none. */
export function planDeclarations(
  frame: HeaderSource,
  destination: string,
  limits: StreamLimits | null,
  context: SessionContext,
): DeclarationPlan {
  const expiries = planExpiries(frame, destination, 'define', context);
  if (limits === null) return { checks: [], stream: null, expiries };
  const queues = splitComposite(destination).filter(isNamedQueue);
  const permitsAll = (action: 'define' | 'redefine'): boolean => queues.every((one) => context.permits(action, one));
  // A user may be allowed to declare only new queues. Only the master knows whether a queue exists, so the request
  // carries the scope of the user's permission.
  const scope = permitsAll('redefine') ? 'any' : permitsAll('define') ? 'new' : 'none';
  const checks = queues.map((queue) => ({ action: 'declare' as const, destination: queue }));
  return { checks, stream: { ...limits, scope }, expiries };
}

/** The requests for the frame's `x-expires`: one for each single queue for which the client may do the action. */
export function planExpiries(
  frame: HeaderSource,
  destination: string,
  action: 'define' | 'redefine' | 'end',
  context: SessionContext,
): readonly Expiry[] {
  const unusedMs = readQueueExpiry(frame);
  if (unusedMs === null) return [];
  return splitComposite(destination)
    .filter((one) => (isNamedQueue(one) || isDurableQueue(one)) && (!hasWildcard(one) || isVirtualTopicQueue(one)))
    .filter((queue) => context.permits(action, queue))
    .map((queue) => ({ type: 'expireQueue', session: context.id, queue, unusedMs, onlyIfNew: action === 'define' }));
}
