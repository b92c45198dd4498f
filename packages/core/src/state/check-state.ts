import { assert, hostOf } from '@lockstep/kernel';
import { deadLetterBytesOf } from '../model/dead-letter-reason.ts';
import { CostAccount } from './limits/cost-account.ts';
import { keyBytesOf, keyIndexBytes, recordOverheadBytes, scheduleNameBytesOf } from './limits/costs.ts';
import { removedSlot, sharedFlag } from './messages/message-chunk.ts';
import type { MessageChunk } from './messages/message-chunk.ts';
import type { TransactionPart } from './nodes/proposal-sequence-state.ts';
import type { Queue } from './queues/queue.ts';
import type { ReplicatedState } from './replicated-state.ts';

/** Counts anew what the state counts with each change. */
class Recount {
  messages = 0;
  expiring = 0;
  queues = 0;
  /** The size of each record that a message refers to, by position. */
  readonly sizes = new Map<number, number>();
  /** The number of holders of each shared record, by position. */
  readonly references = new Map<number, number>();

  addReference(position: number, size: number, isShared: boolean): void {
    const knownSize = this.sizes.get(position);
    const references = this.references.get(position) ?? 0;
    assert(knownSize === undefined || (isShared && references > 0), 'a record with several holders is not shared');
    assert(knownSize === undefined || knownSize === size, 'the holders of a record disagree on its size');
    this.sizes.set(position, size);
    if (isShared) this.references.set(position, references + 1);
  }
}

/**
 * Compares the state's totals and indexes with its contents. It reads every message, so only tests and the simulation
 * call it.
 * @throws AssertionError for the first difference.
 */
export function checkState(state: ReplicatedState): void {
  const recount = new Recount();
  for (const queue of state.queues.values()) checkQueue(state, queue, recount);
  checkCopies(state, recount);
  checkStreamStore(state);
  for (const { series } of state.links.bound.values())
    for (const { position, size } of series.items()) recount.addReference(position, size, true);
  const parts = checkSequences(state, recount);
  checkTotals(state, recount);
  checkCosts(state, recount, parts);
  state.messages.checkReferences(recount.references);
  state.declarations.checkIndexes();
}

function checkQueue(state: ReplicatedState, queue: Queue, recount: Recount): void {
  const positions = new Set<number>();
  let bytes = 0;
  for (const priority of queue.list.priorities) {
    const list = queue.list.list(priority)!;
    let [previous, live] = [0, 0];
    for (const chunk of list.capture()) {
      assert(chunk.live > 0 || list.length === 0, 'a list with messages has an empty chunk');
      bytes += checkChunk(chunk, previous, positions, recount);
      previous = chunk.positions[chunk.used - 1] ?? previous;
      live += chunk.live;
    }
    assert(live === list.length, 'the length of a list is not the number of its messages');
    assert(previous <= state.applied, 'a message has a position that is not applied');
  }
  assert(positions.size === queue.list.length, 'the length of a queue is not the number of its positions');
  assert(bytes === queue.bytes, 'the size of a queue is not that of its messages');
  assert(
    queue.suspectBelow <= (positions.size === 0 ? 0 : state.applied),
    'a queue suspects messages that are to come',
  );
  assert(queue.rangeStart <= (positions.size === 0 ? 0 : state.applied), 'a dispatch range starts in the future');
  recount.messages += positions.size;
  if (positions.size > 0) recount.queues++;
}

/** Returns the size of the chunk's messages. `after`: the last position of the chunk before it. */
function checkChunk(chunk: MessageChunk, after: number, positions: Set<number>, recount: Recount): number {
  let [previous, live, bytes] = [after, 0, 0];
  for (let slot = 0; slot < chunk.used; slot++) {
    const position = chunk.positions[slot]!;
    const size = chunk.sizes[slot]!;
    assert(position > previous, 'the positions of a list do not rise');
    previous = position;
    if (size === removedSlot) continue;
    live++;
    bytes += size;
    positions.add(position);
    recount.addReference(position, size, (chunk.counts[slot]! & sharedFlag) !== 0);
    if (chunk.expiresAtMs(slot) === 0) continue;
    assert(
      chunk.earliestExpiryMs <= chunk.expiresAtMs(slot),
      'a message expires before the earliest time of its chunk',
    );
    recount.expiring++;
  }
  assert(live === chunk.live, 'a chunk miscounts its messages');
  return bytes;
}

function checkStreamStore({ queues, messages: { streams }, copies }: ReplicatedState): void {
  for (const queue of queues.values()) {
    assert(queue.isStream === streams.isStream(queue.name), 'a queue does not know whether it is a stream');
    if (!queue.isStream || queue.list.length === 0) continue;
    assert(streams.nonEmpty.has(queue), 'a stream with messages is not listed');
    assert(!streams.isEnabled || queue.list.lastPosition <= streams.end, 'a stream has a message beyond the end');
  }
  assert(streams.ordered.size <= copies.size, 'messages wait behind a copy that is done');
}

function checkCopies({ copies }: ReplicatedState, recount: Recount): void {
  const byQueue = new Map<string, number>();
  let total = 0;
  for (const { destination, position, size } of copies.all()) {
    recount.addReference(position, size, true);
    byQueue.set(destination, (byQueue.get(destination) ?? 0) + 1);
    total++;
  }
  assert(total === copies.size && byQueue.size === copies.countsByQueue.size, 'the waiting copies are miscounted');
  for (const [queue, count] of byQueue) assert(count === copies.countFor(queue), "a queue's copies are miscounted");
}

/** Returns the parts of all incomplete transactions. */
function checkSequences(state: ReplicatedState, recount: Recount): readonly TransactionPart[] {
  const transactions = [state.transactions.unsequenced];
  for (const [node, sequence] of state.sequences) {
    assert(
      sequence.node === node && state.openSequence(sequence.epoch) === sequence,
      'the indexes of the sequences disagree',
    );
    assert(
      Math.max(sequence.epoch, sequence.leaseExpiredAt) <= state.applied,
      'a sequence has a position that is not applied',
    );
    for (const owner of sequence.owners)
      assert(state.temporaryQueues.nodeOf(owner.split('\n')[0]!) === node, 'an owner has another node');
    transactions.push(sequence.parts);
  }
  for (const parts of transactions) {
    let previous = 0;
    for (const { position } of parts) {
      assert(previous < position && position <= state.applied, 'the parts of a transaction are out of order');
      assert(!recount.sizes.has(position), 'a part of an incomplete transaction is in a queue');
      previous = position;
    }
  }
  return transactions.flat();
}

function checkTotals({ messages }: ReplicatedState, recount: Recount): void {
  const { counts } = messages;
  assert(counts.messages === recount.messages, 'the total of messages is wrong');
  assert(counts.queues === recount.queues, 'the total of queues with messages is wrong');
  assert(counts.expiring === recount.expiring, 'the total of expiring messages is wrong');
}

function checkCosts(state: ReplicatedState, recount: Recount, parts: readonly TransactionPart[]): void {
  const { costs } = state;
  const expected = new CostAccount();
  const hosts = new Set<string>();
  for (const { name, list, bytes, overheadBytes, isStream, isOfSchedules } of state.queues.values()) {
    const host = hostOf(name);
    hosts.add(host);
    if (list.length === 0) continue;
    expected.all.addMessages(list.length, 0, overheadBytes, 1, name);
    expected.ofHost(host).addMessages(list.length, bytes, overheadBytes, 1, name);
    if (isOfSchedules) for (const cost of [expected.all, expected.ofHost(host)]) cost.addSchedules(list.length);
    for (let from = 0; list.findFrom(from); from = list.position + 1)
      expected.all.heapBytes += deadLetterBytesOf(list.deadLetter?.reason ?? '');
    if (isStream) expected.streams.addMessages(list.length, bytes, overheadBytes, 1, name);
  }
  for (const { key, position } of state.messages.scheduleNames.all()) {
    assert(state.messages.directory.findScheduleQueue(position) !== undefined, 'a name has outlived its job');
    for (const cost of [expected.all, expected.ofHost(hostOf(key))]) cost.heapBytes += scheduleNameBytesOf(key);
  }
  recountForwards(state, expected);
  for (const queue of state.queues.values()) recountKeys(state, queue, expected);
  for (const size of recount.sizes.values()) expected.all.bytes += size;
  for (const { size } of parts) expected.all.addMessages(1, size, recordOverheadBytes, 0);
  for (const { destination, size } of state.copies.all()) expected.addUnqueued(destination, 1, size);
  for (const { host, sends } of state.branches.open.values()) {
    hosts.add(host);
    expected.addBranch(host, 1);
    for (const { size } of sends.values()) expected.addBranchSend(host, 1, size);
  }
  for (const { host, sessions } of state.branches.parts.all()) {
    hosts.add(host);
    for (const epoch of sessions.values()) {
      assert(state.openSequence(epoch) !== undefined, 'a part of a branch has outlived its sequence');
      expected.addBranch(host, 1);
    }
  }
  for (const declaration of state.declarations.all()) expected.addDeclaration(declaration, 1);
  assert(costs.all.storeBytes === expected.all.storeBytes, 'the size of the store is wrong');
  assert(costs.all.equals(expected.all), 'the size of the index is wrong');
  assert(costs.streams.equals(expected.streams), 'the cost of the streams is wrong');
  assert(costs.declarations.equals(expected.declarations), 'the cost of the declarations is wrong');
  assert(costs.forwards.equals(expected.forwards), 'the cost of the forward queues is wrong');
  for (const host of hosts) {
    assert(costs.ofHost(host).equals(expected.ofHost(host)), 'the cost of a host is wrong');
    assert(costs.forwardsOf(host).equals(expected.forwardsOf(host)), "the cost of a host's forward queues is wrong");
  }
}

function recountKeys({ messages }: ReplicatedState, queue: Queue, expected: CostAccount): void {
  const { list, keys } = queue;
  let keyed = 0;
  let superseded = 0;
  let heapBytes = keys === null ? 0 : keyIndexBytes;
  for (let from = 0; list.findFrom(from); from = list.position + 1) {
    const { key, position } = list.found;
    if (key === undefined) continue;
    keyed++;
    superseded += Number(key.isSuperseded);
    heapBytes += keyBytesOf(key);
    for (const name of [key.name, key.alias || key.name]) {
      const isIndexed = key.isSuperseded ? keys?.hasSuperseded(name) : keys?.positionOf(name) === position;
      assert(isIndexed === true, 'the key of a message is not in the index');
    }
  }
  assert(
    keyed === (keys?.messages ?? 0) && superseded === (keys?.superseded.size ?? 0),
    'a key has outlived its message',
  );
  assert(messages.keys.supersededQueues.has(queue) === superseded > 0, 'the queues with superseded messages are wrong');
  for (const cost of [expected.all, expected.ofHost(hostOf(queue.name))]) cost.heapBytes += heapBytes;
}

function recountForwards({ queues }: ReplicatedState, expected: CostAccount): void {
  const sizes = new Map<number, number>();
  const hostsByWay = new Map<string, string>();
  for (const { name, list, bytes, overheadBytes, isForward } of queues.values()) {
    if (!isForward || list.length === 0) continue;
    const host = hostOf(name);
    expected.forwards.addMessages(list.length, 0, overheadBytes, 1, name);
    expected.forwardsOf(host).addMessages(list.length, bytes, overheadBytes, 1, name);
    for (const cost of [expected.all, expected.forwards]) cost.addForwards(list.length, 0, 0);
    for (const cost of [expected.ofHost(host), expected.forwardsOf(host)])
      cost.addForwards(list.length, list.length, 0);
    for (let from = 0; list.findFrom(from); from = list.position + 1) {
      const { topic, origin, path } = list.found.traits!.forward!.way;
      sizes.set(list.position, list.size);
      hostsByWay.set(JSON.stringify([topic, origin, path]), hostOf(topic));
    }
  }
  for (const size of sizes.values()) expected.addForwardRecord(1, size);
  for (const host of hostsByWay.values()) expected.addForwardWays(host, 1);
}
