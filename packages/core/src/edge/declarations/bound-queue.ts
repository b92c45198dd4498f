import { durableQueueOf, qualifiedTopicOf, virtualTopicOf } from '@lockstep/kernel';
import type { Declaration } from '../../model/declarations.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { noConsumerAttributes } from '../../model/consumer-attributes.ts';
import type { ConsumerRequest } from '../../protocol/messages.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { EdgeSession, SubscribedSource } from '../sessions/edge-session.ts';

interface BoundQueue extends Pick<ConsumerRequest, 'destination' | 'attributes'> {
  readonly declaration: Declaration<'binding' | 'exclusive' | 'auto-delete'>;
  /** The topics of a durable subscription. */
  readonly topic?: string;
}

/**
 * Whether the queue is bound to a topic that the session's client may not read. The check of the SUBSCRIBE does not
 * suffice: another client can bind the queue afterwards, or so shortly before that this node did not know the binding
 * yet. So call this function before the client gets messages.
 */
export function isBoundToHiddenTopic({ state, options }: EdgeContext, { id }: EdgeSession, queue: string): boolean {
  return state.declarations.bindingOf(queue) !== undefined && !options.mayRead(id, queue);
}

/** Returns the last of the subscription's queues `A::Q` that has no binding yet, if the subscription will bind it. */
export function findNewlyBound({ state }: EdgeContext, { destination, options }: SubscribedSource): string | undefined {
  if (options?.bindsQualified !== true) return undefined;
  return splitComposite(destination).findLast(
    (queue) => qualifiedTopicOf(queue) !== null && state.declarations.bindingOf(queue) === undefined,
  );
}

/** Returns the queue behind a subscription that is bound to a topic or declared by the session; null: there is none. */
export function boundQueueOf(
  { destination, attributes, options }: SubscribedSource,
  session: Pick<EdgeSession, 'client' | 'declared'>,
): BoundQueue | null {
  const name = options?.durableName ?? null;
  if (name !== null) {
    const notFrom = options?.noLocal === true ? session.client : '';
    // The binding filters with the selector, so only matching messages enter the queue.
    const { selector, ...otherAttributes } = attributes ?? noConsumerAttributes;
    const queue = durableQueueOf(destination, name);
    const declaration = { kind: 'binding', queue, topic: destination, selector, notFrom } as const;
    return { destination: queue, declaration, topic: destination, attributes: { ...otherAttributes, selector: '' } };
  }
  const declared = session.declared?.get(destination);
  if (declared !== undefined) return { destination, declaration: declared, attributes };
  const topic =
    virtualTopicOf(destination) ?? (options?.bindsQualified === true ? qualifiedTopicOf(destination) : null);
  if (topic === null) return null;
  const declaration = { kind: 'binding', queue: destination, topic, selector: '', notFrom: '' } as const;
  return { destination, declaration, attributes };
}
