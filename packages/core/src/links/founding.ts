/**
 * A note that a broker was *founded*: set up with empty data, as a new cluster under its old id (ADR 0055). A broker's
 * *incarnation* is a number that rises each time it loses data. The replicated state has two kinds of such notes:
 *
 * - One note about this broker, from which other brokers learn its first incarnation.
 * - One note for each other broker that has returned empty. It has the name of that broker's *forward queue*, in which
 *   topic messages wait for the broker.
 *
 * For example, Lyon returns empty as incarnation 150 when this broker's log is at position 900. The note /forward/lyon
 * then has `incarnation` 150 and `through` 900. The messages up to position 900 are kept in case Lyon's former data
 * comes back.
 */
export interface Founding {
  /** Identifies the note: the name of a forward queue, or `ownFounding`. */
  readonly name: string;
  /** The first incarnation of the new cluster, or `deletesNote`. */
  readonly incarnation: number;
  /** The messages up to this log position are for the former cluster. */
  readonly through: number;
}

/** The name of the note about this broker. No queue has that name. */
export const ownFounding = '';

/** In a log entry, this value in place of an incarnation deletes the note. */
const deletesNote = 0;

export function setFounding(foundings: Map<string, Founding>, founding: Founding): void {
  if (founding.incarnation === deletesNote) foundings.delete(founding.name);
  else foundings.set(founding.name, founding);
}
