import type { LogPosition } from '@lockstep/kernel';
import { ByteWriter } from '../../src/model/commands/byte-writer.ts';
import { DestinationNames } from '../../src/model/commands/destination-names.ts';
import {
  writeDeadLetters,
  writeDelays,
  writeEnqueue,
  writeStoredMessage,
  writeSettlementGroup,
} from '../../src/model/commands/encoder.ts';
import { commandType, outcomeCode } from '../../src/model/commands/format.ts';
import type { SettlementOutcome } from '../../src/model/commands/format.ts';
import {
  writeLeaseExpiry,
  writeRegistrations,
  writeOpenSequence,
  writeRefusedNumbers,
  writeSequencedHead,
} from '../../src/model/commands/sequence-encoder.ts';
import { writeMoveMessages } from '../../src/model/commands/queue-admin.ts';
import type { MessageAttributes } from '../../src/index.ts';
import { ReplicatedState } from '../../src/state/replicated-state.ts';
import { StateCommands } from '../../src/state/state-commands.ts';
import { newMessage, RecordSet } from './test-bench.ts';

const names = new DestinationNames();

function command(write: (out: ByteWriter) => void): Uint8Array {
  const out = new ByteWriter(0);
  write(out);
  return out.view(0, out.length);
}

export const openSequence = (node: string, run: string): Uint8Array =>
  command((out) => writeOpenSequence(out, node, run));
export const expireLease = (epoch: number, gone = false): Uint8Array =>
  command((out) => writeLeaseExpiry(out, epoch, gone));

export function mark(epoch: number, on: boolean, ...queues: string[]): Uint8Array {
  return command((out) =>
    writeRegistrations(
      out,
      epoch,
      on,
      queues.map((queue) => names.bytesOf(queue)),
    ),
  );
}

export function move(from: string, to: string, ...positions: number[]): Uint8Array {
  return command((out) => writeMoveMessages(out, names.bytesOf(from), names.bytesOf(to), positions));
}

export function refuse(epoch: number, number: number, through: number, session = 1, lastCompleted = 0): Uint8Array {
  const refused = { epoch, number, through, session, lastCompleted };
  return command((out) => writeRefusedNumbers(out, refused, { code: 'store-full', message: 'é full' }));
}

export function enqueue(queue: string, body: string): Uint8Array {
  return command((out) => writeEnqueue(out, commandType.enqueue, names.bytesOf(queue), 1_000, newMessage(body)));
}

export function sequenced(
  type: typeof commandType.enqueue | typeof commandType.transactionPart,
  epoch: number,
  number: number,
  queue: string,
  body: string,
  attributes: Partial<MessageAttributes> | null = null,
): Uint8Array {
  return command((out) => {
    writeSequencedHead(out, epoch, number, type);
    const message = newMessage(body, attributes);
    writeStoredMessage(out, names.bytesOf(queue), 1_000, message, message.attributes);
  });
}

/** A settlement, or (`parts` given) the end of a transaction. */
export function settled(
  epoch: number,
  number: number,
  queue: string,
  outcome: Exclude<SettlementOutcome, 'remove' | 'postpone'>,
  positions: readonly number[],
  parts: number | null = null,
): Uint8Array {
  return command((out) => {
    writeSequencedHead(out, epoch, number, parts === null ? commandType.settle : commandType.transactionEnd);
    if (parts !== null) out.number(parts);
    if (positions.length === 0) return;
    const name = names.bytesOf(queue);
    if (outcome === 'dead-letter') writeDeadLetters(out, name, names.bytesOf('/queue/dead'), 'rejected', positions);
    else if (outcome === 'expire')
      writeDeadLetters(out, name, names.bytesOf('/queue/dead'), 'expired', positions, outcome);
    else if (outcome === 'delay') writeDelays(out, name, 5_000, positions);
    else writeSettlementGroup(out, name, outcomeCode[outcome], positions, 0, positions.length);
  });
}

/** A replicated state, to which commands are applied at increasing positions, and the events of its listener. */
export class StateBench {
  readonly state: ReplicatedState = new ReplicatedState();
  readonly commands: StateCommands;
  readonly records: RecordSet = new RecordSet();
  readonly events: string[] = [];

  constructor() {
    this.commands = new StateCommands(this.state, new DestinationNames());
  }

  /** Returns the position. */
  apply(bytes: Uint8Array, position: number = this.state.applied + 1): number {
    const { events } = this;
    this.commands.apply(position as LogPosition, bytes, this.records, {
      opened: (node, run, epoch) => events.push(`opened ${node} ${run} ${epoch}`),
      completed: (epoch, number, accepted) => events.push(`taken ${epoch} ${number}${accepted ? '' : ' not accepted'}`),
      refused: (epoch, number, through, { code, message }) =>
        events.push(`refused ${epoch} ${number}-${through} ${code} ${message}`),
      registered: (epoch, queues, on) => events.push(`marked ${epoch} ${queues.join()} ${on}`),
      leaseExpired: (epoch) => events.push(`lease expired ${epoch}`),
    });
    return position;
  }

  /** Positions in the queue, with `!` if the next delivery is a redelivery. */
  in(queue: string): string[] {
    const found = this.state.queues.get(queue);
    const positions: string[] = [];
    for (let from = 0; found?.list.findFrom(from) === true; from = found.list.position + 1) {
      positions.push(`${found.list.position}${found.foundWasDelivered ? '!' : ''}`);
    }
    return positions;
  }
}
