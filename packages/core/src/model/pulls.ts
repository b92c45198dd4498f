/** How long a pull waits for a message, in milliseconds; 0: not at all; Infinity: for ever. `none` asks for nothing. */
export type PullWait = number | 'none';

/**
 * Why a pull has got nothing, although its queue has messages that nobody holds. `standby`: another consumer is
 * exclusive. `held`: the consumer must first settle a message, after a timeout or a suspected crash. `memory`: it must
 * settle some because its node is short of memory. The channel between nodes encodes a reason by its index.
 */
export const emptyReasons = ['paused', 'rate-limit', 'max-unacknowledged', 'standby', 'held', 'memory'] as const;
export type EmptyReason = (typeof emptyReasons)[number];
