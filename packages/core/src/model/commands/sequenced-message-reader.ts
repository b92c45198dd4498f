import { ByteReader } from '@lockstep/kernel';
import type { MessageAttributes } from '../attributes.ts';
import { readAttributes } from './attributes.ts';
import type { DestinationNames } from './destination-names.ts';
import { commandType } from './format.ts';
import { innerType } from './sequenced.ts';

/** The properties of a message in a `sequenced` or `takeOver` command. */
export interface SequencedMessage {
  readonly destination: string;
  /** Header block and body together, bytes. */
  readonly size: number;
  readonly attributes?: MessageAttributes | null;
  readonly timestampMs?: number;
}

export class SequencedMessageReader {
  readonly #names: DestinationNames;
  readonly #input = new ByteReader();
  readonly #skippedId = { from: 0, length: 0 };

  constructor(names: DestinationNames) {
    this.#names = names;
  }

  /** Null: the command has no message. `withId` false: its attributes lack the duplicate id, which saves decoding it. */
  read(command: Uint8Array, withId: boolean = true): SequencedMessage | null {
    const input = this.#input;
    input.start(command, 1);
    const type = innerType(input.byte(), input);
    if (type !== commandType.enqueue && type !== commandType.transactionPart) return null;
    input.byte();
    const timestampMs = input.number();
    const attributes = readAttributes(input, withId ? null : this.#skippedId);
    return { destination: this.#names.read(input), size: readContentSize(input), attributes, timestampMs };
  }
}

/** Returns the size of header block and body in the rest of a message's command. */
export function readContentSize(input: ByteReader): number {
  const headerLength = input.number();
  return input.end - input.skip(headerLength);
}
