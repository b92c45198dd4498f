import { fc } from '@lockstep/testkit';
import t from 'tap';
import type { Test } from 'tap';
import type { DeadLetter } from '../../src/index.ts';
import type { Epochs } from '../../src/state/messages/message-list.ts';
import { removedSlot } from '../../src/state/messages/message-chunk.ts';
import type { MessageChunk } from '../../src/state/messages/message-chunk.ts';
import { noTraits } from '../../src/state/messages/message-traits.ts';
import { MessageList } from '../../src/state/messages/message-list.ts';

interface Plain {
  readonly position: number;
  readonly count: number;
  readonly size: number;
  readonly deadLetter: DeadLetter | null;
}

interface Captured {
  readonly chunks: readonly MessageChunk[];
  readonly plain: readonly Plain[];
}

/** A message list and a simple model, which get the same changes. */
class Pair {
  readonly #epochs: Epochs = { snapshot: 0, mastership: 1 };
  readonly list: MessageList = new MessageList(this.#epochs);
  readonly #plain = new Map<number, Plain>();
  /** The holders that were recorded in this mastership, by position. */
  #holders = new Map<number, number>();
  readonly #captured: Captured[] = [];

  insert(position: number): void {
    if (this.#plain.has(position)) return;
    const deadLetter = position % 5 === 0 ? { reason: 'r', originalDestination: `/queue/${position}` } : null;
    const plain = { position, count: position % 7, size: position * 3, deadLetter };
    this.list.insert(position, plain.size, plain.count, deadLetter === null ? null : { ...noTraits, deadLetter });
    if (!this.list.find(position)) throw new Error(`${position} is not there after it was inserted`);
    if (this.list.holder !== 0) throw new Error(`${position} has a holder before its first delivery`);
    this.list.noteDelivery(position * 2, deliveryNumberOf(position));
    this.#plain.set(position, plain);
    this.#holders.set(position, position * 2);
  }

  remove(position: number): void {
    const there = this.#plain.delete(position);
    this.#holders.delete(position);
    if (this.list.find(position) !== there) throw new Error(`${position} is ${there ? 'not ' : ''}found`);
    if (there) this.list.removeFound();
  }

  count(position: number): void {
    const plain = this.#plain.get(position);
    if (plain === undefined) return;
    this.list.find(position);
    this.list.setCount(plain.count + 1);
    this.#plain.set(position, { ...plain, count: plain.count + 1 });
  }

  capture(): void {
    this.#captured.push({ chunks: this.list.capture(), plain: this.#sorted() });
    this.#epochs.snapshot++;
  }

  changeMaster(): void {
    this.#epochs.mastership++;
    this.#holders = new Map();
  }

  check(): void {
    const plain = this.#sorted();
    if (JSON.stringify(this.#walk()) !== JSON.stringify(plain)) throw new Error('the list differs');
    if (this.list.length !== plain.length) throw new Error('the length differs');
    for (const captured of this.#captured) {
      const found = captured.chunks.flatMap(messagesOf);
      if (JSON.stringify(found) !== JSON.stringify(captured.plain)) throw new Error('a captured list has changed');
    }
  }

  #sorted(): Plain[] {
    return [...this.#plain.values()].sort((a, b) => a.position - b.position);
  }

  /** All messages of the list, read with `findFrom`. */
  #walk(): Plain[] {
    const all: Plain[] = [];
    for (let from = 0; this.list.findFrom(from);) {
      const { position, size, count, deadLetter, holder, deliveryNumber } = this.list;
      const expected = this.#holders.get(position) ?? 0;
      if (holder !== expected || deliveryNumber !== (expected === 0 ? 0 : deliveryNumberOf(position)))
        throw new Error(`${position} is held by ${holder}`);
      all.push({ position, count, size, deadLetter });
      from = position + 1;
    }
    return all;
  }
}

/** Some messages have a holder without a delivery, as while they expire or are moved. */
function deliveryNumberOf(position: number): number {
  return position % 2;
}

function messagesOf(chunk: MessageChunk): Plain[] {
  const all: Plain[] = [];
  for (let slot = 0; slot < chunk.used; slot++) {
    const size = chunk.sizes[slot]!;
    if (size === removedSlot) continue;
    all.push({
      position: chunk.positions[slot]!,
      count: chunk.counts[slot]!,
      size,
      deadLetter: chunk.deadLetter(slot),
    });
  }
  return all;
}

const change = fc.record({
  what: fc.constantFrom('insert', 'insert', 'insert', 'remove', 'remove', 'count', 'capture', 'changeMaster'),
  at: fc.integer({ min: 1, max: 3000 }),
  run: fc.integer({ min: 1, max: 300 }),
  gap: fc.integer({ min: 1, max: 9 }),
});

t.test('a message list equals a simple model after random changes', async () => {
  const property = fc.property(fc.array(change, { maxLength: 40, size: 'max' }), (changes) => {
    const pair = new Pair();
    for (const { what, at, run, gap } of changes) {
      if (what === 'capture') pair.capture();
      else if (what === 'changeMaster') pair.changeMaster();
      else for (let i = 0; i < run; i++) pair[what as 'insert' | 'remove' | 'count'](at + i * gap);
    }
    pair.check();
  });
  await fc.assert(property, { numRuns: 100 });
});

t.test('the count of delayed messages is exact after any changes, also when the time goes back', async () => {
  const delayChange = fc.record({
    what: fc.constantFrom('insert', 'insert', 'remove', 'delay', 'capture', 'wait'),
    at: fc.integer({ min: 1, max: 1000 }),
    run: fc.integer({ min: 1, max: 300 }),
    gap: fc.integer({ min: 1, max: 4 }),
    timeMs: fc.nat(20),
  });
  const property = fc.property(fc.array(delayChange, { maxLength: 25, size: 'max' }), (changes) => {
    const epochs = { snapshot: 0, mastership: 1 };
    const list = new MessageList(epochs);
    const times = new Map<number, number>();
    let nowMs = 10;
    for (const { what, at, run, gap, timeMs } of changes) {
      if (what === 'capture') epochs.snapshot++;
      if (what === 'wait') nowMs = timeMs;
      for (let position = at; position < at + run * gap; position += gap) {
        const notBeforeMs = timeMs + (position % 3);
        const isPresent = list.find(position);
        if (what === 'insert' && !isPresent) list.insert(position, 1, 0, { ...noTraits, notBeforeMs });
        else if (what === 'delay' && isPresent) list.setNotBefore(notBeforeMs);
        else if (what === 'remove' && isPresent) list.removeFound();
        else continue;
        if (what === 'remove') times.delete(position);
        else times.set(position, notBeforeMs);
      }
      const later = [...times.values()].filter((one) => one > nowMs);
      const due = [...times.keys()].filter((position) => times.get(position)! <= nowMs);
      const { count, nextDueMs } = list.countDelayed(nowMs);
      const found = [count, nextDueMs, list.firstDuePosition(nowMs)].join();
      const expected = [later.length, Math.min(...later), Math.min(...due)].join();
      if (found !== expected) throw new Error(`found ${found} instead of ${expected}`);
    }
  });
  await fc.assert(property, { numRuns: 100 });
});

t.test(
  'messages keep their holders when chunks are merged, whichever has notes of an earlier mastership',
  async (t) => {
    for (const noted of ['left', 'right']) {
      const epochs = { snapshot: 0, mastership: 1 };
      const list = new MessageList(epochs);
      for (let position = 1; position <= 2000; position++) list.insert(position, 1, 0, null);
      const chunks = list.chunkCount;
      // The chunks after the small first ones hold 512 messages each.
      const [left, right] = [600, 1100];
      const [current, earlier] = noted === 'left' ? [left, right] : [right, left];
      list.find(earlier);
      list.noteDelivery(4, 1);
      epochs.mastership++;
      list.find(current);
      list.noteDelivery(5, 0);
      for (let position = 1; position <= 2000; position++)
        if (position % 50 !== 0 && list.find(position)) list.removeFound();
      t.ok(list.chunkCount < chunks, 'chunks were merged');
      t.ok(list.find(current));
      t.equal(list.holder, 5);
      t.ok(list.find(earlier));
      t.equal(list.holder, 0);
    }
  },
);

t.test('a list that is emptied from either end has one chunk', async (t) => {
  for (const backwards of [false, true]) {
    const list = new MessageList({ snapshot: 0, mastership: 1 });
    for (let position = 1; position <= 5000; position++) list.insert(position, 1, 0, null);
    for (let i = 0; i < 5000; i++) {
      if (!list.find(backwards ? 5000 - i : i + 1)) t.fail(`${i} is not found`);
      else list.removeFound();
    }
    t.equal(list.length, 0);
    t.equal(list.chunkCount, 1);
    list.insert(9000, 1, 0, null);
    t.ok(list.find(9000));
  }
});

t.test('a list does not keep a chunk for each message that is left among removed ones', async (t) => {
  for (const lag of [0, 1000]) leaveSome(t, lag);
});

t.test('messages that stay while others pass fill more than half of their chunks', async (t) => {
  for (const distance of [3, 4, 7, 50]) {
    const list = new MessageList({ snapshot: 0, mastership: 1 });
    for (let position = 1; position <= 2000 * distance * 5; position++) {
      list.insert(position, 1, 0, null);
      if (position % distance !== 0 && list.find(position)) list.removeFound();
    }
    // The first chunks are small.
    t.ok(list.chunkCount < 8 + list.length / 256, `${list.chunkCount} chunks for ${list.length}, ${distance} apart`);
  }
});

/** Leaves every 500th message. The others are removed after `lag` later messages. */
function leaveSome(t: Test, lag: number): void {
  const list = new MessageList({ snapshot: 0, mastership: 1 });
  let left = 0;
  for (let position = 1; position <= 200_000; position++) {
    list.insert(position, 1, 0, null);
    if (position <= lag) continue;
    if ((position - lag) % 500 === 0) left++;
    else if (list.find(position - lag)) list.removeFound();
  }
  t.equal(list.length, left + lag);
  t.ok(list.chunkCount < 25, `${list.chunkCount} chunks for ${list.length} messages`);
  t.ok(list.findFrom(0) && list.position === 500);
}
