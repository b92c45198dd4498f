import type { DiskMeasurement, RaftStatus } from '@lockstep/raft-log';
import t from 'tap';

import { VoterDisks } from '../../src/master/voter-disks.ts';
import type { RequestOutcome } from '../../src/requests/request-router.ts';

/** A slave's report with this much room. */
function withRoom(bytes: number): RequestOutcome<DiskMeasurement> {
  return { reply: { ownBytes: 1e6, freeBytes: 800 + bytes, totalBytes: 1e9, drainBytes: 800 } };
}

/** The master a, with the witness w, whose disk is nearly full, and slaves that have room unless a test says otherwise. */
class Bench {
  answer: RequestOutcome<DiskMeasurement> = {
    reply: { ownBytes: 90, freeBytes: 10, totalBytes: 100, drainBytes: 2e7 },
  };
  readonly slaveAnswers: Record<string, RequestOutcome<DiskMeasurement>> = {};
  /** Questions to the witness. */
  questions = 0;
  appliedBytes = 0;
  /** That of a master with the default segments. */
  readonly disks: VoterDisks;
  #nowMs = 0;
  #lastIndex = 100;
  #slave = {};

  constructor(others = ['b', 'w']) {
    const configuration = { voters: ['a', ...others], learners: [], witnesses: others.filter((id) => id === 'w') };
    this.disks = new VoterDisks({
      clock: { monotonicMs: () => this.#nowMs },
      raft: () => {
        const lastIndex = this.#lastIndex;
        const healthy = { alive: true, standing: 'voter', matchIndex: lastIndex };
        const peers = others.map((id) => ({ id, ...healthy, ...(id === 'b' && this.#slave) }));
        const log = { lastIndex, commitIndex: lastIndex, configuration: { configuration } };
        const status = { id: 'a', role: 'leader', peers, ...log } as unknown as RaftStatus;
        return { lastIndex, configuration: status.configuration.configuration, status };
      },
      isDead: () => false,
      appliedBytes: () => this.appliedBytes,
      measure: async (member) => {
        if (member !== 'w') return this.slaveAnswers[member] ?? withRoom(1e8);
        this.questions++;
        return this.answer;
      },
    });
    this.disks.check();
  }

  /** Time passes under traffic, with slave b in this state. Returns whether SENDs are refused. */
  async refuses(slave: object = {}, ms = 1000): Promise<boolean> {
    // The answers to earlier questions arrive.
    await Promise.resolve();
    this.#slave = slave;
    this.#nowMs += ms;
    this.#lastIndex += 100;
    this.disks.check();
    await Promise.resolve();
    return this.disks.refusalOf(0) !== null;
  }
}

const dead = { alive: false };

t.test('a full witness refuses nothing beside a slave that makes progress, however slowly', async (t) => {
  const bench = new Bench();
  for (const matchIndex of [200, 201, 202]) t.notOk(await bench.refuses({ matchIndex }));
  t.equal(bench.questions, 0);
  t.ok(await bench.refuses({ matchIndex: 202 }), 'the disk of the slave hangs');
});

t.test('SENDs are refused until the slave has caught up and votes', async (t) => {
  const bench = new Bench();
  for (const slave of [dead, { matchIndex: 1 }, { matchIndex: 2 }, { standing: 'abstaining' }])
    t.ok(await bench.refuses(slave));
  t.notOk(await bench.refuses({}));
  t.same(bench.disks.filling, []);
});

t.test('a witness that the majority does not need is only reported', async (t) => {
  const bench = new Bench(['b', 'c', 'd', 'w']);
  t.notOk(await bench.refuses(dead));
  t.match(bench.disks.filling, [{ id: 'w', absent: ['b'], isNeeded: false }]);
});

t.test('a late answer changes nothing, and an older witness refuses nothing', async (t) => {
  const bench = new Bench();
  await bench.refuses(dead);
  bench.answer = { failure: 'silent' };
  t.ok(await bench.refuses(dead));
  bench.answer = { failure: 'declined' };
  t.notOk(await bench.refuses(dead));
});

t.test('a large disk that others have filled to 95 % refuses nothing', async (t) => {
  const bench = new Bench();
  bench.answer = { reply: { ownBytes: 1e8, freeBytes: 5e10, totalBytes: 1e12, drainBytes: 2e7 } };
  t.notOk(await bench.refuses(dead));
});

t.test('one full slave of three refuses nothing, unless the other is full or does not follow', async (t) => {
  const bench = new Bench(['b', 'c']);
  bench.slaveAnswers['c'] = withRoom(0);
  t.notOk(await bench.refuses());
  t.equal(bench.disks.fullSlaves, null);
  t.ok(await bench.refuses(dead));
  t.same(bench.disks.fullSlaves, { full: ['c'], absent: ['b'] });
  t.ok(await bench.refuses({ matchIndex: 1 }), 'b is still behind');
  t.notOk(await bench.refuses());
  bench.slaveAnswers['b'] = withRoom(0);
  t.ok(await bench.refuses());
  t.same(bench.disks.fullSlaves, { full: ['b', 'c'], absent: [] });
  t.notOk(bench.disks.isWitnessFull);
  t.equal(bench.disks.spareBytes, 100, 'workers may still replace messages');
  bench.disks.clear();
  t.same([bench.disks.refusalOf(0), bench.disks.fullSlaves], [null, null]);
});

t.test('the room of a slave shrinks by what is applied and admitted after its report', async (t) => {
  const bench = new Bench(['b', 'c']);
  Object.assign(bench.slaveAnswers, { b: withRoom(1000), c: withRoom(5000) });
  await bench.refuses();
  bench.appliedBytes += 3000;
  t.equal(bench.disks.refusalOf(1999), null);
  t.equal(bench.disks.fullSlaves, null);
  t.match(bench.disks.refusalOf(2000), 'the disk is full on a slave');
  t.same(bench.disks.fullSlaves?.full, ['b', 'c'], 'the refusal is reported, although a smaller message would fit');
  await bench.refuses({}, 200);
  t.equal(bench.disks.refusalOf(4999), null, 'the slaves have deleted as much as they have stored');
});

t.test('a full slave stays full until it has clearly more room', async (t) => {
  const bench = new Bench(['b']);
  for (const [bytes, isFull] of [
    [50, false],
    [0, true],
    [50, true],
    [101, false],
  ] as const) {
    bench.slaveAnswers['b'] = withRoom(bytes);
    t.equal(await bench.refuses(), isFull, `${bytes} bytes`);
  }
});

t.test('a full slave lets no SENDs in by a pause, and SENDs wait if no majority is alive', async (t) => {
  const bench = new Bench(['b']);
  bench.slaveAnswers['b'] = withRoom(0);
  for (let i = 0; i < 3; i++) t.ok(await bench.refuses({ matchIndex: 1 }));
  t.notOk(await bench.refuses(dead));
});

t.test('a new master does not refuse because the full slave answers first', async (t) => {
  const bench = new Bench(['b', 'c']);
  await bench.refuses();
  bench.disks.clear();
  bench.slaveAnswers['c'] = withRoom(0);
  t.notOk(await bench.refuses({ alive: false, matchIndex: 0 }));
  t.ok(await bench.refuses({ alive: false, matchIndex: 0 }, 400));
});

t.test('slaves count by their free space, or as having room if they report none', async (t) => {
  const bench = new Bench(['b']);
  const refusesAfter = (answer: RequestOutcome<DiskMeasurement>): Promise<boolean> => {
    bench.slaveAnswers['b'] = answer;
    return bench.refuses();
  };
  t.notOk(
    await refusesAfter({ reply: { ownBytes: 1e8, freeBytes: 9e10, totalBytes: 1e12, drainBytes: 2e7 } }),
    'a shared disk at 91 %',
  );
  t.ok(await refusesAfter({ reply: { ownBytes: 1e8, freeBytes: 2e7, totalBytes: 12e7, drainBytes: 2e7 } }));
  t.ok(await refusesAfter({ failure: 'silent' }));
  t.notOk(await refusesAfter({ failure: 'declined' }));
});
