import { ByteReader, hostOf, isAdvisoryTopic, isTopic, RecentMap } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';
import { commandType, isTakeOver } from '../../model/commands/format.ts';
import { inspectCommand } from '../../model/commands/inspect.ts';
import { readList, readText } from '../../model/commands/link-heads.ts';
import { readPublicationHead } from '../../model/commands/topics.ts';
import { copyMessage } from '../../model/copy-bytes.ts';
import { readRouteTopic } from '../../model/destinations/topic-route.ts';
import type { Message } from '../../model/effects.ts';
import { readMessage } from '../../model/read-message.ts';
import { committedTopicIdsMax, duplicateKey, unknownOriginal } from '../../state/messages/duplicate-ids.ts';
import type { Publication } from '../../protocol/messages.ts';
import { readRunMessage, toTopicDelivery } from '../../protocol/to-topic-delivery.ts';
import type { EdgeContext } from '../edge-context.ts';
import type { ProposalSequence } from '../nodes/proposal-sequence.ts';
import type { TopicFanOut } from './topic-fan-out.ts';
import { readSendingBranch } from '../../model/commands/branches.ts';
import type { OwnBranches } from '../branches/own-branches.ts';

/** Once this many sequences are remembered, the oldest closed ones are forgotten. */
const epochsKept = 64;

/** Passes topic messages, which come from the master or the log, to this node's subscribers. */
export class TopicMessages {
  readonly #topics: TopicFanOut;
  readonly #sequence: ProposalSequence;
  readonly #context: EdgeContext;
  readonly #branches: OwnBranches;
  /** The highest received number, by the epoch of its sequence. */
  readonly #lastNumbers = new Map<number, number>();
  /** The positions of delivered messages that may arrive again as their duplicates: see `committedTopicIds`. */
  readonly #delivered = new RecentMap<number>(committedTopicIdsMax);

  constructor(context: EdgeContext, topics: TopicFanOut, sequence: ProposalSequence, branches: OwnBranches) {
    this.#branches = branches;
    this.#topics = topics;
    this.#sequence = sequence;
    this.#context = context;
  }

  /** Handles a message that the master has forwarded. `owned`: its bytes are already a copy. */
  publish(published: Publication, owned: boolean): void {
    // Advisories are sent once, and may overtake the other messages of the master's series.
    const isNew = isAdvisoryTopic(published.destination) || this.#isNew(published);
    if (isNew && this.#topics.has(published.destination)) this.#deliverOnce(published, owned);
  }

  /**
   * Handles an applied command whose message each node delivers to its own subscribers, if it is for a topic.
   * `isDuplicate`: it is a branch's message that the state has ignored.
   */
  publishLogged(position: LogPosition, command: Uint8Array, isDuplicate: boolean): void {
    if (command[1] === commandType.linkGap) return this.#expectGap(command);
    const isOfBranch = command[1] === commandType.branchSend;
    const isOfMaster = isOfBranch || command[1] === commandType.fire || isTakeOver(command[1]);
    const head = isOfMaster ? null : readPublicationHead(position, command);
    // While this node has no sequence (epoch 0), the entries that it applies are older than all its subscriptions.
    if ((head !== null && !this.#isNew(head)) || this.#sequence.epoch === 0 || this.#topics.isEmpty) return;
    const record = head?.record ?? command;
    const destination = readRouteTopic(inspectCommand(record)?.queue ?? '');
    if (!isTopic(destination) || !this.#topics.has(destination)) return;
    if (head === null) {
      const message = readRunMessage(position, command, destination);
      const from = isOfBranch ? this.#branches.senderOf(readSendingBranch(command)) : 0;
      if (message === null || (isDuplicate && !this.#replacesOriginal(message, destination))) return;
      this.#topics.publish(message, Infinity, from);
      return;
    }
    const message = readMessage(record, { position, destination, deadLetter: null });
    const published = { ...head, destination, timestampMs: message.timestampMs, message };
    // A message that is stored in this very entry is not from a transaction, so no duplicate can take its place.
    if (head.stored === position) this.#deliver(published, false);
    else this.#deliverOnce(published, false);
  }

  /** See `TransferWriter.reportGap` and `reportMissed`. */
  #expectGap(command: Uint8Array): void {
    const input = new ByteReader(command);
    input.skip(2);
    const host = input.text();
    const topics = readList(input, () => readText(input));
    const marksMs = readList(input, () => input.number());
    const consumers =
      topics.length === 0
        ? this.#topics.subscribers().filter(({ destination }) => hostOf(destination) === host)
        : topics.flatMap((topic) => this.#topics.subscribersOf(topic));
    for (const consumer of new Set(consumers)) for (const ms of marksMs) consumer.expectGap(ms);
  }

  /** True if the message arrives for the first time. The log and a new master may repeat forwarded messages. */
  #isNew({ epoch, number }: Pick<Publication, 'epoch' | 'number'>): boolean {
    const numbers = this.#lastNumbers;
    const had = numbers.get(epoch);
    if (had !== undefined && number <= had) return false;
    if (had === undefined && numbers.size >= epochsKept) {
      for (const old of numbers.keys())
        if (numbers.size >= epochsKept && this.#context.state.openSequence(old) === undefined) numbers.delete(old);
    }
    numbers.set(epoch, number);
    return true;
  }

  /**
   * A producer may repeat a transaction whose topic message has a duplicate id. The repeated message then carries the
   * position of the original. Delivers only the first of the two that arrives.
   */
  #deliverOnce(published: Omit<Publication, 'type'>, owned: boolean): void {
    const { destination, message } = published;
    const id = message.attributes?.duplicateId ?? '';
    if (published.stored === 0 || id === '') return this.#deliver(published, owned);
    const stored =
      published.stored === unknownOriginal
        ? this.#context.state.committedTopicIds.get(duplicateKey({ destination, id }))
        : published.stored;
    if (stored !== undefined && this.#delivered.add(stored)) this.#deliver({ ...published, stored }, owned);
  }

  /** Whether a transaction has stored the original of this duplicate, and this node has not delivered it. */
  #replacesOriginal({ attributes }: Message, destination: string): boolean {
    const id = attributes?.duplicateId ?? '';
    const stored = this.#context.state.committedTopicIds.get(duplicateKey({ destination, id }));
    return stored !== undefined && this.#delivered.add(stored);
  }

  #deliver(published: Omit<Publication, 'type'>, owned: boolean): void {
    const { epoch, number, stored, destination, timestampMs, message } = published;
    const isOwn = epoch === this.#sequence.epoch;
    const kept = isOwn ? this.#sequence.publications.find(number) : undefined;
    const bytes = kept?.message ?? (owned ? message : copyMessage(message));
    const isSame = kept !== undefined && stored === 0;
    const shared = isSame
      ? kept.message
      : toTopicDelivery(epoch, number, { stored, destination, timestampMs, message: bytes });
    this.#topics.publish(shared, isOwn ? number : Infinity, kept?.from ?? 0);
  }
}
