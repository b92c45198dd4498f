/**
 * The values of the header `error-code`, which every ERROR has, with their meanings as `docs/clients/errors.md` prints
 * them. A released code keeps its name and its meaning. Add one only if a program would act differently on it.
 *
 * A code tells no more than the text of its ERROR. For example, an unknown user and a wrong passcode have the same code.
 */
export const errorCodes = {
  'login-required': 'The client has sent no login, and the broker asks for one.',
  'login-refused': 'The broker does not accept the login, passcode, token or `host`.',
  'login-expired': 'The login of an open connection has ended, for example with its token. Log in again.',
  forbidden: 'The user lacks a permission.',
  'invalid-frame': 'The frame is malformed, has a bad header, or names an unknown transaction or message.',
  'invalid-destination': 'The name of the destination is invalid for this frame.',
  'invalid-selector': 'The selector is invalid.',
  unsupported: 'This version, its feature level, or this destination cannot do what the frame asks.',
  'not-found': 'The temporary destination, durable subscription or stream does not exist for this client.',
  'in-use': 'Another connection or consumer uses the queue or subscription.',
  'client-id-in-use': 'Another connection has the `client-id`.',
  'too-large': 'The frame, message or transaction exceeds a limit of size.',
  'limit-reached': 'The client has too many connections, subscriptions, transactions or temporary destinations.',
  'queue-full': 'A queue is at its limit. Try again later.',
  'broker-full': 'The broker or the virtual host lacks disk space or memory. Try again later.',
  unavailable: 'The node cannot serve the frame now. Try again, perhaps at another node.',
  'rolled-back': 'The transaction had no effect, and can be repeated.',
  'outcome-unknown': 'The frame may have taken effect. Repeat it with its `duplicate-id`.',
  'subscription-lost': 'A subscription cannot go on, and may have missed messages. Connect and subscribe again.',
  'timed-out': 'The client has sent no CONNECT or no heart-beat in time.',
  'link-closed': 'The broker ends a link. Only linked brokers get this code.',
} as const;

/** The cause of an ERROR, from its header `error-code`. Later versions may add codes. */
export type ErrorCode = keyof typeof errorCodes;
