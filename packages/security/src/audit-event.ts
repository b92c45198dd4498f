/** An administrative action, done or refused, or a refused login. */
export interface AuditEvent {
  /** Example: `purge`. See docs/reference/events.md. */
  readonly action: string;
  /** The user; null if not logged in, or if no login was required. */
  readonly user: string | null;
  /** Address of the client; null for a signal on this machine. */
  readonly address: string | null;
  /**
   * The affected destination, member, link or connection, or the listener of a login; null for the whole broker or
   * node.
   */
  readonly subject: string | null;
  /** The virtual host that the request has named. */
  readonly host?: string | undefined;
  /** `failed`: the action may have taken effect, completely or in part. */
  readonly result: 'done' | 'refused' | 'failed';
  /** Reason why the action was refused or failed. */
  readonly reason?: string | undefined;
  /** Target queue of moved messages. */
  readonly to?: string | undefined;
  /** Number of affected messages. */
  readonly messages?: number | undefined;
  /** The new revision of the broker's settings, and its differences to the one before. */
  readonly revision?: number | undefined;
  readonly changes?: string | undefined;
}
