import type { LeadershipState, ReplicatedLogStatus } from '@lockstep/raft-log';

/** How long the clients' last requests may take when a voter becomes a standby member. */
const answersWaitMs = 5000;

export interface SiteRolePorts {
  readonly monotonicMs: () => number;
  /** Ends the sessions in order, and resolves when the master has answered them or after `boundMs`. */
  readonly endSessions: (boundMs: number) => Promise<void>;
  /** Tells the `BrokerRunner` which master to attach to. */
  readonly follow: (leadership: Pick<LeadershipState, 'leading' | 'leader'>) => void;
}

/**
 * Keeps a standby member from attaching to the master, because the master waits for all attached nodes to confirm each
 * topic message. In a planned switch of sites, a voter becomes a standby member while it has clients. That node stays
 * attached until it has ended their sessions, so that their unacknowledged messages return to the queues at once.
 */
export class SiteRole {
  readonly #ports: SiteRolePorts;
  #leadership: Pick<LeadershipState, 'leading' | 'leader'> = { leading: false, leader: null };
  #state: 'serving' | 'leaving' | 'standby' = 'serving';
  #departures = 0;
  #promotedAtMs = -Infinity;

  constructor(ports: SiteRolePorts) {
    this.#ports = ports;
  }

  /** Whether sessions are being ended in order. */
  get isLeaving(): boolean {
    return this.#state === 'leaving';
  }

  /** The time since this node ceased to be a standby member. Its wait for a master counts only from then. */
  get promotedMs(): number {
    return Math.round(this.#ports.monotonicMs() - this.#promotedAtMs);
  }

  leadershipChanged(leadership: LeadershipState): void {
    this.#leadership = leadership;
    this.#follow();
  }

  /** `hasServed`: clients may have had sessions with a master since the start. */
  update({ site }: Pick<ReplicatedLogStatus, 'site'>, hasServed: boolean): void {
    const isStandby = (site?.standby ?? null) !== null;
    if (isStandby === (this.#state !== 'serving')) return;
    if (!isStandby) this.#promotedAtMs = this.#ports.monotonicMs();
    this.#state = isStandby ? (hasServed ? 'leaving' : 'standby') : 'serving';
    if (this.#state === 'leaving') void this.#leave(++this.#departures);
    else this.#follow();
  }

  async #leave(departure: number): Promise<void> {
    await this.#ports.endSessions(answersWaitMs);
    if (this.#state !== 'leaving' || departure !== this.#departures) return;
    this.#state = 'standby';
    this.#follow();
  }

  #follow(): void {
    const isDetached = this.#state === 'standby' && !this.#leadership.leading;
    this.#ports.follow(isDetached ? { leading: false, leader: null } : this.#leadership);
  }
}
