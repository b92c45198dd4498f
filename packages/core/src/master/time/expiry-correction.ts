import type { LogPosition } from '@lockstep/kernel';
import { commandType, commandVersion } from '../../model/commands/format.ts';
import { inspectCommand } from '../../model/commands/inspect.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { readMessage, readMessageOrigin } from '../../model/read-message.ts';
import { MasterRecordReader, recordNotRead, recordUnreadable } from '../messages/master-record-reader.ts';
import { retryLater } from '../schedules/schedule-correction.ts';
import type { MasterContext } from '../master-context.ts';
import type { TaskSteps, Wait } from '../scheduler.ts';

/** Limits of one read of records, and of one command. */
const messagesPerRead = 256;
const bytesPerRead = 8 * 1024 * 1024;
/** The cost of looking at the records of one read, in the units of `TimeCorrection`. */
const readCost = 8;
const awaitRecords: Wait = { waitMs: 5 };

/** The correction of the messages at the log positions from `first` to `through`, after the time has moved by `byMs`. */
export interface ExpiryStep {
  readonly first: number;
  readonly through: number;
  /** Negative. */
  readonly byMs: number;
  /** A message whose timestamp is after this time was dated by the old clock. */
  readonly oldAfterMs: number;
}

interface ExpiringMessage {
  readonly position: LogPosition;
  readonly expiresAtMs: number;
}

/**
 * Moves expiry times back together with the broker's time, so that the remaining lifetimes stay the same. It corrects
 * only the times that the old clock has certainly produced, because a wrong correction would drop a message early:
 *
 * - The message must be dated in the future. An older one may have been sent before the clock went wrong.
 * - Its expiry must be its timestamp plus a time to live. The header `expires` is a time by the sender's clock.
 * - It must not have come from a linked broker, which has a time of its own.
 */
export class ExpiryCorrection {
  readonly #context: MasterContext;
  readonly #records: MasterRecordReader;

  constructor(context: MasterContext) {
    this.#context = context;
    this.#records = new MasterRecordReader(context.options.records);
  }

  handleRecords(positions: readonly LogPosition[], records: readonly (Uint8Array | null)[]): void {
    this.#records.read(positions, records);
  }

  *steps(step: ExpiryStep): TaskSteps {
    for (const { name, list } of [...this.#context.state.messages.expiringQueues]) {
      for (const priority of [...list.priorities]) {
        for (let from = step.first; from !== Infinity;) {
          const { expiring, next } = this.#find(name, priority, from, step.through);
          from = next;
          if (expiring.length > 0) yield* this.#correct(name, expiring, step);
          yield 1;
        }
      }
    }
  }

  /** `next`: the position at which the search goes on; Infinity: it is complete. */
  #find(
    queue: string,
    priority: number,
    from: number,
    through: number,
  ): { readonly expiring: readonly ExpiringMessage[]; readonly next: number } {
    const list = this.#context.state.queues.get(queue)?.list;
    const expiring: ExpiringMessage[] = [];
    let bytes = 0;
    for (let seen = 0, at = from; list?.findFromOf(priority, at) === true; at = list.position + 1) {
      const { position, expiresAtMs, size } = list;
      if (position > through) break;
      if (seen++ === messagesPerRead || bytes >= bytesPerRead) return { expiring, next: at };
      if (expiresAtMs === 0) continue;
      expiring.push({ position, expiresAtMs });
      bytes += size;
    }
    return { expiring, next: Infinity };
  }

  *#correct(queue: string, expiring: readonly ExpiringMessage[], step: ExpiryStep): TaskSteps {
    const wrong: ExpiringMessage[] = [];
    for (const [i, message] of expiring.entries()) {
      let record = this.#records.take(message.position);
      while (record === recordNotRead) {
        this.#records.request(expiring.slice(i).map(({ position }) => position));
        yield awaitRecords;
        record = this.#records.take(message.position);
      }
      if (record !== recordUnreadable && this.#expiresByOldTime(message, record, queue, step)) wrong.push(message);
    }
    while (wrong.length > 0 && !this.#propose(queue, wrong, step.byMs)) yield retryLater;
    yield readCost;
  }

  #expiresByOldTime(
    { position, expiresAtMs }: ExpiringMessage,
    record: Uint8Array,
    queue: string,
    { oldAfterMs }: ExpiryStep,
  ): boolean {
    const { state, options } = this.#context;
    const message = readMessage(record, { position, destination: queue, deadLetter: null });
    const { timestampMs, attributes, schedulePosition = 0 } = message;
    if (timestampMs <= oldAfterMs || readMessageOrigin(message).path.length > 0) return false;
    // The master has computed the expiry of a schedule's run, whatever the sender of the schedule had asked for.
    if (schedulePosition !== 0 && expiresAtMs === attributes?.expiresAtMs) return true;
    const sentTo = splitComposite(inspectCommand(record)?.queue ?? queue);
    return [
      options.timeToLiveOf(message),
      state.declarations.collectedTimeToLiveMs(queue),
      ...sentTo.map((destination) => options.policyOf(destination).timeToLive),
    ].includes(expiresAtMs - timestampMs - (attributes?.schedule?.delayMs ?? 0));
  }

  /** False: the log does not accept commands at present. */
  #propose(queue: string, messages: readonly ExpiringMessage[], byMs: number): boolean {
    const { proposer, names } = this.#context;
    const proposed = proposer.proposeOne((out) => {
      out.byte(commandVersion);
      out.byte(commandType.shortenExpiries);
      out.prefixed(names.bytesOf(queue));
      for (const { position, expiresAtMs } of messages) {
        out.number(position);
        out.number(Math.max(1, Math.ceil(expiresAtMs + byMs)));
      }
    });
    return proposed !== null;
  }
}
