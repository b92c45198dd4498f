import { hostOf, isScheduleCommandTopic, isTopic, RecentMap } from '@lockstep/kernel';
import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writePublished } from '../../model/commands/topics.ts';
import { encodeEmptyRoute } from '../../model/destinations/topic-route.ts';
import type { Refusal } from '../../model/requests.ts';
import { toTopicDelivery } from '../../protocol/to-topic-delivery.ts';
import { committedTopicIdsMax, duplicateKey, unknownOriginal } from '../../state/messages/duplicate-ids.ts';
import type { StoredDuplicateId } from '../../state/messages/duplicate-ids.ts';
import type { NodeMessage, Publication, SessionKey } from '../../protocol/messages.ts';
import type { AttachedNode } from '../nodes/attached-node.ts';
import { ScheduleRemoval } from '../schedules/schedule-removal.ts';
import { predecessorRefused } from '../../model/refusals.ts';
import { countIfUnreachable } from '../links/topics/unreachable-replies.ts';
import type { MasterContext } from '../master-context.ts';
import { TopicBatch } from './topic-batch.ts';
import { ReceivedPublication } from './received-publication.ts';

type Publish = Extract<NodeMessage, { type: 'publish' }>;

const scratchBytesKept = 64 * 1024;

/**
 * What has become of a topic message.
 *
 * - A number: it was passed on. The number is the position of its record, or `notStored`.
 * - `done`: nothing more follows from it, since it is a repetition, a duplicate or a completed command.
 * - A `Refusal`: the limits have refused it.
 * - `later`: it cannot be decided yet, and is tried again in a later turn.
 */
type Decision = number | 'done' | Refusal | 'later';
const notStored = 0;

/**
 * Receives topic messages, which are not part of the nodes' sequences. This class decides which of these messages are
 * stored, passes all of them on in each node's order, and tells the node when they are complete.
 *
 * Each message waits in its node's `TopicPublisher` through two stages: it is *decided* (`#decide`), and later
 * *complete*, when `TopicDistribution` has brought it to all nodes. For example, a message whose topic is just getting
 * a durable subscription stays undecided until that binding is applied, and so do the node's later messages.
 *
 * A message to the topic for schedule commands is not passed on. It is decided when its schedules are removed.
 */
export class TopicReceiver {
  readonly #context: MasterContext;
  /**
   * The log positions of the topic messages in flight that have a duplicate id, by `duplicateKey`. The state knows an
   * id only once its message is applied, so this map detects duplicates until then. It is ordered by position.
   */
  readonly #idsInFlight = new Map<string, number>();
  /** The log positions of transactions' topic messages that this master has published: see `#replaceOriginal`. */
  readonly #published = new RecentMap<number>(committedTopicIdsMax);
  /**
   * The running removal for each message that a client has sent to the topic for schedule commands; null: the message
   * deletes no schedules.
   */
  readonly #scheduleRemovals = new WeakMap<Publication, ScheduleRemoval | null>();
  readonly #scratch = new ByteWriter(scratchBytesKept);
  /** The nodes that have messages which are not complete. `flush` serves them in this order. */
  #waiting = new Set<AttachedNode>();

  constructor(context: MasterContext) {
    this.#context = context;
    context.distribution.onWork = () => context.scheduler.wake(this);
  }

  /** Accepts a message; one that was accepted before is ignored. `invalid`: its destination is not a topic. */
  receive(attachedNode: AttachedNode, received: Publish): 'accepted' | 'invalid' {
    if (!isTopic(received.destination)) return 'invalid';
    if (received.number <= attachedNode.publisher.lastReceived) attachedNode.publisher.repeatResult();
    else this.#add(attachedNode, new ReceivedPublication(attachedNode.epoch, received));
    return 'accepted';
  }

  /**
   * The fast path of `receive`: stores the messages from the index `start` on with one admission and one proposal. It
   * stops before the first message that is not simply stored, and returns how many it has accepted.
   */
  storeTogether(attachedNode: AttachedNode, messages: readonly NodeMessage[], start: number): number {
    const { limits, distribution, scheduler } = this.#context;
    const { publisher } = attachedNode;
    // The batch must not overtake an undecided message of the node, nor a refusal that the node has yet to confirm.
    if (publisher.firstUndecided !== undefined || publisher.hasUnconfirmedRefusal) return 0;
    const { batch, ids } = this.#collect(attachedNode, messages, start);
    if (batch.commands.length === 0 || !limits.admitAll(batch.commands)) return 0;
    // The distribution numbers its messages consecutively, so those of the batch get the numbers after this one.
    let completeWith = distribution.last;
    const first = distribution.store(batch.commands);
    if (first === null) return 0;
    for (const [key, index] of ids) this.#idsInFlight.set(key, first + index);
    for (const { number, destination } of batch.messages) {
      publisher.addStored(number, ++completeWith);
      countIfUnreachable(this.#context, destination);
    }
    this.#waiting.add(attachedNode);
    scheduler.wake(this);
    return batch.messages.length;
  }

  /**
   * Collects the consecutive messages that need nothing but to be stored. It stops at a repetition, a message that a
   * transaction has stored, one of a refused session, a duplicate, and one that `TopicBatch` does not take. `receive`
   * handles those.
   *
   * `ids`: the index within the batch for each `duplicateKey`. The commands are valid until the next use of `#scratch`.
   */
  #collect(
    { epoch, publisher }: AttachedNode,
    messages: readonly NodeMessage[],
    start: number,
  ): { readonly batch: TopicBatch; readonly ids: ReadonlyMap<string, number> } {
    const { state } = this.#context;
    const batch = new TopicBatch(this.#context, epoch, this.#scratch);
    const ids = new Map<string, number>();
    let last = Math.max(publisher.lastReceived, state.openSequence(epoch)?.published ?? 0);
    for (let at = start; at < messages.length; at++) {
      const next = messages[at]!;
      if (next.type !== 'publish' || next.number <= last || next.stored !== 0 || publisher.isRefused(next.from)) break;
      const known = { destination: next.destination, id: duplicateIdOf(next.message), timestampMs: next.timestampMs };
      const key = known.id === '' ? null : duplicateKey(known);
      if (key !== null && (ids.has(key) || this.#isDuplicate(known, key))) break;
      if (!batch.add(next)) break;
      if (key !== null) ids.set(key, at - start);
      last = next.number;
    }
    this.#scratch.clear();
    return { batch, ids };
  }

  /** A client of the node waits for the messages received so far. */
  expedite({ publisher }: AttachedNode): void {
    publisher.awaited = publisher.lastReceived;
    this.#context.distribution.expedite();
  }

  /**
   * Whether one of the sessions has a message that is not decided. The later commands of that session must not overtake
   * the message.
   */
  isUndecided(attachedNode: AttachedNode, sessions: readonly SessionKey[]): boolean {
    const { undecidedSessions } = attachedNode.publisher;
    if (undecidedSessions.size === 0) return false;
    this.#decideWaiting(attachedNode);
    return sessions.some((session) => undecidedSessions.has(session));
  }

  get hasWork(): boolean {
    const { distribution } = this.#context;
    return this.#waiting.size > 0 || distribution.completed < distribution.last || this.#idsInFlight.size > 0;
  }

  /**
   * Processes waiting messages, since more may have been applied or confirmed, and the log may accept
   * more. `mayForward`: a majority has answered recently.
   */
  flush(mayForward: boolean): void {
    const { distribution, state } = this.#context;
    const nodes = [...this.#waiting];
    for (const attachedNode of nodes) this.#decideWaiting(attachedNode);
    distribution.flush(mayForward);
    // This must follow the distribution's flush at once. A link would take a message that the distribution has
    // completed, but this class has not, for that of a lost node, and would never send it.
    for (const attachedNode of nodes) this.#completeWaiting(attachedNode);
    // The first node may have used up the router's budget of this turn, so it comes last in the next.
    if (nodes.length > 1 && this.#waiting.delete(nodes[0]!)) this.#waiting.add(nodes[0]!);
    for (const [key, position] of this.#idsInFlight) {
      if (position > state.applied) break;
      this.#idsInFlight.delete(key);
    }
  }

  /** Removes a node whose lease has expired. If the node returns, it repeats the messages that were not forwarded. */
  removeNode(attachedNode: AttachedNode): void {
    this.#waiting.delete(attachedNode);
  }

  #add(attachedNode: AttachedNode, message: ReceivedPublication): void {
    const { publisher } = attachedNode;
    publisher.add(message);
    this.#waiting.add(attachedNode);
    this.#context.scheduler.wake(this);
    this.#decideWaiting(attachedNode);
    if (publisher.firstUndecided === undefined) return;
    // The message outlives this call, so it needs its own copy of the received bytes.
    message.keep();
    publisher.undecidedSessions.add(message.from);
  }

  /**
   * Whether the log must store the message for other brokers. Even a non-persistent message is stored if another broker
   * has a queue that is bound to the topic, because bound queues at other brokers get only stored messages.
   */
  #isStoredForBrokers(topic: string, { attributes }: Publish['message']): boolean {
    return this.#context.state.links.needsStored(topic, attributes?.persistence !== 'no');
  }

  /** Decides the node's undecided messages in order, up to the first that must wait. */
  #decideWaiting(attachedNode: AttachedNode): void {
    const { publisher } = attachedNode;
    for (let publication = publisher.firstUndecided; publication; publication = publisher.firstUndecided) {
      const message = publication.message!;
      const decided = this.#decide(attachedNode, message);
      if (decided === 'later') return;
      // Each message waits for all messages that the distribution has so far. A duplicate adds nothing there, but must
      // wait for its original, which may be any of them.
      publisher.noteDecided(publication, this.#context.distribution.last);
      if (publication.number <= publisher.awaited) this.#context.distribution.expedite();
      if (typeof decided === 'number') countIfUnreachable(this.#context, message.destination);
      // The links get the message now, to keep its place in the order, and send it when it is complete.
      if (decided === notStored)
        publication.unstored = this.#context.topicDispatcher.outgoing?.sendPublished(message.keep()) ?? null;
      // What remains is a refusal.
      if (typeof decided !== 'object') continue;
      publication.refusal = decided;
      publisher.refuse(publication.number, message.from, decided);
    }
    if (publisher.undecidedSessions.size > 0) publisher.undecidedSessions.clear();
  }

  /** Completes the node's messages that the distribution has brought to all nodes, so that the node is told. */
  #completeWaiting(attachedNode: AttachedNode): void {
    const { distribution } = this.#context;
    const { publisher } = attachedNode;
    publisher.completeThrough(distribution.completed);
    if (publisher.hasWaiting) return;
    // The set is replaced instead of emptied. V8 links the old hash table of an emptied set to its new one, so the
    // tables of all turns would survive minor garbage collections.
    if (this.#waiting.size === 1 && this.#waiting.has(attachedNode)) this.#waiting = new Set();
    else this.#waiting.delete(attachedNode);
  }

  /**
   * Decides about a message in three stages, and passes it on if it may. The order matters:
   *
   * 1. Earlier refusals, because no message may overtake a refused one.
   * 2. Messages that the log has already, which must not be stored or checked against the limits again.
   * 3. New messages (`#decideNew`).
   */
  #decide({ epoch, publisher }: AttachedNode, publication: ReceivedPublication): Decision {
    const { state, distribution } = this.#context;
    const { number, stored, message, from: session } = publication;
    if (publisher.isRefused(session)) return predecessorRefused();
    // Later messages wait until the node has confirmed the last refusal. A node that misses a refusal sends the refused
    // message again. If a later number were stored by then, that message would be taken for a repetition.
    if (publisher.hasUnconfirmedRefusal) {
      publisher.requestConfirmation();
      return 'later';
    }
    const id = duplicateIdOf(message);
    // The message was sent in a transaction, which has already stored it at the position `stored`.
    if (stored !== 0) {
      if (id !== '') this.#published.add(stored);
      distribution.add(publication.keep());
      return stored;
    }
    // After a fail-over, the node repeats a message although an earlier master has stored this message or a later one.
    // All nodes have got the repeated message by then.
    if (number <= (state.openSequence(epoch)?.published ?? 0)) return 'done';
    return this.#decideNew(publication, id);
  }

  /** `id`: the message's duplicate id; empty: it has none. */
  #decideNew(publication: ReceivedPublication, id: string): Decision {
    const { router, distribution, limits } = this.#context;
    const { epoch, number, destination, timestampMs, message, sender } = publication;
    if (isScheduleCommandTopic(destination)) {
      const removal = this.#removalOf(publication);
      if (removal !== null) return removal.advance() ? 'done' : 'later';
    }
    if (router.mustWait(destination)) return 'later';
    // Null: no queue gets the message. The router also remembers the full queues that miss it, until its next routing.
    const route = router.route(destination, toTopicDelivery(epoch, number, publication), sender);
    if (id !== '' && this.#isDuplicate({ destination, id, timestampMs })) {
      this.#replaceOriginal(publication.keep(), id);
      return 'done';
    }
    // All replicas must know the id, so that the next master detects a duplicate. The applied entry itself determines
    // which other brokers receive the message.
    const isStored = route !== null || id !== '' || this.#isStoredForBrokers(destination, message);
    const refusal = isStored ? null : limits.refusalOfUnstored(destination);
    if (refusal !== null) return refusal;
    if (!isStored) distribution.add(publication.keep());
    const outcome = isStored ? this.#store(publication, route ?? encodeEmptyRoute(destination)) : notStored;
    // Those queues have missed the message only if it was passed on. Otherwise it may be routed again.
    if (typeof outcome === 'number') router.reportMissed();
    return outcome;
  }

  /**
   * Handles a duplicate whose original a transaction has stored, but which this master has not published.
   *
   * A topic message in a transaction takes two steps: the COMMIT stores it, and then the producer's node publishes it
   * to the subscribers. If that node fails in between, the producer repeats the SEND, which counts as a duplicate
   * although no subscriber has got the original. The original may never be published, even if its node is attached, so
   * the duplicate is published in its place. If both arrive, nodes drop the second by its position. A master that has
   * loaded a snapshot may not know the original, and each node then looks for it itself.
   */
  #replaceOriginal(publication: Publication, id: string): void {
    const { state, distribution } = this.#context;
    const stored = state.committedTopicIds.get(duplicateKey({ destination: publication.destination, id }));
    const isUnpublished = stored === undefined || this.#published.add(stored);
    if (isUnpublished) distribution.add({ ...publication, stored: stored ?? unknownOriginal });
  }

  /** Proposes the entry that stores the message for the queues that `route` names. Returns its position. */
  #store(publication: ReceivedPublication, route: string): number | Refusal | 'later' {
    const { limits, distribution, names } = this.#context;
    const out = this.#scratch;
    writePublished(out, publication, names.bytesOf(route));
    const command = out.view(0, out.length);
    // The view stays valid until the next write, and the log copies it.
    out.clear();
    const refusal = limits.admit(limits.costOf([command]));
    if (refusal !== null) return refusal;
    const position = distribution.store([command]);
    if (position === null) {
      // `admit` has reserved room for the next proposal, which will not be this message.
      limits.reservations.cancel();
      return 'later';
    }
    const id = duplicateIdOf(publication.message);
    if (id !== '') this.#idsInFlight.set(duplicateKey({ destination: publication.destination, id }), position);
    return position;
  }

  /**
   * Returns the removal of schedules that the message asks for. Each further try of the message continues the same one.
   */
  #removalOf(publish: Publication): ScheduleRemoval | null {
    let removal = this.#scheduleRemovals.get(publish);
    if (removal !== undefined) return removal;
    const schedules = this.#context.options.schedulesEndedBy(publish.message);
    removal = schedules === null ? null : new ScheduleRemoval(hostOf(publish.destination), schedules, this.#context);
    this.#scheduleRemovals.set(publish, removal);
    return removal;
  }

  #isDuplicate(known: StoredDuplicateId, key: string = duplicateKey(known)): boolean {
    return this.#idsInFlight.has(key) || this.#context.state.duplicateIds.isDuplicate(known);
  }
}

function duplicateIdOf({ attributes }: Publish['message']): string {
  return attributes?.duplicateId ?? '';
}
