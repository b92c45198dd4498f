// The commands of two-phase commit (ADR 0073).
import { assert, ByteReader } from '@lockstep/kernel';

import { branchActions, concernsPart } from '../branches.ts';
import type { BranchAction, BranchOrder, OperatorAction } from '../branches.ts';
import type { Message } from '../effects.ts';
import type { ByteWriter } from './byte-writer.ts';
import { writeStoredMessage } from './encoder.ts';
import { commandType, commandVersion } from './format.ts';

export interface LoggedBranchOrder extends BranchOrder {
  /** See `BranchView.sender`. */
  readonly sender: string;
  readonly timeMs: number;
}

/** Writes the beginning of a `branchEnd` after its type. The fields of a `transactionEnd` follow. */
export function writeBranchOrder(out: ByteWriter, order: LoggedBranchOrder): void {
  out.byte(branchActions.indexOf(order.action));
  out.number(order.timeMs);
  for (const text of [order.host, order.login, order.xid, order.sender]) out.text(text);
  if (concernsPart(order)) for (const text of [order.part, order.cause]) out.text(text);
}

export function readBranchOrder(input: ByteReader): LoggedBranchOrder {
  const action = readBranchAction(input);
  const timeMs = input.number();
  const host = input.text();
  const login = input.text();
  const xid = input.text();
  const sender = input.text();
  const [part, cause] = concernsPart({ action }) ? [input.text(), input.text()] : ['', ''];
  return { action, timeMs, host, login, xid, sender, part, cause };
}

export function readBranchAction(input: ByteReader): BranchAction {
  const action = branchActions[input.byte()];
  assert(action !== undefined, 'a command has an unknown action for a branch');
  return action;
}

/** Writes an operator's decision. `branch`: see `BranchView.position`. */
export function writeBranchDecision(out: ByteWriter, branch: number, action: OperatorAction): void {
  out.byte(commandVersion);
  out.byte(commandType.decideBranch);
  out.byte(branchActions.indexOf(action));
  out.number(branch);
}

/** Sends the message of a branch, whose record is at `message.position`, to `destination`. */
export function writeBranchSend(
  out: ByteWriter,
  branch: number,
  message: Message,
  destination: Uint8Array,
  timestampMs: number,
): void {
  out.byte(commandVersion);
  out.byte(commandType.branchSend);
  out.number(branch);
  out.number(message.position);
  out.byte(commandType.enqueue);
  writeStoredMessage(out, destination, timestampMs, message, message.attributes);
}

/** Returns the position of the branch that a `branchSend` belongs to. */
export function readSendingBranch(command: Uint8Array): number {
  const input = new ByteReader();
  input.start(command, 2);
  return input.number();
}
