import { isTopic } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { isUndecided } from '../../model/branches.ts';
import type { BranchName, BranchSend, BranchView } from '../../model/branches.ts';
import { writeBranchSend } from '../../model/commands/branches.ts';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import { readMessage } from '../../model/read-message.ts';
import type { MasterContext } from '../master-context.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../messages/master-record-reader.ts';

/** Limits of one proposal. */
const batchMessagesMax = 500;
const batchBytesMax = 4 * 1024 * 1024;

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
  /**
   * For each branch: its messages up to this position are proposed, or cannot be read. Those wait for the next master,
   * which may be able to read them.
   */
  readonly #through = new WeakMap<BranchView, number>();

  constructor(context: MasterContext) {
    this.#context = context;
    this.#reader = new MasterRecordReader(context.options.records);
  }

  /** Begins or continues a manager's commit. False: messages of the branch are left, so the answer must wait. */
  commit(name: BranchName): boolean {
    const branch = this.#context.state.branches.find(name);
    return branch === undefined || this.#proposeAll(branch);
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
    const through = this.#through.get(branch) ?? 0;
    const batch: BranchSend[] = [];
    let bytes = 0;
    for (const send of branch.sends.values()) {
      if (send.position <= through) continue;
      batch.push(send);
      bytes += send.size;
      if (batch.length === batchMessagesMax || bytes >= batchBytesMax) break;
    }
    return batch;
  }

  /** Proposes the batch up to its first record that is still on the disk. False: nothing was proposed. */
  #propose(branch: BranchView, batch: readonly BranchSend[]): boolean {
    const { router, distribution, proposer } = this.#context;
    const topics = batch.flatMap(({ destination }) => (isTopic(destination) ? [readRouteTopic(destination)] : []));
    if ([...new Set(topics)].some((topic) => router.isRouteUncertain(topic))) return false;
    const commands: Uint8Array[] = [];
    let through = 0;
    for (const [index, send] of batch.entries()) {
      const record = this.#reader.take(send.position);
      if (record === recordNotRead) {
        this.#reader.request(batch.slice(index).map(({ position }) => position));
        break;
      }
      if (record !== recordUnreadable) commands.push(this.#commandOf(branch, send, record));
      through = send.position;
    }
    if (through === 0) return false;
    // Topic messages keep their order with those that go to the nodes outside the log.
    const propose = (): unknown => (topics.length > 0 ? distribution.store(commands) : proposer.propose(commands));
    if (commands.length > 0 && propose() === null) return false;
    this.#through.set(branch, through);
    return true;
  }

  #commandOf(branch: BranchView, { position, destination }: BranchSend, record: Uint8Array): Uint8Array {
    const { router, names, now } = this.#context;
    const isOfTopic = isTopic(destination);
    const sentTo = isOfTopic ? readRouteTopic(destination) : destination;
    const message = readMessage(record, { position, destination: sentTo, deadLetter: null });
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
  for (const { status, held } of state.branches.open.values()) {
    if (!isUndecided(status)) continue;
    for (const { queue, positions } of held) for (const position of positions) dispatcher.markSettling(queue, position);
  }
}
