import { createHash } from 'node:crypto';

import { Broker, defaultBrokerOptions } from '@lockstep/core';
import type { Clock, LogPosition } from '@lockstep/kernel';
import t from 'tap';

import { ImportService } from '../../src/admin/import-service.ts';
import type { ImportOutcome } from '../../src/admin/types.ts';
import { RequestNetwork } from '../requests/request-network.ts';

const silenceMs = 60_000;

/** A master whose log stores all proposals whenever the service sets a timer. */
class Bench {
  #nowMs = 0;
  readonly broker = new Broker({ ...defaultBrokerOptions, wallMs: () => 1, monotonicMs: () => this.#nowMs });
  readonly service: ImportService;
  readonly network = new RequestNetwork();
  refused: string | null = null;
  readonly #log: Uint8Array[] = [];
  readonly #silences = new Set<() => void>();

  constructor(heapBytesMax = Infinity) {
    this.lead();
    this.service = new ImportService({
      openLinks() {},
      hasHost: () => true,
      takeAnnouncedHosts: () => [],
      clusterId: () => 'cluster',
      clock: {
        monotonicMs: () => this.#nowMs,
        setTimer: (ms: number, done: () => void) => {
          if (ms === silenceMs) this.#silences.add(done);
          else setImmediate(() => this.#pass(ms, done));
          return { cancel: () => this.#silences.delete(done) };
        },
      } as unknown as Clock,
      broker: this.broker,
      records: { readPayloads: async (positions) => positions.map((position) => this.#log[position - 1]!) },
      limits: { commandBytesMax: 10_000, storeBytesMax: Infinity, indexBytesMax: Infinity, heapBytesMax },
      sendsRefused: () => this.refused,
      requests: this.network.join('a'),
    });
  }

  /** Starts a new mastership. */
  lead(): void {
    this.broker.resign();
    this.broker.startMastership({
      propose: (commands) => {
        const first = this.#log.length + 1;
        for (const command of commands) this.#log.push(command.slice());
        return first as LogPosition;
      },
    });
    this.store();
  }

  store(): void {
    for (let next = this.broker.replica.applied; next < this.#log.length; next++) {
      this.broker.apply((next + 1) as LogPosition, this.#log[next]!, { retain() {}, release() {} }, []);
    }
  }

  fallSilent(): void {
    for (const done of [...this.#silences]) done();
    this.store();
  }

  take(number: number, text: string, last = false, id = 'first'): Promise<ImportOutcome> {
    return this.service.take({ id, number, text, last });
  }

  get hasTimer(): boolean {
    return this.#silences.size > 0;
  }

  get messages(): number {
    return this.broker.status.messageTotals.messages;
  }

  #pass(ms: number, done: () => void): void {
    this.#nowMs += ms;
    this.store();
    done();
  }
}

const entry = { queue: '/queue/a', timestamp: 1, envelope: 2, headers: '', body: 'x' };
const begin = `${JSON.stringify({ lockstep: 'export', version: 1, broker: 'p' })}\n${JSON.stringify(entry)}\n`;
const sha256 = createHash('sha256').update(begin).digest('hex');
const end = `${JSON.stringify({ lockstep: 'end', messages: 1, sha256 })}\n`;

t.test('a repeated block of an import counts once, and the messages appear with the last block', async (t) => {
  const bench = new Bench();
  t.same(await bench.take(0, ''), { done: true, messages: 0 });
  bench.network.lost = 1;
  t.same(await bench.take(1, begin), { done: true, messages: 1 });
  t.equal(bench.messages, 0);
  t.match(await bench.take(0, '', false, 'second'), { why: 'busy' });
  bench.network.lost = 1;
  t.same(await bench.take(2, end, true), { done: true, messages: 1 });
  t.equal(bench.messages, 1);
  t.match(await bench.take(0, '', false, 'second'), { done: true }, 'the next import can start');
});

t.test('a failed import leaves no messages behind and lets the next one start', async (t) => {
  const bench = new Bench();
  const breaks: readonly (readonly [string, () => void, string, RegExp])[] = [
    ['a damaged file', () => {}, end.replace(sha256, sha256.replaceAll('a', 'b')), /checksum .*: nothing was imported/],
    ['a file that was cut short', () => {}, '', /closing line is missing.*: nothing was imported/],
    ['a change of master', () => bench.lead(), end, /master has changed.*nothing was imported/],
    ['a long pause', () => bench.fallSilent(), end, /paused for too long: nothing was imported/],
  ];
  for (const [i, [cause, disturb, last, reason]] of breaks.entries()) {
    const id = `import ${i}`;
    t.match(await bench.take(0, begin, false, id), { done: true }, cause);
    disturb();
    t.match(await bench.take(1, last, true, id), { done: false, reason }, cause);
  }
  bench.refused = 'the disk is full';
  t.match(await bench.take(0, begin, false, 'full'), { why: 'refused', reason: /^the disk is full: nothing/ });
  bench.store();
  t.equal(bench.messages, 0);
  t.match(
    await bench.take(0, begin + end, true, 'at once'),
    { why: 'interrupted' },
    'the first block cannot be the last',
  );
});

t.test('an import is refused before it would exceed the share of the heap', async (t) => {
  const subscription = { lockstep: 'binding', topic: '/topic/t', selector: '', notFrom: '', owner: null };
  const cases: readonly (readonly [string, number, (i: number) => object, boolean])[] = [
    ['messages of one queue', 100, () => entry, true],
    ['messages of many queues', 100, (i) => ({ ...entry, queue: `/queue/${i}` }), false],
    ['very many messages', 1100, () => entry, false],
    ['empty subscriptions', 100, (i) => ({ ...subscription, queue: `/dsub/c.${i}` }), false],
  ];
  for (const [what, count, lineOf, fits] of cases) {
    const bench = new Bench(100_000);
    const lines = Array.from({ length: count }, (_, i) => `${JSON.stringify(lineOf(i))}\n`);
    const refused = { why: 'refused', reason: /share of the heap.*nothing was imported/ };
    t.match(await bench.take(0, begin + lines.join('')), fits ? { done: true } : refused, what);
  }
});

t.test('the outcome of an import is unknown if the answer to its last block is lost', async (t) => {
  const bench = new Bench();
  bench.network.lost = 1;
  t.match(await bench.take(1, end, true), { why: 'unknown', reason: /either all messages were imported or none/ });
});

t.test('a closed service leaves no timer that keeps the process running', async (t) => {
  const bench = new Bench();
  await bench.take(0, begin);
  t.ok(bench.hasTimer);
  bench.service.close();
  t.notOk(bench.hasTimer);
});
