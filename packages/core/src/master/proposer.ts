import type { LogPosition } from '@lockstep/kernel';
import { ByteWriter } from '../model/commands/byte-writer.ts';
import { Fifo } from '../model/fifo.ts';
import type { Reservations } from './limits/reservations.ts';

/**
 * The longest delay of a settlement that no client waits for. At 20 messages per second and more, the next message
 * usually arrives within this time, and the two share a disk write (ADR 0019).
 */
export const settlementWaitMs = 50;

/** Core's access to the replicated log. */
export interface CommandLog {
  /** See `Proposer.propose`. Any other result than a position is a refusal. */
  propose(commands: readonly Uint8Array[], waitMs: number): LogPosition | object | null;
}

/**
 * Proposes the commands of one mastership to the log, and counts each of them while it is in flight.
 *
 * It also settles the room that `CostAdmission` has reserved since the last proposal: the reservation goes with an
 * accepted proposal, and is released with a refused one.
 */
export class Proposer {
  readonly #log: CommandLog;
  readonly #reservations: Reservations;
  /** Entries in the log have this position or a lower one; later proposals have higher ones. */
  position: number;
  /** Clients may have the RECEIPTs of non-persistent messages up to this position, even before these are committed. */
  answeredThrough = 0;
  /**
   * The position of the last entry that removes superseded messages. The clients that have replaced these messages
   * consider them gone already, so queries wait for this entry (`QueueAdmin.answeredThrough`).
   */
  supersededThrough = 0;
  /** Each proposal with the position of its last command, oldest first. */
  readonly #inFlight = new Fifo<{ readonly position: number; readonly bytes: number }>();
  #bytes = 0;

  /** `position`: the last entry in the log. */
  constructor(log: CommandLog, position: number, reservations: Reservations) {
    this.#reservations = reservations;
    this.#log = log;
    this.position = position;
  }

  /**
   * Proposes commands at consecutive positions, all or none, and returns the first position. The bytes are copied
   * before it returns. Committed commands come back through `Broker.apply`. Null: refused, because the node is not the
   * master any more or too much is in flight. `waitMs`: how long the commands may be delayed to share a write with
   * later commands.
   */
  propose(commands: readonly Uint8Array[], waitMs: number = 0): LogPosition | null {
    const first = this.proposeAhead(commands, waitMs);
    if (first !== null) this.#reservations.noteProposed(first, this.position);
    return first;
  }

  /**
   * Like `propose`, for commands that need no room and must precede the commands that were just admitted. The room of
   * those stays reserved for the next proposal, unless the log refuses this one.
   */
  proposeAhead(commands: readonly Uint8Array[], waitMs: number = 0): LogPosition | null {
    const first = this.#log.propose(commands, waitMs);
    if (typeof first !== 'number') {
      this.#reservations.cancel();
      return null;
    }
    let bytes = 0;
    for (const command of commands) bytes += command.length;
    this.position = first + commands.length - 1;
    this.#inFlight.push({ position: this.position, bytes });
    this.#bytes += bytes;
    return first;
  }

  /** Like `propose`, for the one command that `write` encodes. */
  proposeOne(write: (out: ByteWriter) => void): LogPosition | null {
    const out = new ByteWriter(0);
    write(out);
    return this.propose([out.view(0, out.length)]);
  }

  /** The size of the proposals that `bytesAfter` has not forgotten yet. */
  get bytesInFlight(): number {
    return this.#bytes;
  }

  /** Forgets the proposals up to that position, and returns the size of the others. */
  bytesAfter(position: number): number {
    while (this.#bytes > 0 && this.#inFlight.peek()!.position <= position) this.#bytes -= this.#inFlight.shift()!.bytes;
    return this.#bytes;
  }
}
