import { isTopic } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import type { BranchName, BranchSend, BranchView } from '../../model/branches.ts';
import { writeBranchSend } from '../../model/commands/branches.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { StoredKey } from '../../model/message-key.ts';
import { readMessage } from '../../model/read-message.ts';
import type { MasterContext } from '../master-context.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../messages/master-record-reader.ts';

/** Limits of one proposal. */
const batchMessagesMax = 500;
const batchBytesMax = 4 * 1024 * 1024;
/** The pause before a record that could not be read is tried again. */
const retryMs = 2000;
/** With this, `readMessage` shows the key that the record has. */
const keyAsSent: StoredKey = { name: '', alias: '', isSuperseded: false };

/**
 * Sends the messages of committed branches. Each is written to the log again, so it enters its queues behind all that
 * were sent while it was prepared, and reaches subscribers, streams and links like any new message. No limit refuses
 * it: it has counted since it was prepared.
 *
 * The first such entry commits its branch. So a manager's commit takes one round through the log: the master proposes
 * the messages, and then the entry that answers the manager. If the master fails in between, or an operator has
 * committed the branch, the state lists the branch as `sending`, and `flush` sends the rest.
 */
export class BranchSender {
  readonly #context: MasterContext;
  readonly #reader: MasterRecordReader;
  /** The messages that are proposed, or could not be read lately. Later ones overtake those, as in a queue. */
  readonly #handled = new WeakSet<BranchSend>();

  constructor(context: MasterContext) {
    this.#context = context;
    this.#reader = new MasterRecordReader(context.options.records);
  }

  /** Begins or continues a manager's commit. False: messages of the branch are left, so the answer must wait. */
  commit(name: BranchName): boolean {
    const branch = this.#context.state.branches.find(name);
    return branch === undefined || branch.status === 'joining' || this.#proposeAll(branch);
  }

  /** `ReplicatedState.onRareChange` reports such a branch. */
  get hasWork(): boolean {
    return this.#context.state.branches.sending.size > 0;
  }

  flush(): void {
    const { state, copier } = this.#context;
    if (copier.holdsBackMessages) return;
    for (const branch of state.branches.sending) this.#proposeAll(branch);
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#reader.read(positions, records);
  }

  /** False: the rest waits for the disk, for the log, or for a change of a topic's queues. Each of them causes a turn. */
  #proposeAll(branch: BranchView): boolean {
    for (let batch = this.#nextBatch(branch); batch.length > 0; batch = this.#nextBatch(branch))
      if (!this.#propose(branch, batch)) return false;
    return true;
  }

  #nextBatch(branch: BranchView): readonly BranchSend[] {
    const batch: BranchSend[] = [];
    let bytes = 0;
    for (const send of branch.sends.values()) {
      if (this.#handled.has(send)) continue;
      batch.push(send);
      bytes += send.size;
      if (batch.length === batchMessagesMax || bytes >= batchBytesMax) break;
    }
    return batch;
  }

  /** Proposes the batch up to its first record that is still on the disk. False: nothing was proposed. */
  #propose(branch: BranchView, batch: readonly BranchSend[]): boolean {
    const { router, distribution, proposer, timers } = this.#context;
    const topics = batch.flatMap(({ destination }) => (isTopic(destination) ? [readRouteTopic(destination)] : []));
    if ([...new Set(topics)].some((topic) => router.isRouteUncertain(topic))) return false;
    const commands: Uint8Array[] = [];
    const handled: BranchSend[] = [];
    const unreadable: BranchSend[] = [];
    for (const [index, send] of batch.entries()) {
      const record = this.#reader.take(send.position);
      if (record === recordNotRead) {
        this.#reader.request(batch.slice(index).map(({ position }) => position));
        break;
      }
      if (record === recordUnreadable) unreadable.push(send);
      else commands.push(this.#commandOf(branch, send, record));
      handled.push(send);
    }
    if (handled.length === 0) return false;
    // Topic messages keep their order with those that go to the nodes outside the log.
    const propose = (): unknown => (topics.length > 0 ? distribution.store(commands) : proposer.propose(commands));
    if (commands.length > 0 && propose() === null) return false;
    for (const send of handled) this.#handled.add(send);
    for (const send of unreadable) timers.after(retryMs, () => void this.#handled.delete(send));
    return true;
  }

  #commandOf(branch: BranchView, { position, destination }: BranchSend, record: Uint8Array): Uint8Array {
    const { router, names, now } = this.#context;
    const isOfTopic = isTopic(destination);
    const sentTo = isOfTopic ? readRouteTopic(destination) : destination;
    const message = readMessage(record, { position, destination: sentTo, deadLetter: null, key: keyAsSent });
    const route = isOfTopic ? router.renewRoute(destination, message, branch.sender) : destination;
    const out = new ByteWriter(0);
    writeBranchSend(out, branch.position, message, names.bytesOf(route), now());
    return out.view(0, out.length);
  }
}

/**
 * An acknowledgement in a prepared branch is a settlement that stays in flight until the branch is decided, so that
 * nothing else gets, moves or removes the message. A new master must mark those of its predecessors.
 */
export function markHeldMessages({ state, dispatcher }: Pick<MasterContext, 'state' | 'dispatcher'>): void {
  for (const { held } of state.branches.open.values()) {
    for (const { queue, positions } of held) for (const position of positions) dispatcher.markSettling(queue, position);
  }
}
