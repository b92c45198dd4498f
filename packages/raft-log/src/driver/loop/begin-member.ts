import { encodeText } from '@lockstep/kernel';
import type { Logger, NodeId } from '@lockstep/kernel';
import { entryKind } from '../../node/index.ts';
import type { RaftOptions, Standing } from '../../node/index.ts';
import { RaftNode } from '../../node/raft-node.ts';
import { foundingConfiguration, isWitness } from '../membership/founding-configuration.ts';
import { WitnessStateMachine } from '../membership/witness-machine.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings } from '../replicated-log-options.ts';
import type { StateMachine } from '../types.ts';
import type { Storage } from '../storage-types.ts';
import { makeConfigurationEntry, makeEntry } from '../storage/index.ts';

type NodeIdentityOptions = Pick<
  RaftOptions,
  'id' | 'random' | 'founding' | 'recovered' | 'committedIndex' | 'witness' | 'isNewCluster' | 'makeEntry'
>;

/**
 * Creates the Raft node of a member from its recovered log. `standing`: the initial standing of a new member; null: the
 * disk holds the standing. `run` identifies this process.
 */
export function createRaftNode(
  options: ReplicatedLogOptions,
  settings: ReplicatedLogSettings,
  { storage, committedIndex }: { readonly storage: Storage; readonly committedIndex: number },
  standing: Standing | null,
  run: string,
): RaftNode {
  const { node: id, random, members, makeNode = (made) => new RaftNode(made) } = options;
  const { recovered: found, identity } = storage;
  const hardState = standing === null ? found.hardState : { term: 0, votedFor: null, standing };
  const founding = foundingConfiguration(identity, members);
  const witness = isStateless(options, storage);
  // Only founding members begin as voters.
  const isNewCluster = standing === 'voter';
  const recovered = { ...found, hardState };
  // The first entry of a term names the leader's process: see `TermStart`.
  const mark = encodeText(run.slice(0, 16));
  const own: NodeIdentityOptions = {
    ...{ id, random, founding, recovered, committedIndex, witness, isNewCluster },
    makeEntry: (index, term, kind, payload) => makeEntry(index, term, kind, kind === entryKind.noop ? mark : payload),
  };
  return makeNode(raftOptions(own, settings));
}

/** Converts the settings for the Raft node, which measures time in ticks. */
function raftOptions(identityOptions: NodeIdentityOptions, settings: ReplicatedLogSettings): RaftOptions {
  const { appendBytesMax, inflightBytesMax, inflightAppendsMax, turnEntriesMax, turnBytesMax } = settings;
  const { uncommittedBytesMax, tailBytesMax } = settings;
  const ticks = (ms: number, least: number): number => Math.max(least, Math.round(ms / settings.tickMs));
  const electionTicks = ticks(settings.electionMs, 2);
  return {
    ...identityOptions,
    makeConfigurationEntry,
    appendBytesMax,
    inflightBytesMax,
    inflightAppendsMax,
    turnEntriesMax,
    turnBytesMax,
    uncommittedBytesMax,
    tailBytesMax,
    electionTicks,
    ledTicks: electionTicks,
    heartbeatTicks: ticks(settings.heartbeatMs, 1),
  };
}

/**
 * Writes the hard state of a new member: term 0, no vote, this standing. Resolves when it is durable; never rejects
 * (see `Storage.onFailure`).
 */
export function writeStanding(storage: Storage, standing: Standing): Promise<void> {
  return new Promise((resolve) => {
    storage.write({ hardState: { term: 0, votedFor: null, standing }, entries: [] }, resolve);
  });
}

/** `began`: the initial standing of a node that has just become a member; null: it already was one. */
export function logMemberStart(
  log: Logger,
  node: NodeId,
  cluster: string,
  lastIndex: number,
  began: Standing | null,
): void {
  if (began === null)
    log.info(`node ${node} is a member of cluster ${cluster}; its journal ends at entry ${lastIndex}`);
  else if (began === 'voter') log.info(`node ${node} is a founding member of cluster ${cluster}`);
  else log.info(`node ${node} joins cluster ${cluster} with an empty disk: it has no vote until it has caught up`);
}

/** Whether this node runs without a state machine: see `isWitness`. */
export function isStateless(
  { node, witness = false }: ReplicatedLogOptions,
  { recovered, identity }: Storage,
): boolean {
  return isWitness(node, recovered, identity, witness);
}

export function chooseStateMachine(options: ReplicatedLogOptions, storage: Storage): StateMachine {
  return isStateless(options, storage) ? new WitnessStateMachine(options.machine) : options.machine;
}
