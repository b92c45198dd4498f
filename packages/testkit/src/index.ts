/**
 * Shared test utilities: seeded random numbers; a simulated world (time, processes, disks, networks) whose runs are
 * reproducible from a seed; and compliance suites for simulated and real ports. No shipped package imports this one. Of
 * the real host it uses only the queues of microtasks, ticks and turns.
 */
export { SimDevice } from './disk/sim-device.ts';
export type { DiskFault, DiskOperation, SimFile } from './disk/sim-device.ts';
export { SimDisk } from './disk/sim-disk.ts';
export type { DiskScheduler } from './disk/sim-disk.ts';
export { FakeConnection } from './network/fake-connection.ts';
export type { SimLink } from './network/sim-link.ts';
export { SimNetwork, SimWires } from './network/sim-network.ts';
export { EventQueue } from './event-queue.ts';
export type { QueuedEvent } from './event-queue.ts';
export { fc } from './properties.ts';
export { isShortRun } from './short-run.ts';
export { hashText, SimRandom } from './random.ts';
export { HostClock, SimClock } from './sim-clock.ts';
export { SimHost, SimProcess, SimWorld } from './sim-world.ts';
export { Simulation } from './simulation.ts';
export type { EventOwner, ScheduledEvent } from './simulation.ts';
export { clockCompliance, randomCompliance } from './compliance/clock.ts';
export { connectionCompliance } from './compliance/connection.ts';
export { diskCompliance } from './compliance/disk.ts';
export { networkCompliance } from './compliance/network.ts';
export type { NetworkSetup } from './compliance/network.ts';
export { startRecording, Recorder } from './compliance/recorder.ts';
export type { RecordedConnection } from './compliance/recorder.ts';
export { concatBytes, patternBytes, assertSameBytes } from './compliance/port-setup.ts';
export type { MakePortSetup, Runner, PortSetup } from './compliance/port-setup.ts';
export { SimMemory } from './sim-memory.ts';
