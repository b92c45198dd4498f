import type { Access, DurableChange, DurableRequest, Plan } from '@lockstep/core';
import { splitComposite } from '@lockstep/core';
import { allTopics, bareName, durableQueueName, isDurableQueue, isSharedSubscription } from '@lockstep/kernel';

import { privateDurableName } from '../names/durable-name.ts';
import { FrameError } from '../frame-error.ts';
import type { SessionContext } from '../session-context.ts';
import type { ParsedSubscribe } from './subscribe.ts';

/** What a SUBSCRIBE would do, as far as this node knows. */
export function planSubscribe(request: ParsedSubscribe, context: SessionContext): Plan {
  const { destination, options, stream, checks = [] } = request;
  const name = options?.durableName ?? null;
  const change = name === null ? 'new' : changeOf(request, context);
  const queue = name === null || change === 'new' ? destination : durableQueueName(name);
  return [
    ...checks,
    { action: 'read', destination },
    ...findConsumedDurables(request).map((durable) => ({ action: 'share', destination: durable }) as const),
    ...(change === 'new' ? [] : [{ action: change === 'none' ? 'share' : 'end', destination: queue } as const]),
    ...(stream === undefined ? [] : [{ action: 'declare', destination: queue } as const]),
  ];
}

/** The queues of durable subscriptions that the SUBSCRIBE has as its destination, and takes messages from. */
function findConsumedDurables({ destination, options }: ParsedSubscribe): readonly string[] {
  return options?.browser === true ? [] : splitComposite(destination).filter(isDurableQueue);
}

/** What must hold as long as the subscription lasts, besides `read` for its destination. Undefined: nothing. */
export function planLastingChecks(request: ParsedSubscribe): Plan | undefined {
  const name = request.options?.durableName ?? null;
  const durables = name === null ? findConsumedDurables(request) : [durableQueueName(name)];
  if (durables.length === 0) return request.checks;
  return [
    ...(request.checks ?? []),
    ...durables.map((destination) => ({ action: 'keepSharing', destination }) as const),
  ];
}

/** Returns why a client with these permissions may not be connected, or have its subscriptions; null: it may. */
export function findSessionRefusal(context: SessionContext, access: Access): FrameError | null {
  const { revoked } = access;
  if (revoked !== null) return new FrameError({ code: 'login-expired', message: revoked });
  if (Boolean(access.restriction) !== (context.restricted !== null))
    return new FrameError({
      code: 'login-expired',
      message: `This user is ${access.restriction ? 'restricted now' : 'no longer restricted'}: connect again`,
    });
  return context.check('SUBSCRIBE', [...context.deliveries.all()].flatMap(planContinuation), access);
}

/** What must hold as long as a subscription lasts. */
function planContinuation({ destination, checks = [] }: Pick<ParsedSubscribe, 'destination' | 'checks'>): Plan {
  return [...checks, { action: 'read', destination } as const].map((check) => ({ ...check, createsNothing: true }));
}

/** Gives a durable subscription its owner and its final name. */
export function withDurableOwner(request: ParsedSubscribe, context: SessionContext): ParsedSubscribe {
  const { options } = request;
  const { owner, user, groups = [] } = context.access;
  if (options === null || options.durableName === null || owner === null) return request;
  const name = options.durableName;
  const changeAs = (durableName: string): DurableChange =>
    changeOf({ ...request, options: { ...options, durableName } }, context);
  const durableName = user === null ? name : chooseDurableName(name, user, changeAs, context);
  const queue = durableQueueName(durableName);
  const mayBePrivate = user !== null && !isSharedSubscription(queue);
  const claim = mayBePrivate && { ownerGroups: groups, isSuccessor: context.permits('succeed', queue) };
  return { ...request, options: { ...options, durableName, owner, ...claim } };
}

/**
 * Clients choose the names, so another user may have a subscription of the same name. If that has other topics, this
 * user gets a separate one, with a private name. If it has the same topics, it may be this client's own under an
 * earlier login. It is then chosen even if the user may not consume it: an ERROR is better than an empty subscription.
 */
function chooseDurableName(
  name: string,
  user: string,
  changeAs: (durableName: string) => DurableChange,
  context: SessionContext,
): string {
  const own = privateDurableName(name, user);
  if (changeAs(own) !== 'new') return own;
  const queue = durableQueueName(name);
  const isMoved = changeAs(name) === 'moved';
  if (isMoved && context.permits('end', queue)) return name;
  const separate = context.broker.separateDurablesOf(queue).map((one) => bareName(one));
  const alike = [name, ...separate].filter((one) => changeAs(one) === 'none' || changeAs(one) === 'replaced');
  const usable = alike.find((one) => context.permits('share', durableQueueName(one)));
  return usable ?? alike[0] ?? (isMoved ? own : name);
}

/**
 * Returns the user's private form of `name` (see `chooseDurableName`) if a subscription with that private name exists,
 * and otherwise `name`.
 */
export function findDurableName(name: string, context: SessionContext): string {
  const { owner, user } = context.access;
  if (owner === null || user === null) return name;
  const durableName = privateDurableName(name, user);
  return hasDurable(durableName, context) ? durableName : name;
}

/** Whether this node knows a durable subscription of that name. */
export function hasDurable(durableName: string, context: SessionContext): boolean {
  const options = { browser: false, noLocal: false, retroactive: false, durableName };
  return changeOf({ destination: allTopics, attributes: null, options }, context) !== 'new';
}

function changeOf(request: DurableRequest, { broker, clientId }: SessionContext): DurableChange {
  return broker.durableChange(request, clientId ?? '');
}
