import { ByteReader, decodeText } from '@lockstep/kernel';
import { ByteWriter } from './byte-writer.ts';
import { writeImportEnd, writeSettleHead } from './encoder.ts';
import type { ImportedHistory } from './encoder.ts';
import { commandType, importedFlag } from './format.ts';

/** Replaces a lost message of an import. It settles nothing, and only leaves a hole in the streams. */
const lostPartCommand = written(writeSettleHead);

interface LostEntry {
  readonly position: number;
  /** Index of the part, if the entry was a message of the import. */
  readonly part: number;
}

/**
 * Repairs imports that have lost messages. An import takes effect only if its end counts all its messages, so the end
 * is replaced by one that does not count the lost ones. Receives all entries of the log, in order.
 */
export class DamagedImports {
  /** The commands that replace lost messages and ends, by position. */
  readonly replacements: Map<number, Uint8Array> = new Map();
  readonly #input = new ByteReader();
  #parts: number;
  #lost: LostEntry[] = [];
  #mayLackFirstParts: boolean;

  /**
   * `parts`: number of messages that an import already has at the beginning of the log. `isBeginningLost`: nothing is
   * known about the entries before the log, which may have been the first messages of an import.
   */
  constructor(parts: number, isBeginningLost: boolean) {
    this.#parts = parts;
    this.#mayLackFirstParts = isBeginningLost;
  }

  addLost(position: number): void {
    this.#lost.push({ position, part: this.#parts + this.#lost.length });
  }

  add(position: number, command: Uint8Array): void {
    const input = this.#input;
    input.start(command);
    input.skip(1);
    const type = input.byte();
    if (type === commandType.transactionPart) this.#parts++;
    // This is a `lostPartCommand`. An earlier repair has written it in place of a lost message, and was interrupted
    // before it replaced the end of the import.
    else if (type === commandType.settle && command.length === lostPartCommand.length) this.addLost(position);
    else if (type === commandType.importEnd || type === commandType.localImportEnd) this.#end(position, input, type);
    else if (type === commandType.startMastership || type === commandType.transactionEnd || type === commandType.lost)
      this.#reset();
  }

  #end(position: number, input: ByteReader, type: number): void {
    const count = input.number();
    const order = type === commandType.localImportEnd ? decodeText(input.prefixed()) : null;
    const unknown = count - this.#parts - this.#lost.length;
    const before = this.#mayLackFirstParts ? Math.max(0, unknown) : 0;
    // The lost entries count as parts of the import only if they make up exactly the missing number. Otherwise some of
    // them were other commands, and nobody knows which.
    const areParts = this.#parts < count && unknown === before;
    // An import with an `order`, such as a reconciliation, is not repaired, and so is lost as a whole. The broker then
    // does not remember that reconciliation, so the operator can repeat it, and gets all its messages.
    if (areParts && (order ?? '') === '') {
      const lostParts = [...Array(before).keys(), ...this.#lost.map(({ part }) => before + part)];
      const histories = withoutParts(readHistories(input), lostParts);
      for (const lost of this.#lost) this.replacements.set(lost.position, lostPartCommand);
      this.replacements.set(
        position,
        written((out) => writeImportEnd(out, this.#parts, histories, order)),
      );
    }
    this.#reset();
  }

  #reset(): void {
    this.#parts = 0;
    this.#lost = [];
    this.#mayLackFirstParts = false;
  }
}

function written(write: (out: ByteWriter) => void): Uint8Array {
  const out = new ByteWriter(0);
  write(out);
  return out.view(0, out.length).slice();
}

/** Reads what `writeImportEnd` has written after the number of parts. */
function readHistories(input: ByteReader): readonly ImportedHistory[] {
  const histories: ImportedHistory[] = [];
  for (let next = 0; input.at < input.end;) {
    const part = next + input.number();
    next = part + 1;
    const count = input.number();
    const flags = input.byte();
    const isDead = (flags & importedFlag.deadLetter) !== 0;
    const deadLetter = isDead
      ? { reason: decodeText(input.prefixed()), originalDestination: decodeText(input.prefixed()) }
      : null;
    histories.push({ part, count, isRedelivered: (flags & importedFlag.redelivered) !== 0, deadLetter });
  }
  return histories;
}

/** Renumbers the remaining parts. Both lists are ordered. */
function withoutParts(histories: readonly ImportedHistory[], lost: readonly number[]): readonly ImportedHistory[] {
  const remaining: ImportedHistory[] = [];
  let lostBefore = 0;
  for (const history of histories) {
    while (lostBefore < lost.length && lost[lostBefore]! < history.part) lostBefore++;
    if (lost[lostBefore] !== history.part) remaining.push({ ...history, part: history.part - lostBefore });
  }
  return remaining;
}
