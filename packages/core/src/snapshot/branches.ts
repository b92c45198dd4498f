// The section of a snapshot that has the `Branches`. It is a series of items, each with its kind in the first byte.
import { assert } from '@lockstep/kernel';
import type { ByteReader, LogPosition } from '@lockstep/kernel';

import { branchStatuses, partGoals } from '../model/branches.ts';
import type { BranchSend, BranchStatus, BranchView, PartListView } from '../model/branches.ts';
import type { ByteWriter } from '../model/commands/byte-writer.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { writeRuns } from '../model/commands/encoder.ts';
import { readRuns } from '../model/commands/settlements-reader.ts';
import type { Branch, Branches } from '../state/branches/branches.ts';

/** The sends and the held messages of a branch precede it. */
const itemKind = { send: 1, held: 2, branch: 3, outcome: 4, part: 5, failure: 6 } as const;

/** Keeps an item far below the size of a chunk, however scattered the positions are. */
const heldPerItemMax = 1000;

/** Writes one item. */
export type BranchItem = (out: ByteWriter) => void;

/** Later changes of the state do not affect the result. */
export function captureBranches({ open, outcomes, parts }: Branches): Iterable<BranchItem> {
  const branches = Array.from(open.values(), (branch) => ({ ...branch, sends: new Map(branch.sends) }));
  const partItems = [...parts.all()].flatMap(capturePartList);
  return listItems(branches, [...outcomes], partItems, [...parts.failures]);
}

function capturePartList({ host, login, xid, goal, sessions, unprepared }: PartListView): BranchItem[] {
  return Array.from(sessions, ([session, epoch]) => {
    const isPrepared = !unprepared.has(session);
    return (out) => {
      out.byte(itemKind.part);
      for (const text of [host, login, xid, session]) out.text(text);
      out.number(epoch);
      out.byte(partGoals.indexOf(goal));
      out.byte(isPrepared ? 1 : 0);
    };
  });
}

function* listItems(
  branches: readonly BranchView[],
  outcomes: readonly (readonly [key: string, status: BranchStatus])[],
  parts: readonly BranchItem[],
  failures: readonly (readonly [key: string, cause: string])[],
): Iterable<BranchItem> {
  for (const branch of branches) {
    for (const send of branch.sends.values()) yield (out) => writeSend(out, send);
    for (const { queue, positions } of branch.held) {
      for (let from = 0; from < positions.length; from += heldPerItemMax)
        yield (out) => writeHeld(out, queue, positions, from);
    }
    yield (out) => writeBranch(out, branch);
  }
  for (const [key, status] of outcomes) yield (out) => writeOutcome(out, key, status);
  yield* parts;
  for (const [key, cause] of failures) yield (out) => writeFailure(out, key, cause);
}

function writeSend(out: ByteWriter, { position, destination, size }: BranchSend): void {
  out.byte(itemKind.send);
  out.number(position);
  out.text(destination);
  out.number(size);
}

/** `from` is 0 for the first item of a group. */
function writeHeld(out: ByteWriter, queue: string, positions: readonly number[], from: number): void {
  out.byte(itemKind.held);
  out.number(from);
  out.text(queue);
  writeRuns(out, positions, from, Math.min(positions.length, from + heldPerItemMax));
}

function writeBranch(out: ByteWriter, branch: BranchView): void {
  out.byte(itemKind.branch);
  out.byte(branchStatuses.indexOf(branch.status));
  out.byte(branch.mayHaveSent ? 1 : 0);
  out.number(branch.position);
  out.number(branch.preparedMs);
  for (const text of [branch.host, branch.login, branch.xid, branch.sender]) out.text(text);
}

function writeOutcome(out: ByteWriter, key: string, status: BranchStatus): void {
  out.byte(itemKind.outcome);
  out.text(key);
  out.byte(branchStatuses.indexOf(status));
}

function writeFailure(out: ByteWriter, key: string, cause: string): void {
  out.byte(itemKind.failure);
  out.text(key);
  out.text(cause);
}

/** Reads the items into a state. */
export class BranchItemReader {
  readonly #branches: Branches;
  readonly #names: DestinationNames;
  readonly #refersTo: (position: LogPosition) => void;
  /** Those of the next branch. */
  #sends: Branch['sends'] = new Map();
  #held: { readonly queue: string; readonly positions: number[] }[] = [];

  constructor(branches: Branches, names: DestinationNames, refersTo: (position: LogPosition) => void) {
    this.#branches = branches;
    this.#names = names;
    this.#refersTo = refersTo;
  }

  read(input: ByteReader): void {
    const kind = input.byte();
    if (kind === itemKind.send) return this.#readSend(input);
    if (kind === itemKind.held) return this.#readHeld(input);
    if (kind === itemKind.branch) return this.#readBranch(input);
    if (kind === itemKind.part) return this.#readPart(input);
    if (kind === itemKind.failure) return void this.#branches.parts.failures.set(input.text(), input.text());
    assert(kind === itemKind.outcome, 'the snapshot has an unknown item about branches');
    this.#branches.outcomes.set(input.text(), readStatus(input));
  }

  #readSend(input: ByteReader): void {
    const position = input.number() as LogPosition;
    this.#sends.set(position, { position, destination: this.#names.read(input), size: input.number() });
    this.#refersTo(position);
  }

  #readHeld(input: ByteReader): void {
    const from = input.number();
    const queue = this.#names.read(input);
    if (from === 0) this.#held.push({ queue, positions: [] });
    const positions = this.#held.at(-1)?.positions;
    assert(positions?.length === from, 'the snapshot lacks held messages of a branch');
    readRuns(input, { position: (position) => void positions.push(position) });
  }

  #readPart(input: ByteReader): void {
    const name = { host: input.text(), login: input.text(), xid: input.text() };
    const session = input.text();
    const list = this.#branches.parts.add(name, session, input.number());
    const goal = partGoals[input.byte()];
    assert(goal !== undefined, 'the snapshot has a part of a branch with an unknown goal');
    list.goal = goal;
    if (input.byte() === 1) list.unprepared.delete(session);
  }

  #readBranch(input: ByteReader): void {
    const status = readStatus(input);
    const mayHaveSent = input.byte() === 1;
    const head = { status, mayHaveSent, position: input.number(), preparedMs: input.number() };
    const names = { host: input.text(), login: input.text(), xid: input.text(), sender: input.text() };
    this.#branches.add({ ...head, ...names, sends: this.#sends, held: this.#held });
    this.#sends = new Map();
    this.#held = [];
  }
}

function readStatus(input: ByteReader): BranchStatus {
  const status = branchStatuses[input.byte()];
  assert(status !== undefined, 'the snapshot has a branch with an unknown status');
  return status;
}
