import { assert } from '@lockstep/kernel';

import { SimDevice } from './disk/sim-device.ts';
import type { DiskOperation } from './disk/sim-device.ts';
import { SimDisk } from './disk/sim-disk.ts';
import { SimNetwork, SimWires } from './network/sim-network.ts';
import type { SimRandom } from './random.ts';
import { HostClock, SimClock } from './sim-clock.ts';
import { Simulation } from './simulation.ts';
import type { EventOwner } from './simulation.ts';

/** The usual minimum and maximum duration of disk operations, in milliseconds. */
const DISK_MS: Readonly<Record<DiskOperation, readonly [number, number]>> = {
  list: [0.01, 0.1],
  makeDirectory: [0.01, 0.1],
  open: [0.01, 0.1],
  rename: [0.01, 0.1],
  remove: [0.01, 0.5],
  syncDirectory: [0.2, 2],
  space: [0.01, 0.1],
  size: [0.005, 0.05],
  read: [0.01, 0.2],
  write: [0.01, 0.2],
  truncate: [0.01, 0.5],
  sync: [0.2, 2],
  close: [0.005, 0.05],
};

const slowSpellChance = 0.0005;
const slowSpellFactor = 40;

function isSync(operation: DiskOperation): boolean {
  return operation === 'sync' || operation === 'syncDirectory';
}

/** A running program on a host. After its death its ports have no effect. */
export class SimProcess implements EventOwner {
  readonly host: SimHost;
  readonly random: SimRandom;
  readonly clock: SimClock;
  readonly disk: SimDisk;
  readonly network: SimNetwork;
  #state: 'running' | 'paused' | 'dead' = 'running';
  #heldEvents: (() => void)[] = [];

  constructor(host: SimHost, wires: SimWires, random: SimRandom) {
    const { simulation } = host.world;
    const diskRandom = random.fork('disk');
    let slowUntilMs = 0;
    this.host = host;
    this.random = random.fork('program');
    this.clock = new SimClock(simulation, this, host.clock, random.fork('clock'));
    this.network = new SimNetwork(wires, this, host.name);
    const schedule = (operation: DiskOperation, run: () => void): void => {
      const [least, most] = DISK_MS[operation];
      let delayMs = diskRandom.between(least, most) * host.device.delayFactor;
      if (diskRandom.chance(slowSpellChance)) slowUntilMs = simulation.nowMs + diskRandom.between(10, 500);
      if (simulation.nowMs < slowUntilMs) delayMs *= slowSpellFactor;
      const { syncMs } = host.device;
      if (syncMs !== null) delayMs = isSync(operation) ? syncMs : DISK_MS[operation][0];
      simulation.schedule(delayMs, operation, this, run);
    };
    this.disk = new SimDisk(host.device, schedule, this);
  }

  get state(): 'running' | 'paused' | 'dead' {
    return this.#state;
  }

  deferUntilResumed(again: () => void): void {
    this.#heldEvents.push(again);
  }

  /** SIGSTOP: the process does not run, its connections stay open, and time continues. */
  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  /** SIGCONT: events that became due during the pause run now, in order. */
  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    const held = this.#heldEvents;
    this.#heldEvents = [];
    for (const again of held) again();
  }

  /** Called by the host, which also notifies the network and the disk. */
  end(): void {
    this.#state = 'dead';
    this.#heldEvents = [];
  }
}

/** A machine: a name on the network, a clock, a disk, and processes. */
export class SimHost {
  readonly world: SimWorld;
  readonly name: string;
  readonly clock: HostClock;
  readonly #wires: SimWires;
  readonly #random: SimRandom;
  #device: SimDevice;
  #processes: SimProcess[] = [];
  #starts = 0;
  #crashes = 0;
  #isPowered = true;

  constructor(world: SimWorld, wires: SimWires, name: string, random: SimRandom) {
    this.world = world;
    this.name = name;
    this.#wires = wires;
    this.#random = random;
    this.clock = new HostClock(world.simulation, random.fork('clock'));
    this.#device = new SimDevice(random.fork('device'));
  }

  /** The current disk of this machine. A crash replaces it by one with the surviving data. */
  get device(): SimDevice {
    return this.#device;
  }

  /** The running processes, in the order of their start. */
  get processes(): readonly SimProcess[] {
    return this.#processes;
  }

  /** Starts a process with the same disk and host name. Switches the power on if necessary. */
  start(): SimProcess {
    if (!this.#isPowered) {
      this.#isPowered = true;
      this.#wires.setPower(this.name, true);
    }
    const process = new SimProcess(this, this.#wires, this.#random.fork(`process ${++this.#starts}`));
    this.#processes.push(process);
    return process;
  }

  /**
   * SIGKILL: files keep all data written to them, synced or not, and a part of each write in progress. The system
   * closes the connections (peers get an end or a reset) and refuses new ones. Default: the process
   * started last.
   */
  kill(process: SimProcess | undefined = this.#processes.at(-1)): void {
    assert(process !== undefined && this.#processes.includes(process), `${this.name}: no such process`);
    const random = this.#random.fork(`kill ${++this.#crashes}`);
    this.#end(process, false);
    // This affects the writes of all processes on the host, so only one process per host may write.
    this.#device.abandonWrites(random);
  }

  /**
   * Stops the machine. A part of the unsynced data survives (see `SimDevice.crashClone`). `silent`: the power is off
   * until the next `start`, and peers are not notified. Otherwise the kernel shuts down in order and resets the
   * connections.
   */
  crash(options: { readonly survival?: number; readonly silent?: boolean } = {}): void {
    const silent = options.silent ?? false;
    for (const process of this.#processes.slice()) this.#end(process, silent);
    this.#device = this.#device.crashClone(options.survival, this.#random.fork(`crash ${++this.#crashes}`));
    if (silent) {
      this.#isPowered = false;
      this.#wires.setPower(this.name, false);
    }
  }

  /** Replaces the disk by `device`, or by an empty disk. No process may be running. */
  replaceDisk(device?: SimDevice): void {
    assert(this.#processes.length === 0, `${this.name}: its disk is in use`);
    this.#device = device ?? new SimDevice(this.#random.fork(`device ${++this.#crashes}`));
  }

  #end(process: SimProcess, silently: boolean): void {
    process.end();
    this.#processes = this.#processes.filter((one) => one !== process);
    this.#wires.removeOwner(process, silently);
  }
}

/** Hosts, the network between them, and simulated time, all derived from one seed. */
export class SimWorld {
  readonly simulation: Simulation;
  readonly wires: SimWires;
  readonly #hosts = new Map<string, SimHost>();

  constructor(seed: number | string) {
    this.simulation = new Simulation(seed);
    this.wires = new SimWires(this.simulation, this.simulation.random.fork('wires'));
  }

  /** Returns the host of that name and creates it if necessary. Its name is its address. */
  host(name: string): SimHost {
    let host = this.#hosts.get(name);
    if (host === undefined) {
      host = new SimHost(this, this.wires, name, this.simulation.random.fork(`host ${name}`));
      this.wires.addHost(name);
      this.#hosts.set(name, host);
    }
    return host;
  }
}
