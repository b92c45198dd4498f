import type { Clock, Disk, Logger, LogPosition, NodeId, Random } from '@lockstep/kernel';

import { configurationOf, entryKind, withStandby } from '../../node/index.ts';
import type { Configuration, Entry } from '../../node/index.ts';
import { makeClusterId } from '../cluster/cluster-id.ts';
import { loadState } from '../data-directory.ts';
import { limitToLog } from '../history.ts';
import { supportedLevels } from '../levels.ts';
import { LiveSet } from '../live-set.ts';
import type { Identity } from '../storage-types.ts';
import { readHistory } from '../storage/history-file.ts';
import { openStorage } from '../storage/open-storage.ts';
import { entryPayload, makeConfigurationEntry } from '../storage/record.ts';
import type { Storage } from '../storage/storage.ts';
import type { FormerLog, RecoveryMachine, StateMachine } from '../types.ts';
import { nextNotice, positionAfterLoss, skippedEntries } from './takeover-notice.ts';
import type { TakeoverIdentity } from './takeover-notice.ts';
import { siteOf } from './takeover-plan.ts';

const readBytesMax = 4 * 1024 * 1024;
/** How long the node that has taken over dials the members that it has left behind. */
const greetingMs = 30 * 24 * 3600 * 1000;

/** The ports for the data directory of a node whose log is closed. */
export interface ClosedLogPorts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly log: Logger;
}

export interface TakeoverOrder {
  readonly clusterId: string;
  /** Later than all terms that the followers have seen. */
  readonly term: number;
  /** The other members of the new cluster. They vote when they have caught up. */
  readonly followers: readonly NodeId[];
  /** A follower with a longer log, from which the leader fetches `entries` first. */
  readonly donor?: NodeId | undefined;
  readonly entries?: readonly Entry[];
}

/**
 * Turns a data directory into that of a new cluster with this node as its only voter. All entries in its log, committed
 * or not, become valid, and the log continues at a much higher position. Returns the new cluster id.
 *
 * With an `order`, which only a running standby member gets, the nodes of the old cluster stop serving when they meet
 * the new one. Without an `order`, as in a restore, the nodes of the old cluster go on serving, because the directory
 * may be a copy.
 *
 * The takeover is decided once the new identity is on disk. If the process crashes after that, the next start or
 * another call finishes the takeover.
 * @throws CorruptionError, NewerFormatError, DiskError; an Error when the directory does not belong to a cluster member
 */
export async function takeOver(
  ports: ClosedLogPorts & { readonly random: Random },
  machine: RecoveryMachine,
  order?: TakeoverOrder,
): Promise<string> {
  const plan: TakeoverOrder = order ?? { clusterId: makeClusterId(ports.random), term: 0, followers: [] };
  if (plan.entries?.length) await withStorage(ports, (storage) => appendFetched(storage, plan.entries!));
  const clusterId = await withStorage(ports, async (storage) => {
    const { identity } = storage;
    if (identity?.state !== 'founded') throw new Error('the data directory does not belong to a cluster member');
    if (identity.unfinished !== undefined) return identity.clusterId;
    // Check the snapshot before the new identity is written. From then on, each start must finish the takeover, and
    // would fail at a damaged snapshot.
    if (storage.snapshot !== null) await storage.snapshots.load(() => {});
    // The identity separates this node from the old cluster, so that it cannot outvote the old members even if a later
    // step fails.
    await storage.writeIdentity({
      ...nextIdentity(storage, plan, makeClusterId(ports.random)),
      ...(order === undefined ? keepNotice(identity, plan) : describeTakeover(storage, order, ports.clock.wallMs())),
      ...(order === undefined && { restore: 'waiting' }),
    });
    return plan.clusterId;
  });
  await finishTakeover(ports, machine);
  return clusterId;
}

/**
 * Takes the remaining steps of a takeover whose new identity is on disk. @throws CorruptionError, NewerFormatError,
 * DiskError
 */
export async function finishTakeover(ports: ClosedLogPorts, machine: RecoveryMachine): Promise<void> {
  await withStorage(ports, async (storage) => {
    if (storage.recovered.lastIndex <= storage.identity!.unfinished!.position) await appendConfiguration(storage);
  });
  await withStorage(ports, async (storage) => {
    const { snapshotIndex, lastIndex } = storage.recovered;
    const { unfinished, leftBehind } = storage.identity!;
    if (snapshotIndex <= unfinished!.position) {
      const committed = limitToLog(await readHistory(ports.disk), storage.recovered).last;
      machine.noteCommitted(committed.index, unfinished!.position);
      const live = await replay(storage, machine);
      const missing = findMissing(storage, live);
      const lacking = machine.countMessages(missing);
      if (lacking > 0) {
        ports.log.warn(`${lacking} messages are dropped, because their records are missing or damaged here`);
        await storage.changeIdentity((identity) => ({ ...identity, lacking }));
      }
      machine.loseEnd(missing, lastIndex as LogPosition, live, describeFormer(storage, live));
      // After a takeover, the log skips exactly `skippedEntries` positions, so that other members can recognize the
      // takeover's snapshot by its position. After a restore, the position also depends on the clock.
      const isTakeover = leftBehind !== undefined;
      const position = isTakeover ? lastIndex + skippedEntries : positionAfterLoss(lastIndex, ports.clock.wallMs());
      await skipTo(position, storage, machine, live);
    }
    await storage.changeIdentity(({ unfinished: _finished, ...identity }) => identity);
  });
}

/**
 * For the only member, whose log may have lost its end: continues the log at a much higher position, so that no
 * position is used twice. `machine` gets all commands, and its snapshot replaces the log. After a crash, the log is as
 * it was before or as it is afterwards.
 * @throws CorruptionError, NewerFormatError, DiskError
 */
export function skipLostEntries(ports: ClosedLogPorts, machine: RecoveryMachine): Promise<void> {
  return withStorage(ports, async (storage) => {
    const live = await replay(storage, machine);
    await skipTo(positionAfterLoss(storage.recovered.lastIndex, ports.clock.wallMs()), storage, machine, live);
    if (storage.identity?.lostEnd === undefined) return;
    ports.log.error(storage.identity.lostEnd);
    await storage.changeIdentity(({ lostEnd: _skipped, ...identity }) => identity);
  });
}

export async function withStorage<Result>(
  { disk, clock, log }: ClosedLogPorts,
  work: (storage: Storage) => Promise<Result>,
): Promise<Result> {
  // The segment size matters only for the little that is written here.
  const settings = {
    segmentBytes: 1024 * 1024,
    fsync: 'always',
    refusesDamage: true,
    acceptsLostRecords: true,
  } as const;
  const storage = await openStorage({ disk, clock, log, ...settings });
  try {
    return await work(storage);
  } finally {
    await storage.close();
  }
}

function nextIdentity(storage: Storage, order: TakeoverOrder, incarnation: string): Identity {
  const { broker, node } = storage.identity!;
  const { hardState, lastIndex: position, terms } = storage.recovered;
  const { clusterId, followers } = order;
  // Above all earlier terms, so that this node's earlier votes do not matter.
  const term = Math.max(order.term, hardState.term + 1, (terms.at(-1)?.term ?? 0) + 1);
  const lastTerm = Math.max(terms.at(-1)?.term ?? 0, storage.recovered.snapshotTerm);
  return {
    formatVersion: 1,
    broker,
    node,
    clusterId,
    members: [node],
    state: 'founded',
    incarnation,
    unfinished: { position, term, followers, former: { clusterId: storage.identity!.clusterId, term: lastTerm } },
  };
}

/**
 * Returns the takeover notice for a cluster that a restore makes. A node stops serving when it meets a notice that
 * names its cluster as replaced. A restore may work on a copy while the original cluster still runs, so it never names
 * the original as replaced. It only carries on a notice that the original already had.
 *
 * For example, cluster B has taken over from cluster A, and B's notice says that A is replaced. Later, cluster C is
 * restored from a disk of B. C gets B's notice with C's id in it. A node of A that meets C then still stops serving,
 * and a node of B does not.
 */
function keepNotice(
  { clusterId: formerId, takeover, abandoned }: Identity,
  { clusterId }: TakeoverOrder,
): TakeoverIdentity {
  // If this node has abandoned a takeover, its notice names a cluster as replaced that in fact still serves.
  if (abandoned !== undefined) return {};
  // If a takeover has replaced this node's own cluster, the node holds the notice of the cluster that took over. That
  // notice does not describe the past of this data, so it is dropped.
  return takeover?.clusterId === formerId ? { takeover: { ...takeover, clusterId } } : {};
}

function describeTakeover(storage: Storage, order: TakeoverOrder, nowMs: number): TakeoverIdentity {
  const { clusterId, followers } = order;
  const { node, clusterId: formerId, takeover: known } = storage.identity!;
  const { lastIndex: position, configurations } = storage.recovered;
  const configuration = configurations.at(-1)?.configuration;
  // While this node was closing its log for the takeover, another takeover may have replaced its cluster, or the node
  // may have become a voter. It must then not announce that it has replaced the old cluster.
  const isReplaced = known !== undefined && known.clusterId !== formerId;
  if (isReplaced || configuration === undefined || siteOf(configuration, node).length === 0)
    return keepNotice(storage.identity!, order);
  const others = Object.entries(configuration.addresses).filter(
    ([id]) => id !== node && !followers.includes(id as NodeId),
  );
  const leader = { id: node, address: configuration.addresses[node] ?? '' };
  return {
    takeover: { ...nextNotice(known, { clusterId: formerId, position }, clusterId), leader },
    leftBehind: { addresses: Object.fromEntries(others), untilMs: Math.floor(nowMs) + greetingMs },
  };
}

async function appendConfiguration(storage: Storage): Promise<void> {
  const { lastIndex, configurations } = storage.recovered;
  const { node, unfinished } = storage.identity!;
  const { term, followers } = unfinished!;
  const configuration = nextConfiguration(configurations.at(-1)?.configuration, node, followers);
  const entry = makeConfigurationEntry(lastIndex + 1, term, configuration);
  await write(storage, { hardState: { term, votedFor: node, standing: 'voter' }, entries: [entry] });
}

/** Appends the donor's entries. They are committed in the old cluster, so a crash after this leaves an ordinary standby member. */
async function appendFetched(storage: Storage, entries: readonly Entry[]): Promise<void> {
  const { hardState, lastIndex } = storage.recovered;
  if (entries[0]!.index !== lastIndex + 1) return;
  const { term } = entries.at(-1)!;
  await write(storage, {
    hardState: term > hardState.term ? { ...hardState, term, votedFor: null } : hardState,
    entries,
  });
}

function write(storage: Storage, change: Parameters<Storage['write']>[0]): Promise<void> {
  return new Promise((resolve, reject) => {
    storage.onFailure(reject);
    storage.write(change, resolve);
  });
}

function nextConfiguration(
  former: Configuration | undefined,
  node: NodeId,
  followers: readonly NodeId[],
): Configuration {
  const alone = { ...configurationOf([node]), level: former?.level ?? supportedLevels.max };
  if (former === undefined || followers.length === 0) return alone;
  const members = [node, ...followers];
  const witnesses = former.witnesses.filter((id) => followers.includes(id));
  // Witnesses must be fewer than half of the voters.
  const standby = 2 * witnesses.length < members.length ? [] : witnesses;
  const voters = members.filter((id) => !standby.includes(id));
  const addresses = Object.fromEntries(
    Object.entries(former.addresses).filter(([id]) => members.includes(id as NodeId)),
  );
  const votersNext = voters.length > 1 ? voters : [];
  return withStandby({ ...alone, votersNext, learners: followers, witnesses, addresses }, standby);
}

function describeFormer({ identity, recovered }: Storage, live: LiveSet): FormerLog | null {
  const { former, position } = identity!.unfinished!;
  function* positions(): Generator<number, void> {
    for (let at = live.next(1); at !== null; at = live.next(at + 1)) yield at;
  }
  const { level } = recovered.configurations.at(-1)!.configuration;
  return former === undefined ? null : { ...former, position, level, live: positions() };
}

/** Gives the machine the whole log. Returns the records that its state refers to. */
export async function replay(storage: Storage, machine: StateMachine): Promise<LiveSet> {
  const [snapshotIndex, lastIndex] = [storage.snapshot?.index ?? 0, storage.lastIndex];
  const live = snapshotIndex === 0 ? new LiveSet() : await loadState(storage, machine, snapshotIndex);
  for (let next = snapshotIndex + 1; next <= lastIndex;) {
    const entries = await storage.read(next, lastIndex, readBytesMax);
    next = entries.at(-1)!.index + 1;
    for (const entry of entries)
      if (entry.kind === entryKind.command)
        machine.apply([{ position: entry.index as LogPosition, payload: entryPayload(entry) }], live);
  }
  return live;
}

/**
 * Returns the live positions whose records this node lacks. For example, it has received a snapshot at entry 100 without
 * the message at 40, because entry 120 had acknowledged that message. The first site was lost before entry 120 arrived.
 */
export function findMissing(storage: Storage, live: LiveSet): readonly LogPosition[] {
  const missing: LogPosition[] = [];
  for (let at = live.next(1); at !== null;) {
    const held = storage.reader.heldThrough(at, storage.lastIndex);
    if (held < at) missing.push(at as LogPosition);
    at = live.next(Math.max(at, held) + 1);
  }
  return missing;
}

async function skipTo(position: number, storage: Storage, machine: RecoveryMachine, live: LiveSet): Promise<void> {
  const { hardState, lastIndex, configurations } = storage.recovered;
  const configuration = configurations.at(-1) ?? null;
  machine.skipTo(position as LogPosition);
  const snapshot = await storage.snapshots.create(position, hardState.term, configuration, machine.snapshot());
  await storage.installSnapshot(snapshot, null, { committedIndex: lastIndex, live });
}
