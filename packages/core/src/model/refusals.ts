import { plainName } from '@lockstep/kernel';
import { parseClientDestination } from './destinations/client-id.ts';
import { withoutRoute } from './destinations/topic-route.ts';
import type { Refusal } from './requests.ts';

/**
 * The number of each refusal code in `refuse` commands and in messages between nodes. They are stored in logs: never
 * change one, and continue the series with new ones.
 */
export const refusalNumbers: Readonly<Record<Refusal['code'], number>> = {
  'store-full': 0,
  overloaded: 1,
  'no-such-message': 2,
  'too-large': 3,
  'bad-destination': 4,
  'behind-refused': 5,
  'queue-full': 6,
  'client-id-in-use': 7,
  'host-full': 8,
  forbidden: 9,
  'in-use': 10,
  'not-found': 11,
  unsupported: 12,
};

const codesByNumber = new Map(
  Object.entries(refusalNumbers).map(([code, number]) => [number, code as Refusal['code']]),
);

/** Undefined: a later version has written the number. */
export function refusalCodeOf(number: number): Refusal['code'] | undefined {
  return codesByNumber.get(number);
}

const lastingCodes: ReadonlySet<Refusal['code']> = new Set([
  'too-large',
  'bad-destination',
  'forbidden',
  'in-use',
  'not-found',
  'unsupported',
]);

/** True if the same request may pass later. */
export function isTemporaryRefusal({ code }: Refusal): boolean {
  return !lastingCodes.has(code);
}

const nameLengthMax = 60;

/** Shortens a destination name, which clients choose, so that the text stays below 150 bytes. */
function shortenName(destination: string): string {
  const printable = plainName(withoutRoute(destination)).replace(/[^\x21-\x7e]/g, '?');
  return printable.length <= nameLengthMax ? printable : `${printable.slice(0, nameLengthMax - 3)}...`;
}

/** The `limit` of `storeFull` for `BrokerOptions.isWitnessFull`. */
export const witnessLimit = 'the disk of a witness is nearly full; consuming frees no space';

/** The `limit` of `storeFull` while too few slaves have room. */
export const slavesLimit = 'the disk is full on a slave that the majority needs';

/** `limit`: the exceeded limit, at most 65 bytes. */
export function storeFull(destination: string, limit: string): Refusal {
  return { code: 'store-full', message: `${shortenName(destination)}: ${limit}; try again later` };
}

/** `limit`: the queue's limit, at most 65 bytes. */
export function queueFull(destination: string, limit: string): Refusal {
  return { code: 'queue-full', message: `${shortenName(destination)}: the queue is full: ${limit}` };
}

/** `limit`: the host's limit, at most 45 bytes. */
export function hostFull(host: string, limit: string): Refusal {
  return { code: 'host-full', message: `virtual host ${shortenHost(host)} is full (${limit}); try again later` };
}

export function hostClosed(host: string, code: 'host-full' | 'overloaded'): Refusal {
  return { code, message: `virtual host ${shortenHost(host)} is being removed` };
}

function shortenHost(host: string): string {
  return host.length <= nameLengthMax ? host : `${host.slice(0, nameLengthMax - 3)}...`;
}

export function overloaded(destination: string): Refusal {
  return {
    code: 'overloaded',
    message: `${shortenName(destination)}: too much is under way, or mastership has moved; try again`,
  };
}

export function tooLarge(destination: string, bytes: number, bytesMax: number): Refusal {
  return {
    code: 'too-large',
    message: `${shortenName(destination)}: the message has ${bytes} bytes, ${bytesMax} are allowed`,
  };
}

/** The SEND or COMMIT as a whole is too large for the channel to the master, although each of its messages is not. */
export function requestTooLarge(destination: string, bytes: number, bytesMax: number): Refusal {
  return {
    code: 'too-large',
    message: `${shortenName(destination)}: ${bytes} bytes for all destinations, ${bytesMax} are allowed at once`,
  };
}

export function badDestination(destination: string): Refusal {
  return {
    code: 'bad-destination',
    message: `${shortenName(destination)}: not /queue/NAME or /topic/NAME (at most 1024 bytes)`,
  };
}

/** `destination`: the destination that represents the client-id. */
export function clientIdInUse(destination: string): Refusal {
  return {
    code: 'client-id-in-use',
    message: `client-id ${shortenName(parseClientDestination(destination))} is in use by another connection`,
  };
}

export function subscriptionInUse(subscription: number): Refusal {
  return { code: 'bad-destination', message: `subscription ${subscription} of this session is already in use` };
}

export function durableSubscriptionInUse(queue: string): Refusal {
  const message = `${shortenName(queue)}: this durable subscription has a subscriber; only its policy can let several share it`;
  return { code: 'in-use', message };
}

/** Contains `resource-locked`, because clients of RabbitMQ look for its `RESOURCE_LOCKED`. */
export function queueLocked(queue: string): Refusal {
  const message = `${shortenName(queue)}: resource-locked: it belongs to another connection (exclusive:true)`;
  return { code: 'in-use', message };
}

export function queueExists(queue: string): Refusal {
  const message = `${shortenName(queue)}: resource-locked: it has messages or consumers, and can't become exclusive`;
  return { code: 'in-use', message };
}

/** `problem`: at most 85 bytes. */
export function streamRefusal(code: Refusal['code'], destination: string, problem: string): Refusal {
  return { code, message: `${shortenName(destination)}: ${problem}` };
}

/** `cause`: the refusal of the earlier message. Null: it is not known here, and the session's node adds it. */
export function predecessorRefused(cause: Refusal | null = null): Refusal {
  const detail = cause === null ? '; send both again, in their order' : `: ${cause.message}`;
  return { code: 'behind-refused', message: `an earlier message of this connection was refused${detail}` };
}

export function notUnacknowledged(): Refusal {
  return {
    code: 'no-such-message',
    message: 'the transaction acknowledges a message that this session no longer holds; nothing of it was done',
  };
}

/** A subscription is refused at a step of `memorySteps`. */
export function shortOfMemory(destination: string, where: 'this node' | 'the master'): Refusal {
  return storeFull(destination, `${where} is short of memory, and takes only workers that drain a queue`);
}
