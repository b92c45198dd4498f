import { ByteReader, matchVarint, skipVarint } from '@lockstep/kernel';
import { commandType, commandVersion, isTakeOver } from './format.ts';

/** True for types that are followed by two numbers and the type of an inner command. */
function hasInner(type: number): boolean {
  const { sequenced, published, publishedToAll, fire, copy, branchSend } = commandType;
  if (type === sequenced || type === published || type === publishedToAll) return true;
  return type === fire || type === copy || type === branchSend;
}

/** Returns the type of the inner command, or `type` if there is none. `type` has just been read. */
export function innerType(type: number, input: ByteReader): number {
  if (isTakeOver(type)) {
    input.skip(input.number());
    // After a refusal no inner command follows.
    return input.at === input.end ? type : input.byte();
  }
  if (!hasInner(type)) return type;
  input.number();
  input.number();
  return input.byte();
}

/** Returns the position of the schedule that has sent the record's message; 0: a client has sent it. */
export function schedulePositionOf(record: Uint8Array): number {
  if (record[1] !== commandType.fire && record[1] !== commandType.copy) return 0;
  const input = new ByteReader();
  input.start(record, 2);
  return input.number();
}

/**
 * Returns the positions of the records from which the master has made this one, the nearest first: the original of a
 * copy or of a branch's message, and the schedule that has sent the message.
 */
export function sourcesOf(record: Uint8Array): readonly number[] {
  const type = record[1];
  if (type !== commandType.fire && type !== commandType.copy && type !== commandType.branchSend) return [];
  const input = new ByteReader();
  input.start(record, 2);
  const first = input.number();
  const second = input.number();
  if (type === commandType.branchSend) return [second];
  return [type === commandType.copy ? second : 0, first].filter((position) => position > 0);
}

/** For the message of a transaction, returns the epoch of its sequence; 0: it is one of an import; null: of neither. */
export function partEpochOf(record: Uint8Array): number | null {
  if (record[1] === commandType.transactionPart) return 0;
  if (record[1] !== commandType.sequenced || record[innerTypeAt(record)] !== commandType.transactionPart) return null;
  const input = new ByteReader();
  input.start(record, 2);
  return input.number();
}

/** Returns the offset of the inner command's type. `from`: where the command begins. */
export function innerTypeAt(command: Uint8Array, from: number = 0): number {
  return skipVarint(command, skipVarint(command, from + 2));
}

/** Returns the type of the inner command; 0: this is not a `sequenced` command with that epoch and number. */
export function sequencedType(command: Uint8Array, epoch: number, number: number): number {
  if (command[0] !== commandVersion || command[1] !== commandType.sequenced) return 0;
  const epochEnd = matchVarint(command, 2, epoch);
  const numberEnd = epochEnd === 0 ? 0 : matchVarint(command, epochEnd, number);
  return numberEnd === 0 ? 0 : (command[numberEnd] ?? 0);
}
