/** Random runs of parts of this package, each from a seed, for tests that insert a bug and expect a violation. */
import { complaintOf } from './complaint.ts';
import type { Complaint } from './complaint.ts';
import { crashHistory } from './driver/compaction/crash-history.ts';
import { crashAndRecover } from './driver/storage/crash-run.ts';
import type { CrashRunOptions } from './driver/storage/crash-run.ts';
import { damageAndOpen } from './driver/storage/damage-run.ts';
import { SimCluster } from './node/sim-cluster.ts';
import type { World } from './node/world.ts';

export type { Complaint } from './complaint.ts';
/** The peer protocol, for tests that send damaged frames to a node. */
export { DialHandshake } from '../src/driver/peers/handshake.ts';
export { encodeMessage } from '../src/driver/peers/message-codec.ts';
export type { PeerMessage } from '../src/driver/peers/messages.ts';
export type { LocalIdentity } from '../src/driver/peers/peer-hello.ts';
export { PeerTransport } from '../src/driver/peers/peer-transport.ts';
export { parseRecordsOrNull } from '../src/driver/storage/index.ts';
export { meetWithoutLog } from './driver/meetings/own-side.ts';
export type { World as NodeWorld } from './node/world.ts';

const steps = 4000;

/** Runs pure nodes with lost, repeated and reordered messages, crashes, and members that join and leave. */
export async function tryNodes(seed: number, size: number, world: Partial<World>): Promise<Complaint | null> {
  try {
    new SimCluster(seed, size, world).run(steps);
    return null;
  } catch (error) {
    return complaintOf(error);
  }
}

/** Runs a storage until a power failure. */
export async function tryCrash(seed: number, options: CrashRunOptions = {}): Promise<Complaint | null> {
  return crashAndRecover(seed, options).catch(complaintOf);
}

/** Changes one byte of a journal. */
export async function tryDamage(seed: number): Promise<Complaint | null> {
  return damageAndOpen(seed).catch(complaintOf);
}

/** Runs snapshots and compactions with crashes. */
export async function tryCompaction(seed: number): Promise<Complaint | null> {
  try {
    const { wrong } = await crashHistory(seed);
    return wrong === null ? null : { invariant: 'no live record is lost', detail: wrong };
  } catch (error) {
    return complaintOf(error);
  }
}
