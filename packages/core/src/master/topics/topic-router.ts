import { forwardQueueName, isTopic, TurnBudget } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeStoredMessage } from '../../model/commands/encoder.ts';
import { commandType } from '../../model/commands/format.ts';
import { writeSequencedHead } from '../../model/commands/sequence-encoder.ts';
import type { TopicSource } from '../../state/declarations/declarations.ts';
import {
  encodeEmptyRoute,
  encodeMissingRoute,
  encodeTopicRoute,
  readRouteTopic,
  selectRoutedQueues,
} from '../../model/destinations/topic-route.ts';
import type { Message } from '../../model/effects.ts';
import type { MessageFilter } from '../../model/message-filter.ts';
import { readMessage } from '../../model/read-message.ts';
import type { NodeMessage } from '../../protocol/messages.ts';
import type { DeclarationChanges } from '../declarations/declaration-changes.ts';
import type { StreamDeclarations } from '../streams/stream-declarations.ts';
import type { TopicCollectors } from './topic-collectors.ts';
import { SequencedMessageReader } from '../../model/commands/sequenced-message-reader.ts';
import type { MasterPorts } from '../master-ports.ts';

type Commit = Pick<Extract<NodeMessage, { type: 'commit' }>, 'number' | 'commands' | 'sender'>;

/**
 * Comparisons of bindings with messages in one turn: up to 10 ms of CPU time if all bindings have selectors. A single
 * message or transaction may exceed it.
 */
const comparisonsPerTurn = 10_000;

/**
 * Decides which of a topic's bound queues receive a message. The decision is encoded in the destination of the log
 * record, so that replicas need no selectors to apply it. In this class, that encoded destination is called the
 * *route*; it has nothing to do with the routes of links.
 *
 * A caller takes three steps, with no other routing between them:
 *
 * 1. It asks `mustWait` or `isRouteUncertain`, because the topic's queues may be about to change. `routeParts` asks by
 *    itself.
 * 2. It routes the message. A full queue can *miss* it: the message is accepted, but that queue does not get it.
 * 3. If the message is accepted, it calls `reportMissed`. The next routing forgets the queues that were not reported.
 */
export class TopicRouter {
  /** The comparisons that remain in this turn of the event loop. */
  readonly turnBudget: TurnBudget = new TurnBudget(comparisonsPerTurn);
  readonly #ports: MasterPorts;
  readonly #changes: DeclarationChanges;
  readonly #collectors: TopicCollectors;
  readonly #streams: StreamDeclarations;
  readonly #reader: SequencedMessageReader;
  readonly #filters = new WeakMap<TopicSource, MessageFilter>();
  /** The full queues that miss the messages of the last routing, with their topics. */
  #missed: (readonly [topic: string, queue: string])[] = [];

  constructor(
    ports: MasterPorts,
    changes: DeclarationChanges,
    collectors: TopicCollectors,
    streams: StreamDeclarations,
  ) {
    this.#streams = streams;
    this.#ports = ports;
    this.#changes = changes;
    this.#collectors = collectors;
    this.#reader = new SequencedMessageReader(ports.names);
  }

  /** The topic's queues can't be determined in this turn. */
  mustWait(topic: string): boolean {
    return this.turnBudget.isSpent || this.isRouteUncertain(topic);
  }

  /**
   * True while the topic's queues are about to change, so that its messages must wait. The call also proposes what the
   * policies demand before the topic's next message: collectors, holes in streams, and the topic's own stream.
   */
  isRouteUncertain(topic: string): boolean {
    if (!this.#collectors.update() || !this.#streams.logMissed()) return true;
    return !this.#streams.prepareTopic(topic) || this.#changes.affectsTopic(topic);
  }

  /**
   * Returns the encoded route (`encodeTopicRoute`); null: no queue receives the message. `sender`: the producer's
   * client-id. `mayRefuse`: see `QueueLimits.misses`.
   */
  route(topic: string, message: Message, sender: string, mayRefuse: boolean = true): string | null {
    if (this.#missed.length > 0) this.#missed = [];
    const route = this.#route(topic, message, sender, mayRefuse);
    const { state, options } = this.#ports;
    // A stored message also enters the forward queues of other brokers. Only limits can make those miss it.
    if (!options.hasQueueLimits()) return route;
    const isStored = route !== null || state.links.needsStored(topic, message.attributes?.persistence !== 'no');
    return isStored ? this.#withoutFull(topic, route, message, state.links.brokersFor(topic), mayRefuse) : null;
  }

  /**
   * Returns the route of a prepared message that is sent now. Its limits were checked when it got `route`, but queues
   * may have been bound since, and their selectors must see it.
   */
  renewRoute(route: string, message: Message, sender: string): string {
    const bound = [...this.#ports.state.declarations.matching(readRouteTopic(route))];
    const selected = new Set(
      bound.filter((source) => this.#selects(source, message, sender)).map(({ queue }) => queue),
    );
    const rejected = bound.map(({ queue }) => queue).filter((queue) => !selected.has(queue));
    const newlyRejected = rejected.length === 0 ? rejected : selectRoutedQueues(route, rejected);
    return newlyRejected.length === 0 ? route : encodeMissingRoute(route, newlyRejected);
  }

  /** Like `route`, for a message that a link has brought for these brokers. */
  routeReceived(topic: string, message: Message, brokers: readonly string[]): string {
    if (this.#missed.length > 0) this.#missed = [];
    return this.#withoutFull(topic, this.#route(topic, message, ''), message, brokers) ?? encodeEmptyRoute(topic);
  }

  /** Adds to the route that the full forward queues of these brokers miss the message. */
  #withoutFull(
    topic: string,
    route: string | null,
    { headerBlock, body }: Message,
    brokers: readonly string[],
    mayRefuse: boolean = true,
  ): string | null {
    if (!this.#ports.options.hasQueueLimits()) return route;
    const full = brokers
      .map((broker) => forwardQueueName(topic, broker))
      .filter((queue) => this.#ports.limits.queues.misses(queue, headerBlock.length + body.length, mayRefuse));
    for (const queue of full) this.#missed.push([topic, queue]);
    return full.length === 0 ? route : encodeMissingRoute(route ?? encodeEmptyRoute(topic), full);
  }

  /** The full queues that miss the messages of the last routing. */
  get missedQueues(): readonly string[] {
    return this.#missed.map(([, queue]) => queue);
  }

  /**
   * Reports the full queues that have missed the messages of the last `route` or `routeParts`. Call it when these
   * messages are accepted, and so will not be routed again.
   */
  reportMissed(): void {
    if (this.#missed.length === 0) return;
    for (const [topic, queue] of this.#missed) this.#ports.options.onTopicDrop(topic, 'queue-full', queue);
    this.#missed = [];
  }

  /** Routes the message to this broker's own queues; null: none of them gets it. */
  #route(topic: string, message: Message, sender: string, mayRefuse: boolean = true): string | null {
    const bound = this.#ports.state.declarations.matching(topic);
    // The topic's own stream, if the state does not have it yet. `isRouteUncertain` has proposed its declaration,
    // unless the limits lack room for it, in which case they refuse the message too.
    const stream = this.#streams.missingStreamOf(topic);
    if (bound.size === 0 && stream === null) return null;
    this.turnBudget.spend(bound.size);
    const size = message.headerBlock.length + message.body.length;
    const selected: string[] = stream === null ? [] : [stream];
    let rejected: string[] = [];
    let full: Set<string> | null = null;
    for (const source of bound) {
      const { queue } = source;
      const selects = this.#selects(source, message, sender);
      // A full queue misses the message, unless the queue's policy removes old messages or refuses the new one.
      const isMissed = selects && this.#ports.limits.queues.misses(queue, size, mayRefuse);
      if (isMissed) (full ??= new Set()).add(queue);
      (selects && !isMissed ? selected : rejected).push(queue);
    }
    for (const queue of full ?? []) this.#missed.push([topic, queue]);
    if (selected.length === 0) return null;
    if (rejected.length > 0 && this.#ports.state.declarations.collectors.size > 0) {
      // A collecting queue can have several sources, and one that selects the message suffices.
      const receiving = new Set(selected);
      rejected = rejected.filter((queue) => !receiving.has(queue));
    }
    return encodeTopicRoute(topic, selected, rejected);
  }

  /** Returns the parts of a transaction, with routes for topics; null: a later turn must decide. */
  routeParts(epoch: number, { number, commands, sender }: Commit): readonly Uint8Array[] | null {
    if (this.#missed.length > 0) this.#missed = [];
    const { declarations, links } = this.#ports.state;
    // Without declarations, links and retention, no queue can get a topic message, so the parts need not even be read.
    const mayRetain = links.hasLinked || this.#ports.options.retainedTopics().length > 0;
    if (declarations.size === 0 && !this.#changes.hasAny && !mayRetain) return commands;
    if (this.turnBudget.isSpent) return null;
    const routedParts: Uint8Array[] = [];
    for (const [i, command] of commands.entries()) {
      const { destination } = this.#reader.read(command) ?? { destination: '' };
      const part = isTopic(destination) ? this.#addRoute(command, destination, epoch, number + i, sender) : command;
      if (part === null) return null;
      routedParts.push(part);
    }
    return routedParts;
  }

  /** Returns a part of a transaction with the route as its destination; null: its topic's queues are uncertain. */
  #addRoute(part: Uint8Array, destination: string, epoch: number, number: number, sender: string): Uint8Array | null {
    const topic = readRouteTopic(destination);
    if (this.isRouteUncertain(topic)) return null;
    const message = readMessage(part, { position: 0 as LogPosition, destination: topic, deadLetter: null });
    const brokers = this.#ports.state.links.brokersFor(topic);
    const route =
      this.#withoutFull(topic, this.#route(topic, message, sender), message, brokers) ?? encodeEmptyRoute(topic);
    // The part has this route already. Otherwise it is written anew, under the same number of the node's sequence.
    if (route === destination) return part;
    const out = new ByteWriter(0);
    writeSequencedHead(out, epoch, number, commandType.transactionPart);
    writeStoredMessage(out, this.#ports.names.bytesOf(route), message.timestampMs, message, message.attributes);
    return out.view(0, out.length);
  }

  #selects(source: TopicSource, message: Message, sender: string): boolean {
    // `notFrom` is the client-id whose own messages the subscription does not want.
    if (source.kind === 'binding' && source.notFrom !== '' && source.notFrom === sender) return false;
    if (source.selector === '') return true;
    let filter = this.#filters.get(source);
    if (filter === undefined) this.#filters.set(source, (filter = this.#ports.options.filterOf(source.selector)));
    // A selector sees the message as in its first delivery: not redelivered, with the delivery count 1.
    return filter.matches(message, false, 1);
  }
}
