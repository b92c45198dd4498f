import type { Clock, LogPosition, Logger, NodeId } from '@lockstep/kernel';
import type { RaftStatus } from '../../node/types.ts';
import type { DurableSnapshot } from '../compaction/compaction.ts';
import { DiskLimits } from './disk-limits.ts';
import type { DiskState, DiskUsage } from './disk-limits.ts';
import type { ReservedDisk } from './reserved-disk.ts';
import { SlowDiskMonitor } from './slow-disk-monitor.ts';
import type { ReplicatedLogSettings } from '../replicated-log-options.ts';
import type { Storage } from '../storage-types.ts';
import { StoreMaintenance } from '../compaction/store-maintenance.ts';

export interface DiskMaintenancePorts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly disk: ReservedDisk;
  readonly storage: Storage;
  /** See `ReplicatedLog.readPayloads`. */
  readonly readPayloads: (positions: readonly LogPosition[]) => Promise<unknown>;
  /** Called when the disk is slow, unless `onSlow` has set another handler. */
  readonly transferLeadership: (to: NodeId) => void;
  readonly failed: (error: unknown) => void;
}

/** State of the disk, for the users of the log. */
export interface DiskReport {
  readonly state: DiskState;
  /** Null: not measured yet. */
  readonly usage: DiskUsage | null;
  /** The listener is called after each change of the pressure. */
  onChange(listener: (state: DiskState) => void): void;
  /** Sets the handler that replaces `transferLeadership(to)` when this member leads and its disk is too slow. */
  onSlow(handler: (to: NodeId) => void): void;
}

/** Watches the disk's usage and speed, and runs compaction and the scrubber. */
export class DiskMaintenance implements DiskReport {
  readonly limits: DiskLimits;
  readonly #settings: ReplicatedLogSettings;
  readonly #ports: DiskMaintenancePorts;
  readonly #slowDisk: SlowDiskMonitor;
  #transferLeadership: (to: NodeId) => void;
  #storeMaintenance: StoreMaintenance | null = null;

  constructor(settings: ReplicatedLogSettings, ports: DiskMaintenancePorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.limits = new DiskLimits(settings, { ...ports, ownBytes: () => ports.storage.diskBytes });
    this.#slowDisk = new SlowDiskMonitor(settings.slowDiskMs ?? settings.electionMs / 2, {
      log: ports.log,
      transferLeadership: (to) => this.#transferLeadership(to),
    });
    this.#transferLeadership = ports.transferLeadership;
  }

  get state(): DiskState {
    return this.limits.state;
  }

  get usage(): DiskUsage | null {
    return this.limits.usage;
  }

  onChange(listener: (state: DiskState) => void): void {
    this.limits.onChange(listener);
  }

  onSlow(handler: (to: NodeId) => void): void {
    this.#transferLeadership = handler;
  }

  tick(status: RaftStatus | null): void {
    if (status !== null) this.#slowDisk.tick(status, this.#ports.clock.monotonicMs());
  }

  /** Starts compaction and scrubbing. */
  startMaintenance(durableSnapshot: () => DurableSnapshot): void {
    const { storage } = this.#ports;
    this.#storeMaintenance = new StoreMaintenance(this.#settings, {
      ...this.#ports,
      files: storage.records,
      checkLog: (pace) => storage.checkLog(pace),
      checkSnapshot: (pace) => storage.checkSnapshot(pace),
      durableSnapshot,
    });
    this.#storeMaintenance.start();
  }

  /** Called when a newer snapshot is on disk. */
  wakeMaintenance(): void {
    this.#storeMaintenance?.wake();
  }

  /** The disk is nearly full. */
  get isDiskNearlyFull(): boolean {
    return this.limits.state.pressure === 'hard';
  }

  /** Resolves when all work has ended. */
  async stop(): Promise<void> {
    await Promise.all([this.limits.stop(), this.#storeMaintenance?.stop()]);
  }
}
