import type { DiskUsage, RaftStatus } from '@lockstep/raft-log';
import t from 'tap';

import { WitnessDisks } from '../../src/master/witness-disks.ts';
import type { RequestOutcome } from '../../src/requests/request-router.ts';

/** The master a, with the witness w, whose disk is nearly full. */
class Bench {
  answer: RequestOutcome<DiskUsage> = { reply: { ownBytes: 90, freeBytes: 10, totalBytes: 100 } };
  questions = 0;
  readonly disks: WitnessDisks;
  #nowMs = 0;
  #lastIndex = 100;
  #slave = {};

  constructor(others = ['b', 'w']) {
    const configuration = { voters: ['a', ...others], learners: [], witnesses: ['w'] };
    this.disks = new WitnessDisks({
      clock: { monotonicMs: () => this.#nowMs },
      raft: () => {
        const lastIndex = this.#lastIndex;
        const healthy = { alive: true, standing: 'voter', matchIndex: lastIndex };
        const peers = others.map((id) => ({ id, ...healthy, ...(id === 'b' && this.#slave) }));
        const log = { lastIndex, commitIndex: lastIndex, configuration: { configuration } };
        const status = { id: 'a', role: 'leader', peers, ...log } as unknown as RaftStatus;
        return { lastIndex, configuration: status.configuration.configuration, status };
      },
      measure: async () => {
        this.questions++;
        return this.answer;
      },
    });
  }

  /** A second of traffic passes, with slave b in this state. Returns whether SENDs are refused. */
  async refuses(slave: object): Promise<boolean> {
    this.#slave = slave;
    this.#nowMs += 1000;
    this.#lastIndex += 100;
    this.disks.check();
    await Promise.resolve();
    return this.disks.isFull;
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
  bench.answer = { reply: { ownBytes: 1e8, freeBytes: 5e10, totalBytes: 1e12 } };
  t.notOk(await bench.refuses(dead));
});
