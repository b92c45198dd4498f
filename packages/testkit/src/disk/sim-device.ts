import { DiskError } from '@lockstep/kernel';

import type { SimRandom } from '../random.ts';
import { FileNode, joinChunks, sectorBytes } from './file-node.ts';
import type { PendingWrite } from './file-node.ts';
import { DirectoryNode, NameTree } from './name-tree.ts';
import type { TreeNode } from './name-tree.ts';

export type DiskOperation =
  | 'list'
  | 'makeDirectory'
  | 'open'
  | 'rename'
  | 'remove'
  | 'syncDirectory'
  | 'space'
  | 'size'
  | 'read'
  | 'write'
  | 'truncate'
  | 'sync'
  | 'close';

/** An injected fault. */
export interface DiskFault {
  readonly operation: DiskOperation;
  /** Only paths that contain this text; default: all paths. */
  readonly path?: string;
  /** Default `EIO`. */
  readonly code?: string;
  /** Number of failures; default 1. */
  readonly times?: number;
  /** The read does not fail, but returns data from another position in the file. */
  readonly misdirected?: boolean;
}

/** A file, as shown to tests that inject damage. */
export interface SimFile {
  readonly path: string;
  readonly length: number;
}

interface ActiveFault extends DiskFault {
  left: number;
}

interface WriteInProgress {
  readonly node: FileNode;
  readonly pending: PendingWrite;
}

function partsOf(path: string, operation: DiskOperation): string[] {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (path.startsWith('/') || parts.includes('..')) throw new DiskError('EINVAL', operation, path);
  return parts;
}

/** An interrupted write ends at a sector boundary, because the system copies whole pages and sectors are atomic. */
function toWholeSectors(position: number, done: number, length: number): number {
  if (done >= length) return length;
  return Math.max(0, Math.floor((position + done) / sectorBytes) * sectorBytes - position);
}

/**
 * The storage device of simulated disks: its content, what of it is durable, and injected faults. All calls
 * take effect immediately; `SimDisk` adds the delays.
 */
export class SimDevice {
  readonly random: SimRandom;
  /** `sync` and `syncDirectory` report success without making anything durable, to prove that tests detect it. */
  lieAboutSync = false;
  /** Factor for all delays. */
  delayFactor = 1;
  /**
   * The exact duration of each sync, for a disk with constant speed. Null: durations vary like those of other
   * operations.
   */
  syncMs: number | null = null;
  /** Capacity for file contents, in bytes. Names need no space. */
  capacityBytes: number = Infinity;
  /** While true, no operation is performed or answered; see `whenAnswering`. */
  #isHanging = false;
  #pendingOperations: (() => void)[] = [];
  /** Called for each operation that is performed. */
  onOperation: ((operation: DiskOperation, path: string) => void) | null = null;
  /** Writes that failed because the device was full. */
  refusedWrites = 0;
  /** Reads that returned data from another position. */
  misdirectedReads = 0;
  #occurredFaults = 0;
  /** Called before each operation. If it returns true, the process dies there and the operation is not performed. */
  intercept: ((operation: DiskOperation, path: string) => boolean) | null = null;
  #tree: NameTree;
  #faults: ActiveFault[] = [];
  readonly #writesInProgress = new Set<WriteInProgress>();
  #clones = 0;

  constructor(random: SimRandom, tree: NameTree = new NameTree()) {
    this.random = random;
    this.#tree = tree;
  }

  /** Injects a fault, which remains active until it has occurred `times` times. */
  fail(fault: DiskFault): void {
    this.#faults.push({ ...fault, left: fault.times ?? 1 });
  }

  /** Operations that failed because of an injected fault or a full device. */
  get failures(): number {
    return this.#occurredFaults + this.refusedWrites;
  }

  clearFaults(): void {
    this.#faults = [];
  }

  /** Flips bits of a stored byte; by default the lowest. */
  rot(path: string, offset: number, mask = 1): void {
    this.file(path, 'read').rot(offset, mask);
  }

  /** Damaged bytes in all files that have a name. */
  get rottenBytes(): number {
    let sum = 0;
    this.#eachFile(({ node }) => (sum += node.rottenBytes));
    return sum;
  }

  /** All files, sorted by path. */
  get files(): readonly SimFile[] {
    const files: SimFile[] = [];
    this.#eachFile(({ path, node }) => files.push({ path, length: node.current.length }));
    return files.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  }

  /**
   * The number of changes that are not durable, over the files in the directory whose names have that beginning and
   * ending.
   */
  unsyncedChanges(directory: string, beginning: string, ending: string): number {
    const found = this.#find(partsOf(directory, 'list'));
    if (found?.type !== 'directory') return 0;
    let sum = 0;
    for (const [name, node] of found.current)
      if (node.type === 'file' && name.startsWith(beginning) && name.endsWith(ending)) sum += node.unsyncedChanges;
    return sum;
  }

  /** Whether any file has changes that are not durable. */
  get hasUnsyncedChanges(): boolean {
    let found = false;
    this.#eachFile(({ node }) => (found ||= node.unsyncedChanges > 0));
    return found;
  }

  get isHanging(): boolean {
    return this.#isHanging;
  }

  /** A hanging disk answers nothing. When it recovers, it performs all pending operations in order. */
  set isHanging(hanging: boolean) {
    this.#isHanging = hanging;
    if (hanging) return;
    const waiting = this.#pendingOperations;
    this.#pendingOperations = [];
    for (const again of waiting) again();
  }

  /** Calls `act` immediately, or when the disk recovers. */
  whenAnswering(act: () => void): void {
    if (this.#isHanging) this.#pendingOperations.push(act);
    else act();
  }

  /** The whole file, as readers see it. */
  contentOf(path: string): Uint8Array {
    const { current } = this.file(path, 'read');
    const bytes = new Uint8Array(current.length);
    current.read(bytes, 0);
    return bytes;
  }

  /**
   * The device after a power failure at this moment; this device stays unchanged. Synced data is
   * intact. Unsynced sectors and names survive individually, in any combination, with the probability `survival`. By
   * default the probability is random, often 0 or 1. The clone has no faults and default settings, except for
   * `lieAboutSync`, capacity and delays.
   */
  crashClone(survival?: number, random: SimRandom = this.random.fork(`crash ${this.#clones++}`)): SimDevice {
    const share = survival ?? random.pick([0, 1, random.fraction(), random.fraction()]);
    const clone = new SimDevice(random.fork('device'), this.#tree.survivor(share, random));
    clone.lieAboutSync = this.lieAboutSync;
    clone.delayFactor = this.delayFactor;
    clone.syncMs = this.syncMs;
    clone.capacityBytes = this.capacityBytes;
    return clone;
  }

  /**
   * Called when the process that uses this device is killed: a random part of each write in progress has been
   * performed.
   */
  abandonWrites(random: SimRandom): void {
    for (const { node, pending } of this.#writesInProgress) {
      node.writesInProgress.delete(pending);
      const bytes = joinChunks(pending.chunks);
      const share = random.pick([0, 1, random.fraction()]);
      const done = toWholeSectors(pending.position, Math.floor(bytes.length * share), bytes.length);
      if (done > 0) node.write(bytes.subarray(0, done), pending.position);
    }
    this.#writesInProgress.clear();
  }

  /** Returns the fault for this operation, if any, and counts its occurrence. */
  takeFault(operation: DiskOperation, path: string): DiskFault | null {
    const fault = this.#faults.find((one) => one.operation === operation && path.includes(one.path ?? ''));
    if (fault === undefined) return null;
    this.#occurredFaults++;
    if (--fault.left <= 0) this.#faults = this.#faults.filter((one) => one !== fault);
    return fault;
  }

  /**
   * Starts a write, which remains in progress until the returned function is called with its success or failure. That
   * function writes the chunks' current content and returns the number of written bytes: all, as many as fit on the
   * device, or some after a failure.
   */
  beginWrite(node: FileNode, chunks: readonly Uint8Array[], position: number): (failed: boolean) => number {
    const pending: PendingWrite = { chunks, position };
    const started: WriteInProgress = { node, pending };
    this.#writesInProgress.add(started);
    node.writesInProgress.add(pending);
    return (failed) => {
      this.#writesInProgress.delete(started);
      node.writesInProgress.delete(pending);
      const bytes = joinChunks(chunks);
      const count = failed
        ? toWholeSectors(position, this.random.below(bytes.length + 1), bytes.length)
        : this.#fittingBytes(node, position, bytes.length);
      if (!failed && count < bytes.length) this.refusedWrites++;
      if (count > 0) node.write(bytes.subarray(0, count), position);
      return count;
    };
  }

  sync(node: FileNode, upToChange: number): void {
    if (!this.lieAboutSync) node.syncUpTo(upToChange);
  }

  file(path: string, operation: DiskOperation): FileNode {
    const node = this.#find(partsOf(path, operation));
    if (node === undefined) throw new DiskError('ENOENT', operation, path);
    if (node.type !== 'file') throw new DiskError('EISDIR', operation, path);
    return node;
  }

  create(path: string): FileNode {
    const { directory, name } = this.#placeOf(path, 'open');
    if (directory.current.has(name)) throw new DiskError('EEXIST', 'open', path);
    const node = new FileNode();
    this.#tree.enter(directory, name, node);
    return node;
  }

  list(path: string): string[] {
    const node = this.#find(partsOf(path, 'list'));
    if (node === undefined) return [];
    if (node.type !== 'directory') throw new DiskError('ENOTDIR', 'list', path);
    return [...node.current.keys()];
  }

  makeDirectory(path: string): void {
    let directory = this.#tree.root;
    for (const name of partsOf(path, 'makeDirectory')) {
      let node = directory.current.get(name);
      if (node === undefined) {
        node = new DirectoryNode();
        this.#tree.enter(directory, name, node);
      }
      if (node.type !== 'directory') throw new DiskError('EEXIST', 'makeDirectory', path);
      directory = node;
    }
  }

  rename(from: string, to: string): void {
    const source = this.#placeOf(from, 'rename');
    const node = source.directory.current.get(source.name);
    if (node === undefined) throw new DiskError('ENOENT', 'rename', from);
    const target = this.#placeOf(to, 'rename');
    const replaced = target.directory.current.get(target.name);
    if (replaced === node) return;
    if (replaced?.type === 'directory') throw new DiskError('EISDIR', 'rename', to);
    this.#tree.move(node, source, target);
  }

  remove(path: string): void {
    const parts = partsOf(path, 'remove');
    const name = parts.pop();
    const directory = this.#find(parts);
    if (name === undefined) throw new DiskError('EISDIR', 'remove', path);
    if (directory?.type !== 'directory') return;
    const node = directory.current.get(name);
    if (node === undefined) return;
    if (node.type === 'directory') throw new DiskError('EISDIR', 'remove', path);
    this.#tree.leave(directory, name, node);
  }

  syncDirectory(path: string): void {
    const node = this.#find(partsOf(path, 'syncDirectory'));
    if (node === undefined) throw new DiskError('ENOENT', 'syncDirectory', path);
    if (node.type !== 'directory') throw new DiskError('ENOTDIR', 'syncDirectory', path);
    if (!this.lieAboutSync) this.#tree.sync(node);
  }

  /** Space used by files that have a name. */
  usedBytes(): number {
    let sum = 0;
    this.#eachFile(({ node }) => (sum += node.current.allocatedBytes));
    return sum;
  }

  #eachFile(visit: (file: { readonly path: string; readonly node: FileNode }) => void): void {
    const walk = (node: TreeNode, path: string): void => {
      if (node.type === 'file') visit({ path, node });
      else for (const [name, below] of node.current) walk(below, path === '' ? name : `${path}/${name}`);
    };
    walk(this.#tree.root, '');
  }

  #fittingBytes(node: FileNode, position: number, length: number): number {
    if (this.capacityBytes === Infinity) return length;
    const free = this.capacityBytes - this.usedBytes();
    if (node.current.growthBytes(position, length) <= free) return length;
    let fits = 0;
    while (fits < length && node.current.growthBytes(position, fits + 1) <= free) fits++;
    return fits;
  }

  #find(parts: readonly string[]): TreeNode | undefined {
    let node: TreeNode = this.#tree.root;
    for (const name of parts) {
      if (node.type !== 'directory') return undefined;
      const below: TreeNode | undefined = node.current.get(name);
      if (below === undefined) return undefined;
      node = below;
    }
    return node;
  }

  #placeOf(path: string, operation: DiskOperation): { directory: DirectoryNode; name: string } {
    const parts = partsOf(path, operation);
    const name = parts.pop();
    if (name === undefined) throw new DiskError('EISDIR', operation, path);
    const directory = this.#find(parts);
    if (directory === undefined) throw new DiskError('ENOENT', operation, path);
    if (directory.type !== 'directory') throw new DiskError('ENOTDIR', operation, path);
    return { directory, name };
  }
}
