import { durableQueueName, hasBareName, inHostOf, isDurableQueue, isNamedQueue, plainName } from '@lockstep/kernel';

// If a dead letter comes from a queue of another broker, its original destination names that broker and that queue. The
// name has the form of a durable subscription that no client can create, so `retry` leaves the dead letter where it is.

const remotePrefix = durableQueueName('@');
const brokerAndQueue = /^([^ ,]+) ([^,]+)$/;

/** A durable subscription, or another queue that exists only at one broker. */
export interface RemoteQueue {
  readonly broker: string;
  readonly queue: string;
}

export function remoteQueueName({ broker, queue }: RemoteQueue): string {
  return inHostOf(queue, `${remotePrefix}${broker} ${plainName(queue)}`);
}

/** Null: it is not a result of `remoteQueueName`. */
export function readRemoteQueue(name: string): RemoteQueue | null {
  const plain = plainName(name);
  const match = plain.startsWith(remotePrefix) ? brokerAndQueue.exec(plain.slice(remotePrefix.length)) : null;
  if (match === null) return null;
  const [broker, queue] = [match[1]!, inHostOf(name, plainName(match[2]!))];
  return (isNamedQueue(queue) || isDurableQueue(queue)) && hasBareName(queue) ? { broker, queue } : null;
}

/** Returns the name of the queue at its own broker. */
export function withoutBroker(name: string): string {
  return readRemoteQueue(name)?.queue ?? name;
}
