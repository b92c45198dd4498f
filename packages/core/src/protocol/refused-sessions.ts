/**
 * The sessions of a node that had a message or a transaction refused, each with the last refused number, in the order
 * of these numbers. Higher numbers of such a session are refused as well. An entry is removed once the node has learned
 * of the refusal and nothing more of the session can arrive.
 */
export type RefusedSessions = Map<number, number>;

/** Refuses the session's commands up to `through`, which is above all earlier numbers. */
export function noteRefused(refused: RefusedSessions, session: number, through: number): void {
  refused.delete(session);
  refused.set(session, through);
}

/** `lastCompleted`: as in `NodeMessage`. */
export function removeCompletedRefusals(refused: RefusedSessions, lastCompleted: number): void {
  for (const [session, through] of refused) {
    if (through > lastCompleted) return;
    refused.delete(session);
  }
}

/** Added to the key of a session whose requests are independent (`beginIndependent`). No counter reaches it. */
export const independentKeyBase: number = 2 ** 40;

/**
 * The key under which a refusal up to the number `through` is noted. For a session with independent requests, the
 * result is a key that no session has. The refusal is then still recorded, but does not affect the session's later
 * requests.
 */
export function refusalKeyOf(session: number, through: number): number {
  return session < independentKeyBase ? session : 2 * independentKeyBase + through;
}
