import type { BindingOptions } from './records.ts';

/** The queue declaration in the SUBSCRIBE frames of RabbitMQ's clients. */
export interface QueueDeclaration {
  /** The queue belongs to the connection and is deleted with it. */
  readonly isExclusive: boolean;
  /** The queue is deleted when its last consumer is gone. */
  readonly isAutoDelete: boolean;
}

/**
 * A declared queue has a binding, like a queue bound to topics, so that every member knows its kind. One of these names
 * replaces the topic; no client can send to them.
 */
const exclusive = '/exclusive/';
const exclusiveAutoDelete = '/exclusive-auto-delete/';
const autoDelete = '/auto-delete/';

/**
 * `owner` identifies the connection, as for its temporary queues. It is stored in the field that otherwise excludes a
 * client's messages.
 */
export function declaredBinding({ isExclusive, isAutoDelete }: QueueDeclaration, owner: string): BindingOptions {
  if (!isExclusive) return { topic: autoDelete, selector: '', notFrom: '' };
  return { topic: isAutoDelete ? exclusiveAutoDelete : exclusive, selector: '', notFrom: owner };
}

export function isDeclared({ topic }: BindingOptions): boolean {
  return topic === autoDelete || isExclusive({ topic });
}

export function isExclusive({ topic }: Pick<BindingOptions, 'topic'>): boolean {
  return topic === exclusive || topic === exclusiveAutoDelete;
}

export function isAutoDelete({ topic }: BindingOptions): boolean {
  return topic === autoDelete || topic === exclusiveAutoDelete;
}

/**
 * True if the queue belongs to a connection other than that of `owner` (empty: a connection without queues of its own).
 */
export function isLockedFor(owner: string, binding: BindingOptions | undefined): boolean {
  return binding !== undefined && isExclusive(binding) && binding.notFrom !== owner;
}
