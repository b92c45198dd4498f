import { decodeText } from '@lockstep/kernel';
import type { ByteReader } from '../model/commands/byte-reader.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { refusalCodeOf } from '../model/refusals.ts';
import { removeCompletedRefusals, noteRefused } from '../stream/refused-sessions.ts';
import type { StreamListener } from '../stream/stream-listener.ts';
import type { ReplicatedState } from './replicated-state.ts';
import type { LostEntries } from './lost-entries.ts';
import { ProposalStreamState } from './proposal-stream-state.ts';
import type { ProposalStreams } from './proposal-stream-state.ts';

/** Applies the commands that concern the nodes' proposal streams. */
export class StreamCommands {
  readonly #state: ReplicatedState;
  readonly #names: DestinationNames;
  readonly #streams: ProposalStreams;
  readonly #lost: LostEntries;

  constructor(state: ReplicatedState, names: DestinationNames, lost: LostEntries) {
    this.#state = state;
    this.#streams = state.proposalStreams;
    this.#names = names;
    this.#lost = lost;
  }

  /** Returns the stream of a command if the command takes effect, and marks its number as complete. */
  acceptNumber(epoch: number, number: number): ProposalStreamState | null {
    const stream = this.#streams.open(epoch) ?? this.#restoreLost(epoch);
    if (stream === null) return null;
    if (number !== stream.number + 1 && !(stream.acceptsGap && number > stream.number)) return null;
    stream.acceptsGap = false;
    stream.number = number;
    return stream;
  }

  /** Marks a topic message as stored; false: it was stored before. */
  publish(epoch: number, number: number): boolean {
    const stream = this.#streams.open(epoch);
    // Messages of a closed epoch are never repeated.
    if (stream === undefined) return true;
    if (number <= stream.published) return false;
    stream.published = number;
    return true;
  }

  openStream(position: number, input: ByteReader, listener: StreamListener | null): void {
    const node = decodeText(input.prefixed());
    const run = decodeText(input.prefixed());
    const old = this.#streams.byNode.get(node);
    // Only the process that owns the open stream keeps its epoch.
    if (old?.run === run) return;
    if (old !== undefined) {
      this.#state.transactions.drop(old);
      this.#releaseMarks(old, position, listener);
      this.#state.temporaryQueues.removeOwnersOf(old);
    }
    const stream = new ProposalStreamState(node, position, run);
    this.#streams.replace(stream);
    listener?.opened(node, run, position);
  }

  refuse(input: ByteReader, listener: StreamListener | null): void {
    const epoch = input.number();
    const number = input.number();
    const through = input.number();
    const session = input.number();
    const lastCompleted = input.number();
    const code = refusalCodeOf(input.byte());
    const stream = through >= number ? this.acceptNumber(epoch, number) : null;
    if (stream === null) return;
    stream.number = through;
    removeCompletedRefusals(stream.refused, lastCompleted);
    noteRefused(stream.refused, session, through);
    this.#state.transactions.drop(stream);
    // A later version may use unknown codes. The refusal itself still applies.
    const refusal = { code: code ?? 'overloaded', message: decodeText(input.bytes.subarray(input.at, input.end)) };
    listener?.refused(epoch, number, through, refusal);
  }

  mark(input: ByteReader, listener: StreamListener | null): void {
    const stream = this.#streams.open(input.number());
    const on = input.byte() === 1;
    if (stream === undefined) return;
    const queues: string[] = [];
    while (input.at < input.end) {
      const name = this.#names.read(input);
      if (on) stream.marks.add(name);
      else stream.marks.delete(name);
      queues.push(name);
    }
    listener?.marked(stream.epoch, queues, on);
  }

  expireLease(position: number, input: ByteReader, listener: StreamListener | null): void {
    const stream = this.#streams.open(input.number());
    if (stream === undefined) return;
    this.#releaseMarks(stream, position, listener);
    if (input.byte() === 1) this.#state.temporaryQueues.removeOwnersOf(stream);
  }

  /** For a log with a lost entry, which may have belonged to any stream. */
  acceptGaps(): void {
    for (const stream of this.#streams.byNode.values()) stream.acceptsGap = true;
  }

  #releaseMarks(stream: ProposalStreamState, position: number, listener: StreamListener | null): void {
    for (const name of stream.marks) {
      const queue = this.#state.queues.get(name);
      if (queue !== undefined && queue.list.length > 0) queue.suspectBelow = position;
    }
    stream.marks = new Set();
    stream.leaseExpiredAt = position;
    listener?.leaseExpired(stream.epoch);
  }

  /** Restores a stream whose `openStream` is among the lost entries. */
  #restoreLost(epoch: number): ProposalStreamState | null {
    if (!this.#lost.has(epoch)) return null;
    const stream = new ProposalStreamState(`lost-${epoch}`, epoch, '');
    stream.acceptsGap = true;
    this.#streams.restore(stream);
    return stream;
  }
}
