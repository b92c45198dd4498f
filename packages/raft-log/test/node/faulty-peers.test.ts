/** A failed assertion ends the process, so no message of a peer may fail one, whatever it contradicts. */
import type { NodeId } from '@lockstep/kernel';
import { isShortRun, SimRandom } from '@lockstep/testkit';
import t from 'tap';

import { configurationOf, DivergenceError, entryKind } from '../../src/node/index.ts';
import type { Entry, RaftBatch, RaftMessage, RaftNode } from '../../src/node/index.ts';
import { emptyDisk, SimMember } from './sim-member.ts';

const ids = ['a', 'b', 'c', 'd'] as NodeId[];
const [self, ...others] = ids as [NodeId, ...NodeId[]];
const batchesPerTurnMax = 100;

/** A well-formed message whose numbers are near those of the node, and otherwise random. */
function randomMessage(random: SimRandom, node: RaftNode): RaftMessage {
  const near = (value: number): number => Math.max(0, value + random.pick([-3, -1, 0, 0, 0, 0, 1]));
  const index = (): number => near(random.pick([node.lastIndex, node.commitIndex, node.lastIndex + 2]));
  const termAt = (at: number): number => near(node.termAt(at) ?? node.term);
  const configuration = configurationOf(ids.slice(random.below(2), 2 + random.below(3)));
  const entry = (at: number): Entry => {
    const command = { index: at, term: termAt(at), kind: entryKind.command, record: new Uint8Array(8) };
    return random.chance(0.05) ? { ...command, kind: entryKind.configuration, configuration } : command;
  };
  const base = { from: random.pick(others), to: self, term: random.chance(0.9) ? node.term : near(node.term) };
  const [at, round, granted] = [index(), random.below(5), random.chance(0.9)];
  const standing = random.chance(0.9) ? 'voter' : 'abstaining';
  const reject = random.chance(0.3) ? { previousIndex: index(), hintIndex: at, hintTerm: termAt(at) } : null;
  const entries = Array.from({ length: random.below(4) }, (_, i) => entry(at + 1 + i));
  const admitIndex = random.chance(0.5) ? index() : null;
  return random.pick<RaftMessage>([
    {
      ...base,
      type: 'append',
      previousIndex: at,
      previousTerm: termAt(at),
      entries,
      commitIndex: random.below(at + 2),
    },
    { ...base, type: 'append', previousIndex: at, previousTerm: termAt(at), entries, commitIndex: 0 },
    { ...base, type: 'appendReply', matchIndex: index(), reject, standing },
    { ...base, type: 'heartbeat', commitIndex: at, round, admitIndex, releasedIndex: index(), isNotice: false },
    { ...base, type: 'heartbeatReply', round, standing },
    { ...base, type: 'preVoteRequest', lastIndex: at, lastTerm: termAt(at) },
    { ...base, type: 'preVoteReply', term: node.term + 1, granted },
    { ...base, type: 'voteRequest', lastIndex: at, lastTerm: termAt(at), transfer: granted },
    { ...base, type: 'voteReply', granted },
    { ...base, type: 'timeoutNow' },
    { ...base, type: 'shape', index: at, shapeTerm: termAt(at), configuration: { index: near(at), configuration } },
  ]);
}

/** Does the work of a driver at the end of a turn. The disk takes some of the batches. */
function endTurn(random: SimRandom, member: SimMember): void {
  const { node, unwritten } = member;
  const batches: RaftBatch[] = [];
  for (let batch = member.take(); batch !== null; batch = member.take())
    if (batches.push(batch) > batchesPerTurnMax) throw new Error('the turn does not end');
  for (const { peer, from, to } of batches.flatMap(({ reads }) => reads))
    node.step({ type: 'entriesRead', peer, from, entries: member.readQueued(from, to) });
  node.applied(batches.at(-1)?.commitIndex ?? 0);
  while (unwritten.length > 0 && random.chance(0.8)) node.step({ type: 'persisted', batch: unwritten.shift()!.id });
  if (random.chance(0.02)) node.step({ type: 'snapshotTaken', index: node.commitIndex });
}

/** Returns the roles that the node has had. */
function run(seed: number): ReadonlySet<string> {
  const random = new SimRandom(seed);
  const disk = emptyDisk(random.chance(0.9) ? 'voter' : 'abstaining');
  const settings = { checksInvariants: false, witness: random.chance(0.3) };
  const member = new SimMember(self, configurationOf(ids.slice(0, 3)), disk, random, settings);
  const { node } = member;
  const roles = new Set<string>();
  try {
    for (let step = 0; step < 300; step++) {
      node.step({ type: 'receive', message: randomMessage(random, node) });
      if (random.chance(0.2)) node.step({ type: 'tick', ticks: 1 });
      if (random.chance(0.1)) node.step({ type: 'readIndex', context: step });
      if (random.chance(0.3)) node.propose([new Uint8Array(4)], random.chance(0.3));
      if (random.chance(0.6)) endTurn(random, member);
      roles.add(node.role);
    }
  } catch (error) {
    if (!(error instanceof DivergenceError)) throw new Error(`seed ${seed}`, { cause: error });
  }
  return roles;
}

t.test('messages that contradict each other fail no assertion, and each turn ends', async (t) => {
  const seeds = Array.from({ length: isShortRun ? 200 : 1500 }, (_, i) => i + 1);
  const roles = new Set(seeds.flatMap((seed) => [...run(seed)]));
  t.same([...roles].toSorted(), ['candidate', 'follower', 'leader']);
});
