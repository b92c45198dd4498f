import { decodeText, hostOf, isTemporaryQueue, temporaryOwnerOf } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import { isTopicNote } from '../../model/destinations/topic-route.ts';
import type { Queue } from '../queues/queue.ts';
import type { MessageStore } from '../messages/message-store.ts';
import type { ProposalSequenceState } from '../nodes/proposal-sequence-state.ts';
import type { TemporaryDeclarations } from './temporary-declarations.ts';

interface Owner {
  readonly sequence: ProposalSequenceState;
  /** See `ownerEntry`. */
  readonly entry: string;
  /** The owner's virtual host; null: the owner has registered below feature level 6. */
  readonly host: string | null;
  /** The owner's queues that have received a message. */
  readonly queues: Set<string>;
}

/**
 * How the log and snapshots name an owner. Neither the name nor the host can contain a line break. Old entries lack the
 * host.
 */
export function ownerEntry(owner: string, host: string | null): string {
  return host === null ? owner : `${owner}\n${host}`;
}

/**
 * The owners of temporary queues. Their queues accept messages as long as the owner is connected. The owners are part
 * of the replicated state, through the `owners` of each sequence; the queues follow from the messages. A named
 * temporary queue accepts messages as long as it is declared.
 */
export class TemporaryQueues {
  readonly #messages: MessageStore;
  readonly #named: TemporaryDeclarations;
  readonly #owners = new Map<string, Owner>();
  #dropped = 0;
  #ended = 0;
  /** Tells the master of each message that `admits` drops. */
  onDropped: ((queue: string) => void) | null = null;

  constructor(messages: MessageStore, named: TemporaryDeclarations) {
    this.#named = named;
    this.#messages = messages;
  }

  /** Messages for disconnected owners since this process began. Not part of the replicated state. */
  get droppedMessages(): number {
    return this.#dropped;
  }

  /** Owners that have disconnected since this process began. Not part of the replicated state. */
  get endedOwners(): number {
    return this.#ended;
  }

  hasOwner(name: string): boolean {
    return this.#owners.has(name);
  }

  /** The node that serves the owner; empty: the owner is gone. */
  nodeOf(name: string): string {
    return this.#owners.get(name)?.sequence.node ?? '';
  }

  /** True for a temporary queue whose owner is gone. The call changes nothing. */
  isGone(queue: string): boolean {
    return isTemporaryQueue(queue) && this.#ownerOf(queue) === undefined && !this.#named.has(queue);
  }

  /**
   * True if the queue accepts a message. False: it is a temporary one whose owner is gone, and the message counts as
   * dropped.
   */
  admits(queue: string): boolean {
    if (this.accepts(queue)) return true;
    if (isTopicNote(queue)) return false;
    this.#dropped++;
    this.onDropped?.(queue);
    return false;
  }

  /**
   * Like `admits`, but counts no dropped message. For a message that stays where it is if the queue does not accept it.
   */
  accepts(queue: string): boolean {
    if (!isTemporaryQueue(queue)) return true;
    const owner = this.#ownerOf(queue);
    owner?.queues.add(queue);
    return owner !== undefined || this.#named.has(queue);
  }

  /**
   * The name of a queue has the virtual host of the sender. An owner in another host could never read that queue, and
   * so does not count.
   */
  #ownerOf(queue: string): Owner | undefined {
    const owner = this.#owners.get(temporaryOwnerOf(queue));
    return owner?.host === null || owner?.host === hostOf(queue) ? owner : undefined;
  }

  /**
   * Applies a `temporary` command, starting after its type: an owner at the sequence's node has connected or
   * disconnected.
   */
  applyCommand(sequence: ProposalSequenceState, input: ByteReader): void {
    const isConnected = input.byte() === 1;
    const owner = decodeText(input.bytes.subarray(input.at, input.end));
    if (isConnected) this.addOwner(sequence, owner);
    else this.removeOwner(owner);
  }

  addOwner(sequence: ProposalSequenceState, entry: string): void {
    const [name = '', host = null] = entry.split('\n');
    if (this.#owners.has(name)) return;
    sequence.owners.add(entry);
    this.#owners.set(name, { sequence, entry, host, queues: new Set() });
  }

  /** Removes all owners at the sequence's node. */
  removeOwnersOf(sequence: ProposalSequenceState): void {
    for (const owner of [...sequence.owners]) this.removeOwner(owner);
  }

  /** Removes an owner and its queues with their messages. */
  removeOwner(entry: string): void {
    const name = entry.split('\n')[0]!;
    const owner = this.#owners.get(name);
    if (owner === undefined) return;
    owner.sequence.owners.delete(owner.entry);
    this.#owners.delete(name);
    this.#ended++;
    for (const queue of owner.queues) this.deleteQueue(queue);
  }

  /** Deletes a queue that accepts no more messages, with its messages and its account. */
  deleteQueue(name: string): void {
    this.#drop(this.#messages.queues.get(name));
    this.#messages.accounts.end(name);
  }

  #drop(queue: Queue | undefined): void {
    if (queue === undefined) return;
    while (queue.list.findFrom(0)) this.#messages.dropFound(queue, 'deleted');
    queue.paused = false;
    this.#messages.directory.drop(queue);
  }
}
