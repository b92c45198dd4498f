import { storedFormats } from '@lockstep/core';
import type { Broker, BrokerEffect } from '@lockstep/core';
import type { LogPosition } from '@lockstep/kernel';
import type { LeadershipState, ReplicatedLog, SnapshotRestore, StateMachine } from '@lockstep/raft-log';

import type { NodeLimits } from '../limits/node-limits.ts';
import type { BrokerRunner } from '../runner/broker-runner.ts';
import type { AppliedSettings } from '../settings/applied-settings.ts';
import type { NodeServices } from './node-services.ts';
import type { RoleTracker } from './role-tracker.ts';

/**
 * Replaces `NodeLimits.windowBytes` while disk space is short. Producers then send no faster than the slowest disk of a
 * majority writes.
 */
const windowUnderPressureBytes = 64 * 1024;

interface LogEventParts {
  readonly limits: NodeLimits;
  readonly broker: Broker;
  readonly runner: BrokerRunner;
  readonly appliedSettings: AppliedSettings;
  readonly role: RoleTracker;
}

/** Passes each event of the replicated log to the parts of the node that react to it. */
export class LogEvents {
  readonly #parts: LogEventParts;
  /** Null until `watch`. The log calls the state machine before that, while it opens. */
  #services: NodeServices | null = null;

  constructor(parts: LogEventParts) {
    this.#parts = parts;
  }

  /** Returns the receiver of committed entries, snapshots and changes of the master. */
  createStateMachine(): StateMachine {
    const { broker, runner, appliedSettings } = this.#parts;
    return {
      formats: storedFormats,
      apply: (commands, records) => {
        const applied = runner.apply(commands, records);
        appliedSettings.update();
        this.#services?.work.notifyProgress();
        if (broker.replica.removingHosts.length > 0) this.#services?.hostRemovals.continue();
        return applied;
      },
      snapshot: () => broker.replica.snapshot(),
      restore: (refersTo) => this.#restore(refersTo),
      leadershipChanged: (leadership) => this.#handleLeadership(leadership),
    };
  }

  /** Subscribes to the other events, once the log is open. */
  watch(log: ReplicatedLog, services: NodeServices): void {
    const { limits, runner, role } = this.#parts;
    this.#services = services;
    log.disk.onChange(({ pressure, reason }) => {
      if (pressure === 'none') runner.limitWindow(limits.windowBytes, '');
      else runner.limitWindow(windowUnderPressureBytes, reason ?? '');
      services.handover.update();
    });
    log.disk.onSlow((to) => void services.handover.leaveSlowDisk(to));
    log.onRemoved(() => role.updateClientListeners());
    log.onSiteChange(() => this.#handleSiteChange(log, services));
    // Another member has connected, for its own clients or with a link that another broker has opened to it.
    log.onChannel((connection, from, kind) => {
      if (kind === 'link') services.nodeLinks.accept(connection);
      else if (kind === 'host-link') services.nodeLinks.accept(connection, null);
      else runner.masterService.accept(connection, from);
    });
    log.dead.onDeath((member) => runner.masterService.handleNodeDeath(member));
    // The node may have started as a standby member.
    this.#handleSiteChange(log, services);
  }

  #restore(refersTo: (position: LogPosition) => void): SnapshotRestore {
    const { broker, runner, appliedSettings } = this.#parts;
    const restore = broker.restore(refersTo);
    return {
      write: (chunk) => restore.write(chunk),
      finish: () => {
        const effects: BrokerEffect[] = [];
        restore.finish(effects);
        appliedSettings.update();
        runner.restored(effects);
      },
    };
  }

  #handleLeadership(leadership: LeadershipState): void {
    const { role } = this.#parts;
    role.setLeadership(leadership);
    // A new master asks for the others' room at once, because their clients' SENDs arrive before its first check.
    if (leadership.role === 'leader') this.#services?.voterDisks.check();
    else this.#services?.voterDisks.clear();
    this.#services?.work.notifyProgress();
    this.#services?.hostRemovals.continue();
    this.#services?.handover.update();
    this.#services?.linkListener.followMaster();
    role.updateClientListeners();
    role.report();
  }

  #handleSiteChange({ status }: ReplicatedLog, services: NodeServices): void {
    const { role, appliedSettings } = this.#parts;
    role.setSite(status);
    if (status.site?.standby?.hasCaughtUp === true) {
      appliedSettings.update(true);
      // This standby member has just caught up. It asks at once which members have users, because it needs the answer
      // after a takeover, and the serving site may be lost before the next regular request.
      void services.memberUsers?.ask();
    }
    role.updateClientListeners();
    if (status.site !== undefined) role.report();
  }
}
