import type { LogPosition } from '@lockstep/kernel';

import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeDelayedCopy, writeEnableCopies, writeRecordCopy } from '../../model/commands/queue-admin.ts';
import { writeStreamTime } from '../../model/commands/streams.ts';
import { readMessage } from '../../model/read-message.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from './master-record-reader.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Limits of the copies in flight. */
const batchMessagesMax = 500;
const batchBytesMax = 4 * 1024 * 1024;

/**
 * Writes a new record for each message that cannot enter its queue under its old log position (`PendingCopies`). For
 * example, two subscriptions share the record of a topic message, and both make it a dead letter in the same queue. The
 * second dead letter needs a position of its own. A copy that no message waits for has no effect.
 */
export class RecordCopier {
  readonly #ports: MasterPorts;
  readonly #reader: MasterRecordReader;
  /**
   * The positions of the records that this master could not read. Their messages wait for the next master, which may be
   * able to read these records.
   */
  readonly #unreadable = new Set<number>();
  /** The position of the last proposed command. The next batch waits for it, so that no message is copied twice. */
  #through = 0;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
    this.#reader = new MasterRecordReader(ports.options.records);
  }

  /**
   * True while messages wait for a copy, or queues share a record and so may need one. `ReplicatedState.onRareChange`
   * reports a shared record.
   */
  get hasWork(): boolean {
    return this.#ports.state.messages.hasSharedRecords || this.#ports.state.copies.size > 0;
  }

  /**
   * True while a message waits for its copy before it can enter a stream. New messages must wait meanwhile: to keep the
   * order, each one for that stream would need a copy too, and the copying would never end.
   */
  get holdsBackMessages(): boolean {
    const { ordered } = this.#ports.state.messages.streams;
    if (ordered.size > 0) for (const position of ordered) if (!this.#unreadable.has(position)) return true;
    return false;
  }

  /** Copies the next batch. Before the first copy can be needed, it logs the entry that enables copies. */
  flush(): void {
    const { copies, messages, applied } = this.#ports.state;
    if (applied < this.#through) return;
    if (copies.size > 0) this.#copyBatch();
    else if (!copies.isEnabled && messages.hasSharedRecords) {
      const out = new ByteWriter(0);
      writeEnableCopies(out);
      this.#propose([out]);
    }
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#reader.read(positions, records);
  }

  #copyBatch(): void {
    const { copies, messages, queues } = this.#ports.state;
    const isFull = this.#ports.limits.isStoreFull;
    const records = new Map<LogPosition, Uint8Array | null | undefined>();
    const commands: ByteWriter[] = [];
    const add = (): ByteWriter => commands[commands.push(new ByteWriter(0)) - 1]!;
    let [count, bytes] = [0, 0];
    // `copying`: the batch has a copy for a stream, after the command that gives such copies their time. `waiting`: the
    // record of a message for a stream is still on the disk.
    let stream: 'none' | 'copying' | 'waiting' = 'none';
    for (const { destination, position, size, place } of copies.all()) {
      if (this.#unreadable.has(position)) continue;
      const isStream = messages.streams.isEnabled && messages.streams.isStream(destination);
      // While the store is full, a copy is made only for an empty queue. Nobody can consume a message that waits for
      // its copy, so without any copies the store would stay full.
      if (isFull && !isStream && (queues.get(destination)?.list.length ?? 0) > 0) {
        // The search goes on only for the copies into streams that hold back new messages (`holdsBackMessages`).
        if (messages.streams.ordered.size === 0) break;
        continue;
      }
      if (++count > batchMessagesMax || bytes >= batchBytesMax) break;
      bytes += size;
      // Messages enter streams in their order, so while one record is being read from the disk, the later messages for
      // streams wait.
      const mustWait = isStream && stream === 'waiting';
      if (!records.has(position)) records.set(position, mustWait ? recordNotRead : this.#reader.take(position));
      const record = records.get(position);
      if (record === recordUnreadable) this.#unreadable.add(position);
      else if (record === recordNotRead || mustWait) stream = isStream ? 'waiting' : stream;
      else {
        if (isStream && stream === 'none') {
          stream = 'copying';
          writeStreamTime(add(), this.#ports.now());
        }
        // A stream has no delays, so the copy of a message that is not due yet carries its delay, and waits as a
        // schedule.
        const dueMs = messages.streams.isDeclared(destination) ? (place.traits?.notBeforeMs ?? 0) : 0;
        if (dueMs <= this.#ports.now()) writeRecordCopy(add(), position, record);
        else
          writeDelayedCopy(add(), readMessage(record, { position, destination, deadLetter: null }), destination, dueMs);
      }
    }
    this.#reader.request([...records.keys()].filter((position) => records.get(position) === recordNotRead));
    if (commands.length > 0) this.#propose(commands);
  }

  #propose(commands: readonly ByteWriter[]): void {
    const first = this.#ports.proposer.propose(commands.map((out) => out.view(0, out.length)));
    if (first !== null) this.#through = first + commands.length - 1;
  }
}
