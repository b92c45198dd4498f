import { assert, DiskError } from '@lockstep/kernel';
import type { Disk, DiskFile, DiskSpace } from '@lockstep/kernel';

import { SimRandom } from '../random.ts';
import type { EventOwner } from '../simulation.ts';
import type { FileNode } from './file-node.ts';
import { SimDevice } from './sim-device.ts';
import type { DiskOperation } from './sim-device.ts';

/** Calls `run` after the duration of the operation, or never if the process is dead by then. */
export type DiskScheduler = (operation: DiskOperation, run: () => void) => void;

function runImmediately(_operation: DiskOperation, run: () => void): void {
  queueMicrotask(run);
}

/**
 * A process's access to a `SimDevice`. Without a scheduler it answers without delay and needs no simulation, so
 * that a test can simply await it. Overlapping calls on one file, which the contract forbids, cause assertion errors.
 */
export class SimDisk implements Disk {
  readonly device: SimDevice;
  readonly #schedule: DiskScheduler;

  readonly #owner: EventOwner | null;

  constructor(
    device: SimDevice = new SimDevice(new SimRandom('disk')),
    schedule: DiskScheduler = runImmediately,
    owner: EventOwner | null = null,
  ) {
    this.device = device;
    this.#schedule = schedule;
    this.#owner = owner;
  }

  /** Whether the process that uses this disk is dead. Its operations are neither performed nor answered. */
  get isOwnerDead(): boolean {
    return this.#owner?.state === 'dead';
  }

  /**
   * A disk with the content after a power failure at this moment; see `SimDevice.crashClone`. It answers without delay.
   */
  crashClone(survival?: number): SimDisk {
    return new SimDisk(this.device.crashClone(survival));
  }

  list(directory: string): Promise<readonly string[]> {
    return this.perform('list', directory, () => this.device.list(directory));
  }

  makeDirectory(directory: string): Promise<void> {
    return this.perform('makeDirectory', directory, () => this.device.makeDirectory(directory));
  }

  open(path: string, mode: 'read' | 'update' | 'create'): Promise<DiskFile> {
    return this.perform('open', path, () => {
      const node = mode === 'create' ? this.device.create(path) : this.device.file(path, 'open');
      return new SimFile(this, node, path, mode !== 'read');
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.perform('rename', from, () => this.device.rename(from, to));
  }

  remove(path: string): Promise<void> {
    return this.perform('remove', path, () => this.device.remove(path));
  }

  syncDirectory(directory: string): Promise<void> {
    return this.perform('syncDirectory', directory, () => this.device.syncDirectory(directory));
  }

  space(): Promise<DiskSpace> {
    return this.perform('space', '.', () => {
      const { capacityBytes } = this.device;
      return { totalBytes: capacityBytes, freeBytes: Math.max(0, capacityBytes - this.device.usedBytes()) };
    });
  }

  /**
   * Performs the operation after its duration, unless a fault is injected. `onMisdirected`: the result of a read from
   * the wrong position.
   */
  perform<T>(operation: DiskOperation, path: string, act: () => T, hooks: PerformHooks<T> = {}): Promise<T> {
    const { device } = this;
    return new Promise((resolve, reject) => {
      const perform = (): void => {
        if (this.isOwnerDead || device.intercept?.(operation, path) === true) return;
        device.onOperation?.(operation, path);
        const fault = device.takeFault(operation, path);
        if (fault !== null && fault.misdirected !== true) {
          hooks.onFault?.();
          reject(new DiskError(fault.code ?? 'EIO', operation, path));
          return;
        }
        try {
          resolve(fault === null || hooks.onMisdirected === undefined ? act() : hooks.onMisdirected());
        } catch (error) {
          reject(error);
        }
      };
      this.#schedule(operation, () => device.whenAnswering(perform));
    });
  }
}

interface PerformHooks<T> {
  readonly onFault?: () => void;
  readonly onMisdirected?: () => T;
}

class SimFile implements DiskFile {
  readonly #disk: SimDisk;
  readonly #node: FileNode;
  readonly #path: string;
  readonly #isWritable: boolean;
  #isOpen = true;
  #isBusy = false;

  constructor(disk: SimDisk, node: FileNode, path: string, writable: boolean) {
    this.#disk = disk;
    this.#node = node;
    this.#path = path;
    this.#isWritable = writable;
  }

  size(): Promise<number> {
    return this.#disk.perform('size', this.#path, () => {
      this.#check('size', false);
      return this.#node.current.length;
    });
  }

  read(into: Uint8Array, position: number): Promise<number> {
    const from = (at: number): number => {
      this.#check('read', false);
      return this.#node.current.read(into, at);
    };
    const readElsewhere = (): number => {
      const { device } = this.#disk;
      device.misdirectedReads++;
      return from(device.random.below(this.#node.current.length + 1));
    };
    return this.#disk.perform('read', this.#path, () => from(position), { onMisdirected: readElsewhere });
  }

  write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    return this.#runExclusively('write', true, () => {
      const finish = this.#disk.device.beginWrite(this.#node, chunks, position);
      const act = (): void => {
        let length = 0;
        for (const chunk of chunks) length += chunk.length;
        if (finish(false) < length) throw new DiskError('ENOSPC', 'write', this.#path);
      };
      return this.#disk.perform('write', this.#path, act, { onFault: () => void finish(true) });
    });
  }

  async writeSynced(chunks: readonly Uint8Array[], position: number): Promise<void> {
    await this.write(chunks, position);
    await this.sync();
  }

  truncate(length: number): Promise<void> {
    return this.#runExclusively('truncate', true, () =>
      this.#disk.perform('truncate', this.#path, () => this.#node.truncate(length)),
    );
  }

  sync(): Promise<void> {
    return this.#runExclusively('sync', false, () => {
      const { device } = this.#disk;
      const change = this.#node.lastChange;
      const act = (): void => device.sync(this.#node, change);
      return this.#disk.perform('sync', this.#path, act, { onFault: () => this.#node.failSync(device.random) });
    });
  }

  close(): Promise<void> {
    return this.#runExclusively('close', false, () => {
      this.#isOpen = false;
      return this.#disk.perform('close', this.#path, () => {});
    });
  }

  #check(operation: DiskOperation, needsWrite: boolean): void {
    if (!this.#isOpen || (needsWrite && !this.#isWritable)) throw new DiskError('EBADF', operation, this.#path);
  }

  /** Runs an operation that must not overlap with another one. For a dead process it never starts. */
  async #runExclusively(operation: DiskOperation, needsWrite: boolean, work: () => Promise<void>): Promise<void> {
    if (this.#disk.isOwnerDead) return new Promise(() => {});
    this.#check(operation, needsWrite);
    assert(!this.#isBusy, `${operation} ${this.#path}: calls on one file overlap`);
    this.#isBusy = true;
    try {
      await work();
    } finally {
      this.#isBusy = false;
    }
  }
}
