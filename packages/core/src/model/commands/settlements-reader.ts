import { assert } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import type { DestinationNames } from './destination-names.ts';
import { outcomeCode, outcomeCount } from './format.ts';
import type { OutcomeCode } from './format.ts';
import { leaveReasons } from '../queue-account.ts';
import type { LeaveReason } from '../queue-account.ts';

/** The destination of dead letters, and the reason. */
export interface DeadLetters {
  readonly to: string;
  readonly reason: string;
}

/** Receives the positions of a command's settlement groups. */
export interface SettlementSink {
  /**
   * `dead`: set for dead letters. `notBeforeMs`: set for delayed messages, else 0. `removal`: set if the messages are
   * removed for good.
   */
  group(
    queue: string,
    outcome: OutcomeCode,
    dead: DeadLetters | null,
    notBeforeMs: number,
    removal: LeaveReason | null,
  ): void;
  position(position: number): void;
}

/** Reads settlement groups up to the end of the command. */
export function readSettlements(input: ByteReader, names: DestinationNames, sink: SettlementSink): void {
  while (input.at < input.end) {
    const queue = names.read(input);
    const outcome = input.byte();
    assert(outcome < outcomeCount, `a settle command holds the unknown outcome ${outcome}`);
    const isDead = outcome === outcomeCode['dead-letter'] || outcome === outcomeCode.expire;
    const dead = isDead ? { to: names.read(input), reason: names.read(input) } : null;
    const notBeforeMs = outcome === outcomeCode.delay || outcome === outcomeCode.postpone ? input.number() : 0;
    sink.group(queue, outcome as OutcomeCode, dead, notBeforeMs, readRemoval(input, outcome));
    readRuns(input, sink);
  }
}

function readRemoval(input: ByteReader, outcome: number): LeaveReason | null {
  if (outcome === outcomeCode.ack) return 'acknowledged';
  if (outcome === outcomeCode.discard) return 'dropped';
  if (outcome !== outcomeCode.remove) return null;
  const reason = leaveReasons[input.byte()];
  assert(reason !== undefined, 'a settle command removes messages for an unknown reason');
  return reason;
}

/** Returns the first outcome that this program does not know, up to the end of the command; null: all are known. */
export function findUnknownOutcome(input: ByteReader): number | null {
  while (input.at < input.end) {
    input.skip(input.number());
    const outcome = input.byte();
    if (outcome >= outcomeCount) return outcome;
    if (outcome === outcomeCode['dead-letter'] || outcome === outcomeCode.expire) {
      input.skip(input.number());
      input.skip(input.number());
    }
    if (outcome === outcomeCode.delay || outcome === outcomeCode.postpone) input.number();
    if (outcome === outcomeCode.remove && input.byte() >= leaveReasons.length) return outcome;
    for (let numbers = 2 * input.number(); numbers > 0; numbers--) input.number();
  }
  return null;
}

/** Reads positions written by `writeRuns`. */
export function readRuns(input: ByteReader, sink: Pick<SettlementSink, 'position'>): void {
  let previous = 0;
  for (let runs = input.number(); runs > 0; runs--) {
    const first = previous + input.signed();
    previous = first + input.number();
    for (let position = first; position <= previous; position++) sink.position(position);
  }
}
