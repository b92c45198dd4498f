import { AssertionError, ByteReader, decodeText } from '@lockstep/kernel';
import { withoutRoute } from '../destinations/topic-route.ts';
import { readAttributes } from './attributes.ts';
import { commandType, commandVersion } from './format.ts';
import { findUnknownOutcome } from './settlements-reader.ts';
import { innerType } from './sequenced.ts';
import { readBranchOrder } from './branches.ts';

/** Summary of a command, for offline tools. */
export interface CommandSummary {
  /**
   * `part`: a message of a transaction or an import. `end`: the end of either. `sequence`: a change of a node's
   * proposal sequence without a stored message. `care`: an operator's command for a queue. `link`: an entry about links
   * to other brokers.
   */
  readonly kind: 'message' | 'part' | 'settlement' | 'end' | 'opening' | 'sequence' | 'care' | 'link';
  /** Destination of a message or part, as its sender named it. */
  readonly queue: string | null;
  /** True if it settles messages. */
  readonly isSettling: boolean;
}

const kinds: Readonly<Record<number, CommandSummary['kind']>> = {
  [commandType.startMastership]: 'opening',
  [commandType.enqueue]: 'message',
  [commandType.settle]: 'settlement',
  [commandType.transactionPart]: 'part',
  [commandType.transactionEnd]: 'end',
  [commandType.branchEnd]: 'end',
  [commandType.decideBranch]: 'care',
  [commandType.importEnd]: 'end',
  [commandType.localImportEnd]: 'end',
  [commandType.openSequence]: 'sequence',
  [commandType.refuse]: 'sequence',
  [commandType.register]: 'sequence',
  [commandType.expireLease]: 'sequence',
  [commandType.rangeStarts]: 'sequence',
  [commandType.lost]: 'sequence',
  [commandType.relayed]: 'sequence',
  [commandType.linkGap]: 'sequence',
  [commandType.move]: 'care',
  [commandType.pause]: 'care',
  [commandType.forget]: 'care',
  [commandType.temporary]: 'sequence',
  [commandType.bind]: 'care',
  [commandType.unbind]: 'care',
  [commandType.postpone]: 'care',
  [commandType.enableCopies]: 'care',
  [commandType.beginAccounts]: 'care',
  [commandType.countLost]: 'care',
  [commandType.streams]: 'care',
  [commandType.streamRecords]: 'care',
  [commandType.settings]: 'care',
  [commandType.settingsRemovingHosts]: 'care',
  [commandType.hostRemoved]: 'care',
  [commandType.forgetIds]: 'care',
  [commandType.pauseLink]: 'care',
  [commandType.keepSubscription]: 'care',
  [commandType.idHashing]: 'care',
  [commandType.forgetHashedIds]: 'care',
  [commandType.shortenExpiries]: 'care',
  [commandType.link]: 'link',
  [commandType.takeOver]: 'link',
  [commandType.takeOverWithHistory]: 'link',
};

/** Null: the bytes are not a command, as far as they were checked. The summary of a damaged command may be wrong. */
export function inspectCommand(command: Uint8Array): CommandSummary | null {
  const input = new ByteReader();
  input.start(command);
  try {
    if (input.byte() !== commandVersion) return null;
    const type = innerType(input.byte(), input);
    const kind = kinds[type];
    if (kind === undefined) return null;
    if (kind === 'message' || kind === 'part') {
      input.byte();
      input.number();
      readAttributes(input);
      return { kind, queue: withoutRoute(decodeText(input.prefixed())), isSettling: false };
    }
    if (type === commandType.branchEnd) readBranchOrder(input);
    if (type === commandType.transactionEnd || type === commandType.branchEnd) input.number();
    else if (kind !== 'settlement') return { kind, queue: null, isSettling: false };
    const isSettling = input.at < input.end;
    // The positions are not listed: a damaged run may have billions of them.
    return findUnknownOutcome(input) === null ? { kind, queue: null, isSettling } : null;
  } catch (error) {
    if (error instanceof AssertionError) return null;
    throw error;
  }
}

/** Names a command for a report, such as `enqueue for /queue/orders`. The bytes may be anything. */
export function describeCommand(command: Uint8Array): string {
  const input = new ByteReader();
  input.start(command);
  let type: number;
  try {
    input.skip(1);
    type = innerType(input.byte(), input);
  } catch {
    return 'an incomplete command';
  }
  const name = Object.entries(commandType).find(([, number]) => number === type)?.[0] ?? `type ${type}`;
  const queue = inspectCommand(command)?.queue ?? null;
  return queue === null ? name : `${name} for ${queue}`;
}
