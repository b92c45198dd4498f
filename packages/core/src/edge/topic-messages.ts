import type { LogPosition } from '@lockstep/kernel';
import { advisoryPrefix } from '../model/advisories.ts';
import { commandType, isTakeOver } from '../model/commands/format.ts';
import { inspectCommand } from '../model/commands/inspect.ts';
import { readPublicationHead } from '../model/commands/topics.ts';
import { copyMessage } from '../model/copy-bytes.ts';
import { isTopic, readRouteTopic } from '../model/destinations/topic-route.ts';
import { readMessage } from '../model/read-message.ts';
import type { Publication } from '../stream/messages.ts';
import { readJobMessage, toTopicDelivery } from '../stream/to-topic-delivery.ts';
import type { EdgeState } from './edge-options.ts';
import type { ProposalStream } from './proposal-stream.ts';
import type { TopicFanOut } from './topic-fan-out.ts';

/** Passes topic messages, which come from the master or the log, to this node's subscribers. */
export class TopicMessages {
  readonly #topics: TopicFanOut;
  readonly #stream: ProposalStream;
  readonly #state: () => Pick<EdgeState, 'streams'>;

  constructor(topics: TopicFanOut, stream: ProposalStream, state: () => Pick<EdgeState, 'streams'>) {
    this.#topics = topics;
    this.#stream = stream;
    this.#state = state;
  }

  /** Handles a message that the master has forwarded. `owned`: its bytes are already a copy. */
  publish(published: Publication, owned: boolean): void {
    // Advisories are sent once, and may overtake the other messages of the master's series.
    const isNew = published.destination.startsWith(advisoryPrefix) || this.#isNew(published);
    if (isNew && this.#topics.has(published.destination)) this.#deliver(published, owned);
  }

  /** Handles an applied command whose message each node delivers to its own subscribers, if it is for a topic. */
  publishLogged(position: LogPosition, command: Uint8Array): void {
    const isOfJobOrLink = command[1] === commandType.fire || isTakeOver(command[1]);
    const head = isOfJobOrLink ? null : readPublicationHead(position, command);
    // The entries before this node's stream are older than all its subscriptions.
    if ((head !== null && !this.#isNew(head)) || this.#stream.epoch === 0 || this.#topics.isEmpty) return;
    const record = head?.record ?? command;
    const destination = readRouteTopic(inspectCommand(record)?.queue ?? '');
    if (!isTopic(destination) || !this.#topics.has(destination)) return;
    if (head === null) {
      const message = readJobMessage(position, command, destination);
      if (message !== null) this.#topics.publish(message, Infinity, 0);
      return;
    }
    const message = readMessage(record, { position, destination, deadLetter: null });
    this.#deliver({ ...head, destination, timestampMs: message.timestampMs, message }, false);
  }

  #isNew({ epoch, number }: Pick<Publication, 'epoch' | 'number'>): boolean {
    return this.#topics.isNew(epoch, number, (one) => this.#isOpen(one));
  }

  #deliver(published: Omit<Publication, 'type'>, owned: boolean): void {
    const { epoch, number, stored, destination, timestampMs, message } = published;
    const isOwn = epoch === this.#stream.epoch;
    const kept = isOwn ? this.#stream.publications.find(number) : undefined;
    const bytes = kept?.message ?? (owned ? message : copyMessage(message));
    const isSame = kept !== undefined && stored === 0;
    const shared = isSame
      ? kept.message
      : toTopicDelivery(epoch, number, { stored, destination, timestampMs, message: bytes });
    this.#topics.publish(shared, isOwn ? number : Infinity, kept?.from ?? 0);
  }

  #isOpen(epoch: number): boolean {
    for (const stream of this.#state().streams.values()) if (stream.epoch === epoch) return true;
    return false;
  }
}
