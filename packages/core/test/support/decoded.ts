import { ByteReader } from '@lockstep/kernel';
import { readAttributes } from '../../src/model/commands/attributes.ts';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import { commandType } from '../../src/model/commands/format.ts';
import { readSettlements } from '../../src/model/commands/settlements-reader.ts';

const names = new DestinationNames();
const outcomes = ['ack', 'requeue', 'dead-letter', 'discard', 'return', 'delay', 'expire', 'remove', 'lose'];

export interface ModelSettlement {
  readonly queue: string;
  readonly position: number;
  readonly outcome: string;
  readonly dead: { readonly to: string; readonly reason: string } | null;
}

/** The content of a command in a proposal sequence. */
export interface Decoded {
  readonly epoch: number;
  readonly number: number;
  readonly type: 'send' | 'part' | 'settle' | 'end';
  /** Only for messages, like the fields up to `duplicateId`. */
  readonly queue: string;
  readonly body: string;
  readonly priority: number;
  readonly timestampMs: number;
  readonly duplicateId: string;
  readonly settlements: readonly ModelSettlement[];
}

const innerTypes: Readonly<Record<number, Decoded['type']>> = {
  [commandType.enqueue]: 'send',
  [commandType.transactionPart]: 'part',
  [commandType.settle]: 'settle',
  [commandType.transactionEnd]: 'end',
};

export function decoded(command: Uint8Array): Decoded | null {
  if (command[1] !== commandType.sequenced) return null;
  const input = new ByteReader();
  input.start(command);
  input.skip(2);
  const epoch = input.number();
  const number = input.number();
  const type = innerTypes[input.byte()]!;
  const settlements: ModelSettlement[] = [];
  if (type === 'send' || type === 'part') {
    input.byte();
    const timestampMs = input.number();
    const attributes = readAttributes(input);
    const message = { priority: attributes?.priority ?? 4, timestampMs, duplicateId: attributes?.duplicateId ?? '' };
    const queue = text(input.prefixed());
    input.prefixed();
    return { epoch, number, type, queue, body: text(input.bytes.subarray(input.at)), ...message, settlements };
  }
  if (type === 'end') input.number();
  let group: Omit<ModelSettlement, 'position'> = { queue: '', outcome: '', dead: null };
  readSettlements(input, names, {
    group: (queue, outcome, dead) => (group = { queue, outcome: outcomes[outcome]!, dead }),
    // The group that follows `lose` settles the same messages.
    position: (position) => group.outcome === 'lose' || settlements.push({ ...group, position }),
  });
  return { epoch, number, type, queue: '', body: '', priority: 4, timestampMs: 0, duplicateId: '', settlements };
}

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
