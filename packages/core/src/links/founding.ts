/**
 * A note that a broker was set up with empty data (ADR 0055), as a new cluster under its old id. A broker's
 * *incarnation* is a number that rises each time it loses data. The replicated state has two kinds of such notes:
 *
 * - One about this broker, which tells others its first incarnation.
 * - One for each *forward queue*, in which topic messages wait for another broker, if that broker has returned empty.
 *   For example, Lyon returns as incarnation 150 when this log is at position 900. The note for /forward/lyon then has
 *   these two numbers, and the older messages are kept in case Lyon's former data comes back.
 */
export interface Founding {
  /** The forward queue, or `ownFounding`. */
  readonly name: string;
  /** The first incarnation of the new cluster. In a log entry, 0 deletes the note. */
  readonly incarnation: number;
  /** The messages up to this log position are for the former cluster. */
  readonly through: number;
}

/** The name of the note about this broker. No queue has that name. */
export const ownFounding = '';

export function setFounding(foundings: Map<string, Founding>, founding: Founding): void {
  if (founding.incarnation === 0) foundings.delete(founding.name);
  else foundings.set(founding.name, founding);
}
