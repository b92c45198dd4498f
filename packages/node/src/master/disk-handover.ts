import type { Clock, Logger, NodeId, Timer } from '@lockstep/kernel';
import { followsLog } from '@lockstep/raft-log';
import type { DiskState } from '@lockstep/raft-log';

import type { AskingNode } from '../requests/node-requests.ts';

type Pressure = DiskState['pressure'];

/**
 * How long the master waits with a full disk before it transfers mastership. Consumers or an operator may free space
 * meanwhile.
 */
const delayMs = 10_000;
/** Time between two attempts while no other disk has space. */
const retryMs = 30_000;
const suitable: readonly string[] = ['none', 'soft'] satisfies readonly Pressure[];

export interface DiskHandoverPorts extends AskingNode {
  readonly clock: Clock;
  readonly log: Logger;
  /** Whether this node is the master. */
  readonly isMaster: () => boolean;
  /** The pressure on this node's disk. */
  readonly pressure: () => Pressure;
  readonly transfer: (to: NodeId) => Promise<void>;
}

/**
 * Transfers mastership from a full or slow disk to a member whose disk has space. A master with a full disk
 * refuses SENDs even if a majority has room.
 */
export class DiskHandover {
  readonly #ports: DiskHandoverPorts;
  #timer: Timer | null = null;

  constructor(ports: DiskHandoverPorts) {
    this.#ports = ports;
    ports.requests.diskPressure.serve(() => ({ pressure: ports.pressure() }));
  }

  /** Call it when the pressure on this node's disk or the master has changed. */
  update(): void {
    if (!this.#isNeeded) this.stop();
    else if (this.#timer === null) this.#startTimer(delayMs);
  }

  /**
   * Transfers mastership because this master's disk is slow. `best`: the member whose log is closest to the master's.
   */
  async leaveSlowDisk(best: NodeId): Promise<void> {
    const { log, transfer } = this.#ports;
    const pressures = await this.#askOthers();
    // A member without an answer counts as suitable.
    if (suitable.includes(pressures.get(best) ?? 'none')) return transfer(best);
    const other = findSuitable(pressures);
    if (other !== null) return transfer(other);
    log.warn('the disks of the other members are full: this node stays master');
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  get #isNeeded(): boolean {
    return this.#ports.isMaster() && this.#ports.pressure() === 'hard';
  }

  #startTimer(ms: number): void {
    this.#timer = this.#ports.clock.setTimer(ms, () => void this.#leaveFullDisk());
  }

  async #leaveFullDisk(): Promise<void> {
    const { log, transfer } = this.#ports;
    const to = findSuitable(await this.#askOthers());
    if (!this.#isNeeded) return this.stop();
    this.#startTimer(retryMs);
    if (to === null) return;
    log.warn(`the disk is full: transferring mastership to node ${to}, whose disk has space`);
    await transfer(to);
  }

  /** Returns the pressure on the disks of the members that could be master, those with the most log entries first. */
  async #askOthers(): Promise<ReadonlyMap<NodeId, string | undefined>> {
    const { node, members, requests } = this.#ports;
    const others = members()
      .filter((one) => one.id !== node && one.part === 'voter' && followsLog(one))
      .toSorted((a, b) => (a.lag ?? Infinity) - (b.lag ?? Infinity));
    const answers = await Promise.all(
      others.map(async ({ id }) => [id, (await requests.diskPressure.ask(id)).reply?.pressure] as const),
    );
    return new Map(answers);
  }
}

function findSuitable(pressures: ReadonlyMap<NodeId, string | undefined>): NodeId | null {
  for (const wanted of suitable) for (const [id, pressure] of pressures) if (pressure === wanted) return id;
  return null;
}
