import { assert, queueOfNamedSubscription, selfQualifiedName, usualQueueOf } from '@lockstep/kernel';

import { declarationKey, endedTopicOf, expiryKey, streamKey } from '../../model/declaration-encoding.ts';
import { isTopicSource } from '../../model/declarations.ts';
import type { Declaration, DeclarationKind } from '../../model/declarations.ts';
import { joinComposite, splitComposite } from '../../model/destinations/composite.ts';
import { DestinationIndex } from '../../model/destinations/destination-index.ts';
import type { CostAccount } from '../limits/cost-account.ts';
import { addTo, deleteFrom } from './set-index.ts';
import { TemporaryDeclarations } from './temporary-declarations.ts';

/** A declaration in the replicated state. */
export type Stored<Kind extends DeclarationKind = DeclarationKind> = Declaration<Kind> & {
  /** See `EncodedDeclaration.key`. */
  readonly key: string;
  /** Log position of the command that created the declaration. */
  readonly position: number;
  /** Last time at which the queue is known to have had a consumer, in milliseconds since the epoch. */
  readonly usedMs: number;
};

export type TopicSource = Stored<'binding' | 'collector'>;

/** The declarations of queues, as a part of the replicated state. */
export class Declarations {
  readonly temporaries: TemporaryDeclarations = new TemporaryDeclarations();
  readonly #byKey = new Map<string, Stored>();
  readonly #sources = new DestinationIndex<TopicSource>();
  /** The declarations that are not topic sources, by `endedTopicOf`. */
  readonly #byEndedTopic = new Map<string, Set<Stored>>();
  readonly #exclusive = new Set<Stored<'exclusive'>>();
  readonly #streams = new Set<string>();
  readonly #collectors = new Map<string, Set<Stored<'collector'>>>();
  /** The results of `collectedTimeToLiveMs`. */
  readonly #timesToLive = new Map<string, number>();
  readonly #durableOwners = new Map<string, Set<Stored<'durable-owner'>>>();
  /** The bindings of separate durable subscriptions, by `usualQueueOf`. */
  readonly #separate = new Map<string, Set<Stored<'binding'>>>();
  /** The bindings that `x-queue-name` has made, by `queueOfNamedSubscription`. */
  readonly #named = new Map<string, Set<Stored<'binding'>>>();
  /** Tells the master that the messages of this queue may be meant for another stream or subscription than before. */
  onForwardingTarget: ((queue: string) => void) | null = null;
  #exclusiveCount = 0;
  #setCount = 0;
  /** The position of the last entry of `#byKey`; Infinity: the entries are not in the order of their positions. */
  #lastPosition = 0;
  readonly #onChange: (queue: string) => void;
  readonly #costs: CostAccount;

  /** `onChange` is called when a declaration of the queue is set or deleted. */
  constructor(costs: CostAccount, onChange: (queue: string) => void) {
    this.#onChange = onChange;
    this.#costs = costs;
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** In no particular order. */
  all(): Iterable<Stored> {
    return this.#byKey.values();
  }

  /**
   * Returns a copy, ordered by position. The log and snapshots usually set the declarations in this order, and no sort
   * is needed then.
   */
  inOrder(): readonly Stored[] {
    const all = [...this.#byKey.values()];
    return this.#lastPosition === Infinity ? all.sort((one, other) => one.position - other.position) : all;
  }

  /** For the name of a queue, returns the declaration that defines it (`definesQueue`). */
  get(key: string): Stored | undefined {
    return this.#byKey.get(key);
  }

  bindingOf(queue: string): Stored<'binding'> | undefined {
    const found = this.#byKey.get(queue);
    return found?.kind === 'binding' ? found : undefined;
  }

  exclusiveOf(queue: string): Stored<'exclusive'> | undefined {
    const found = this.#byKey.get(queue);
    return found?.kind === 'exclusive' ? found : undefined;
  }

  expiryOf(queue: string): Stored<'expiry'> | undefined {
    const found = this.#byKey.get(expiryKey(queue));
    return found?.kind === 'expiry' ? found : undefined;
  }

  streamOf(queue: string): Stored<'stream'> | undefined {
    const found = this.#byKey.get(streamKey(queue));
    return found?.kind === 'stream' ? found : undefined;
  }

  /** The claims to a durable subscription's queue, the owner's first. */
  ownersOf(queue: string): readonly Stored<'durable-owner'>[] {
    return [...(this.#durableOwners.get(queue) ?? [])].toSorted((one, other) => one.position - other.position);
  }

  /** The separate durable subscriptions that users have in place of this one, the oldest first. See `usualQueueOf`. */
  separateFrom(queue: string): readonly Stored<'binding'>[] {
    return [...(this.#separate.get(queue) ?? [])].toSorted((one, other) => one.position - other.position);
  }

  /** In no particular order. */
  get exclusive(): ReadonlySet<Stored<'exclusive'>> {
    return this.#exclusive;
  }

  /** By the queue that they fill. */
  get collectors(): ReadonlyMap<string, ReadonlySet<Stored<'collector'>>> {
    return this.#collectors;
  }

  /** The subscriptions that `x-queue-name` has made, by the queue whose name they have. In no particular order. */
  get named(): ReadonlyMap<string, ReadonlySet<Stored<'binding'>>> {
    return this.#named;
  }

  /** How long the queue keeps a message that it collects from a topic; Infinity: no limit. */
  collectedTimeToLiveMs(queue: string): number {
    const collectors = this.#collectors.get(queue);
    if (collectors === undefined) return Infinity;
    let shortestMs = this.#timesToLive.get(queue);
    if (shortestMs !== undefined) return shortestMs;
    // While the master applies a new policy, the queue's collectors have different times to live, and each replica may
    // list them in another order. The shortest time is the same on all replicas.
    shortestMs = Infinity;
    for (const { timeToLiveMs = Infinity } of collectors) shortestMs = Math.min(shortestMs, timeToLiveMs);
    this.#timesToLive.set(queue, shortestMs);
    return shortestMs;
  }

  /** Number of exclusive queues since this process began. Not part of the replicated state. */
  get exclusiveCount(): number {
    return this.#exclusiveCount;
  }

  /** Number of declarations that were set since this process began. Not part of the replicated state. */
  get setCount(): number {
    return this.#setCount;
  }

  /** True if the queue belongs to a connection other than `owner` (empty: a connection without queues of its own). */
  isLockedFor(owner: string, queue: string): boolean {
    const found = this.exclusiveOf(queue);
    return found !== undefined && found.owner !== owner;
  }

  /** A declaration keeps the queue in existence, also while it is empty. */
  keeps(queue: string): boolean {
    return this.#byKey.has(queue) || this.#collectors.has(queue) || this.#streams.has(queue);
  }

  /** Only the `topics` of its policy keep the queue. */
  onlyCollects(queue: string): boolean {
    return this.#collectors.has(queue) && !this.#byKey.has(queue) && !this.#streams.has(queue);
  }

  /** The topics whose messages the queue receives, as one destination; null: none. */
  topicOf(queue: string): string | null {
    const topic = this.bindingOf(queue)?.topic ?? null;
    const collectors = this.#collectors.get(queue);
    if (collectors === undefined) return topic;
    const topics = new Set([...(topic === null ? [] : [topic]), ...Array.from(collectors, (one) => one.topic)]);
    return joinComposite([...topics].toSorted());
  }

  /** The queues that receive the topic's messages, each once. */
  queuesOf(topic: string): readonly string[] {
    const queues: string[] = [];
    // A queue has at most one binding, so only a collector can repeat a queue.
    let hasCollector = false;
    for (const { queue, kind } of this.matching(topic)) {
      queues.push(queue);
      hasCollector ||= kind === 'collector';
    }
    return hasCollector && queues.length > 1 ? [...new Set(queues)] : queues;
  }

  /** The bindings and collectors that match the topic. Valid until a declaration changes. */
  matching(topic: string): ReadonlySet<TopicSource> {
    return this.#sources.find(topic);
  }

  /** True if no binding or collector matches the topic, and no other declaration has it as its `endedTopicOf`. */
  hasEnded(topic: string): boolean {
    return this.matching(topic).size === 0 && !this.#byEndedTopic.has(topic);
  }

  /** Replaces a declaration with the same key. */
  set(declaration: Declaration, position: number, usedMs: number): void {
    // With the spread first, V8 would make a hidden class of 300 bytes for each declaration.
    const stored: Stored = { key: declarationKey(declaration), position, usedMs, ...declaration };
    const known = this.#byKey.get(stored.key);
    if (known !== undefined) this.#unindex(known);
    if (known?.position !== position) {
      this.#byKey.delete(stored.key);
      this.#lastPosition = position < this.#lastPosition ? Infinity : position;
    }
    this.#byKey.set(stored.key, stored);
    this.#costs.addDeclaration(stored, 1);
    if (isTopicSource(stored)) for (const topic of splitComposite(stored.topic)) this.#sources.add(topic, stored);
    else addTo(this.#byEndedTopic, endedTopicOf(stored), stored);
    if (stored.kind === 'collector') addTo(this.#collectors, stored.queue, stored);
    this.#timesToLive.delete(stored.queue);
    if (stored.kind === 'durable-owner') addTo(this.#durableOwners, stored.queue, stored);
    if (stored.kind === 'stream') {
      this.#streams.add(stored.queue);
      this.onForwardingTarget?.(selfQualifiedName(stored.queue));
    }
    if (stored.kind === 'exclusive') {
      this.#exclusive.add(stored);
      this.#exclusiveCount++;
    }
    if (stored.kind === 'binding') this.#indexBinding(stored, addTo);
    if (stored.kind === 'temporary') this.temporaries.replace(stored.key, stored);
    this.#setCount++;
    this.#onChange(stored.queue);
  }

  delete(key: string): void {
    const stored = this.#byKey.get(key);
    if (stored === undefined) return;
    this.#byKey.delete(key);
    this.#unindex(stored);
    if (stored.kind === 'temporary') this.temporaries.replace(key, undefined);
    this.#onChange(stored.queue);
  }

  #unindex(stored: Stored): void {
    this.#costs.addDeclaration(stored, -1);
    if (isTopicSource(stored)) for (const topic of splitComposite(stored.topic)) this.#sources.delete(topic, stored);
    else deleteFrom(this.#byEndedTopic, endedTopicOf(stored), stored);
    if (stored.kind === 'collector') deleteFrom(this.#collectors, stored.queue, stored);
    this.#timesToLive.delete(stored.queue);
    if (stored.kind === 'durable-owner') deleteFrom(this.#durableOwners, stored.queue, stored);
    if (stored.kind === 'stream') this.#streams.delete(stored.queue);
    if (stored.kind === 'exclusive') this.#exclusive.delete(stored);
    if (stored.kind === 'binding') this.#indexBinding(stored, deleteFrom);
  }

  #indexBinding(binding: Stored<'binding'>, change: typeof addTo): void {
    const usual = usualQueueOf(binding.queue);
    if (usual !== null) change(this.#separate, usual, binding);
    const queue = queueOfNamedSubscription(binding.queue, binding.topic);
    if (queue === null) return;
    change(this.#named, queue, binding);
    this.onForwardingTarget?.(queue);
  }

  /** For `checkState`: each index has the current declarations of its kinds, and no others. */
  checkIndexes(): void {
    const indexed: Stored[] = [...this.#exclusive, ...this.temporaries.byKey.values()];
    for (const index of [this.#byEndedTopic, this.#collectors, this.#durableOwners])
      for (const values of index.values()) for (const stored of values) indexed.push(stored);
    let expected = 0;
    for (const stored of this.#byKey.values()) {
      assert(stored.key === declarationKey(stored), 'a declaration has the key of another');
      if (stored.kind === 'exclusive' || stored.kind === 'collector' || stored.kind === 'durable-owner') expected++;
      if (stored.kind === 'temporary') expected++;
      if (!isTopicSource(stored)) expected++;
    }
    assert(indexed.length === expected, 'the indexes of the declarations are incomplete');
    for (const stored of indexed) assert(this.#byKey.get(stored.key) === stored, 'an index has a removed declaration');
  }
}
