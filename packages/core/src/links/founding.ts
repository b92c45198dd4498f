/**
 * A note that a broker was set up with empty data (ADR 0055). The state has such a note for this broker itself. It also
 * has one for each forward queue whose broker has returned with empty data, while the queue keeps messages for that
 * broker's former cluster.
 */
export interface Founding {
  /** The forward queue, or `ownFounding`. */
  readonly name: string;
  /** The first incarnation of the new cluster. In a log entry, 0 deletes the note. */
  readonly incarnation: number;
  /** The messages up to this log position are for the former cluster. */
  readonly through: number;
}

export const ownFounding = '';

export function setFounding(foundings: Map<string, Founding>, founding: Founding): void {
  if (founding.incarnation === 0) foundings.delete(founding.name);
  else foundings.set(founding.name, founding);
}
