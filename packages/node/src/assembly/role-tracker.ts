import type { MasterWait, NodeRole } from '@lockstep/api';
import type { Clock, NodeId } from '@lockstep/kernel';
import type { LeadershipState, ReplicatedLog, ReplicatedLogStatus } from '@lockstep/raft-log';

import type { ClientServer } from '../clients/client-server.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';
import { SiteRole } from '../standby/site-role.ts';
import { nodeRole, ownMemberRole, siteRoleOf } from '../status/node-status.ts';

type RoleObserver = (role: NodeRole, master: NodeId | null) => void;

interface RoleParts {
  readonly clock: Clock;
  readonly runner: BrokerRunner;
  readonly clients: ClientServer;
  /** Null until the log is open. */
  readonly openedLog: () => ReplicatedLog | null;
}

/**
 * Knows what the node is at present, such as master, slave or standby member. The role has two sources: the elections
 * of the log, and whether the node's site serves clients.
 */
export class RoleTracker {
  readonly #parts: RoleParts;
  readonly #siteRole: SiteRole;
  readonly #observers: RoleObserver[] = [];
  #leadership: LeadershipState | null = null;
  #reported: { readonly role: NodeRole; readonly master: NodeId | null } = { role: 'candidate', master: null };

  constructor(parts: RoleParts) {
    const { clock, runner, clients } = parts;
    this.#parts = parts;
    this.#siteRole = new SiteRole({
      monotonicMs: () => clock.monotonicMs(),
      endSessions: async (boundMs) => {
        await clients.finishConnections(clock.monotonicMs());
        await runner.closeSessions(boundMs);
      },
      follow: (leadership) => runner.leadershipChanged(leadership),
    });
  }

  /** Null until the log has reported one. */
  get leadership(): LeadershipState | null {
    return this.#leadership;
  }

  setLeadership(leadership: LeadershipState): void {
    this.#leadership = leadership;
    this.#siteRole.leadershipChanged(leadership);
  }

  setSite(status: ReplicatedLogStatus): void {
    const { runner, clients } = this.#parts;
    const hasServed = runner.masterOutage === null || clients.connections.open > 0;
    this.#siteRole.update(status, hasServed);
  }

  /** Returns how long this node's clients have waited for a master; null while there is one. */
  findMasterWait(log: ReplicatedLog): MasterWait | null {
    const { runner, clients } = this.#parts;
    const { masterOutage } = runner;
    if (masterOutage === null) return null;
    // A standby member does not attach to the master, so the time in that role does not count.
    if (siteRoleOf(log.status) !== null) return null;
    const forMs = Math.min(masterOutage.forMs, this.#siteRole.promotedMs);
    return { clients: clients.connections.open, ...masterOutage, forMs };
  }

  /** Opens or closes the ports for clients, as the role demands. */
  updateClientListeners(): void {
    const { clients, openedLog } = this.#parts;
    const status = openedLog()?.status ?? null;
    const isMaster = this.#leadership?.leading === true;
    clients.update(status, isMaster, this.#siteRole.isLeaving);
  }

  onChange(observer: RoleObserver): void {
    this.#observers.push(observer);
  }

  /** Tells the observers of a new role or master. They do not hear of every step of an election. */
  report(): void {
    const role = this.#findRole();
    const master = role === 'candidate' ? null : (this.#leadership?.leader ?? null);
    if (role === this.#reported.role && master === this.#reported.master) return;
    this.#reported = { role, master };
    for (const observer of this.#observers) observer(role, master);
  }

  #findRole(): NodeRole {
    const status = this.#parts.openedLog()?.status;
    if (status === undefined) return nodeRole(null, this.#leadership);
    return siteRoleOf(status) ?? nodeRole(status.raft, this.#leadership, ownMemberRole(status));
  }
}
