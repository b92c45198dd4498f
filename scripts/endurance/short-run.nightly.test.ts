import t from 'tap';

import { Brokers, smallSegmentBytes } from './brokers.ts';
import { endure } from './endure.ts';
import type { Round } from './endure.ts';

/** In the first rounds, nodes use parts of the program for the first time, which creates lasting objects. */
const warmUp = 2;
/** The distance, in rounds, between the two rounds that are compared. */
const compared = 3;
const messagesPerRound = 1200;
const permanentMessages = 200;

/** Maximum increase of JavaScript objects on all nodes together: less than two for each message. */
const objectsMax = 1.5 * messagesPerRound * compared;
/** Maximum increase of file descriptors on each node. */
const descriptorsMax = 10;
/** The full stream of job states: about 400 messages of at most 500 bytes. */
const jobStatesBytes = 400 * 500;
/** Twice the live messages and four segments: docs/internals/compaction.md. Messages that were removed since the last snapshot count as live. */
const diskBytesMax = 2 * (permanentMessages * 1500 + jobStatesBytes + smallSegmentBytes) + 4 * smallSegmentBytes;

t.test('rounds of mixed load leak no memory, file descriptors or disk space', async (t) => {
  const brokers = await Brokers.start({ isSmall: true });
  t.teardown(async () => brokers.stop(!t.passing()));
  t.comment(`logs in ${brokers.directories.join(', ')} if this fails`);
  const rounds: Round[] = [];
  const broken = await endure(brokers, {
    permanentMessages,
    messagesPerRound,
    // The caches do not fill in so short a run, so more names would look like a leak.
    firstChurn: { names: 50, users: 1 },
    churnPerRound: { names: 0, users: 1 },
    paceMs: 500,
    isDisturbed: (round) => round === warmUp - 1,
    isMeasured: (round) => round === warmUp || round === warmUp + compared,
    isOver: (round) => {
      rounds.push(round);
      t.comment(JSON.stringify(round));
      return rounds.length === warmUp + 1 + compared;
    },
  });
  t.same([...rounds.flatMap((round) => round.broken), ...broken], [], 'no delivery rule was broken');
  const [first, last] = [rounds[warmUp]!, rounds.at(-1)!];
  const objectsIn = ({ nodes }: Round): number => Object.values(nodes).reduce((sum, { objects }) => sum + objects, 0);
  const [before, after] = [objectsIn(first), objectsIn(last)];
  t.ok(after - before <= objectsMax, `${before} JavaScript objects, then ${after}`);
  for (const [name, { descriptors, diskBytes }] of Object.entries(last.nodes)) {
    const known = first.nodes[name]!.descriptors;
    t.ok(descriptors - known <= descriptorsMax, `${name}: ${known} file descriptors, then ${descriptors}`);
    t.ok(diskBytes <= diskBytesMax, `${name}: ${diskBytes} bytes on disk`);
  }
});
