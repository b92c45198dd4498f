import { isRetainedQueue } from '@lockstep/kernel';

import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeDropEmpty } from '../../model/commands/streams.ts';
import { definesQueue, isTopicSource } from '../../model/declarations.ts';
import type { Declaration } from '../../model/declarations.ts';
import { isSameDeclaration, declarationKey } from '../../model/declaration-encoding.ts';
import { writeBind, writeUnbind } from '../../model/commands/declarations.ts';
import type { Stored } from '../../state/declarations/declarations.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import { DestinationPattern } from '../../model/destinations/destination-pattern.ts';
import type { MasterSettlements } from '../queues/master-settlements.ts';
import type { MasterPorts } from '../master-ports.ts';

/**
 * The command that removes a queue also deletes its messages. If the queue has more messages than this, they are
 * deleted in batches before that command is proposed.
 */
const deletedAtOnceMax = 4000;

/** `declaration`: the change stores a declaration, or replaces one. */
type Change = 'declaration' | 'removal';

/**
 * Proposes the entries that store and remove declarations. A *declaration* is a lasting statement about a queue, such
 * as its binding to a topic, or that it is exclusive. Each has a *key*, which is usually the name of its queue.
 *
 * The replicated state shows a change only when its entry is applied. Until then the change is *in flight*, and other
 * parts ask this class so that they do not act on the old state. For example, a durable subscription is being created.
 * A message for its topic waits (`affectsTopic`), because the master must decide whether the new queue gets it.
 */
export class DeclarationChanges {
  readonly #ports: MasterPorts;
  readonly #settlements: MasterSettlements;
  /**
   * Declarations whose queues are emptied before they are removed. If the master changes before a queue is empty, its
   * declaration remains, and the request is repeated.
   */
  readonly #emptying = new Set<Stored>();
  /** The declarations that are removed only to make way for another. Their subscriptions keep their owners. */
  readonly #replaced = new WeakSet<Stored>();
  /**
   * The last proposed change of each key, with its log position. Invariant: the entries are ordered by position, so the
   * applied ones come first. Those stay until somebody asks for them, or until `flush`.
   */
  readonly #inFlight = new Map<string, { readonly position: number; readonly change: Change }>();
  /**
   * For the keys of `#inFlight` that bind a queue to topics: those topics. An entry leaves with that of `#inFlight`.
   */
  readonly #affected = new Map<string, readonly DestinationPattern[]>();

  constructor(ports: MasterPorts, settlements: MasterSettlements) {
    this.#ports = ports;
    this.#settlements = settlements;
  }

  /** A change of the declaration with this key, such as a queue's name, was requested and is not applied yet. */
  isInFlight(key: string): boolean {
    for (const stored of this.#emptying) if (stored.key === key) return true;
    return this.#isProposed(key);
  }

  /** Returns the last change of that key that is in the log but not applied. */
  proposedFor(key: string): Change | null {
    return this.#isProposed(key) ? this.#inFlight.get(key)!.change : null;
  }

  /** True while the last change of the key is not applied. Forgets a change that is applied. */
  #isProposed(key: string): boolean {
    const change = this.#inFlight.get(key);
    if (change === undefined) return false;
    if (change.position > this.#ports.state.applied) return true;
    this.#inFlight.delete(key);
    this.#affected.delete(key);
    return false;
  }

  /**
   * True if a change is in flight, or was applied in this turn. While it is false, `affectsTopic` need not be called.
   */
  get hasAny(): boolean {
    return this.#inFlight.size > 0;
  }

  /** A change in flight affects which queues the topic has, apart from its own stream (`StreamDeclarations`). */
  affectsTopic(topic: string): boolean {
    for (const [key, topics] of this.#affected) {
      if (this.#isProposed(key) && topics.some((pattern) => pattern.covers(topic))) return true;
    }
    return false;
  }

  /**
   * Stores the declaration. A different one with the same key is replaced, which deletes its queue. If that queue is
   * large, this call only starts the removal, and the caller must declare again afterwards. False: the log does not
   * accept commands at present.
   */
  declare(declaration: Declaration): boolean {
    const existing = this.#ports.state.declarations.get(declarationKey(declaration));
    if (existing !== undefined && !isSameDeclaration(existing, declaration) && this.#hasLargeQueue(existing)) {
      this.#replaced.add(existing);
      return this.remove(existing);
    }
    const out = new ByteWriter(0);
    writeBind(out, declaration, this.#ports.now());
    return this.#propose(declaration, 'declaration', [out]);
  }

  /**
   * Removes the declaration, and first empties its queue if that is large. False: the log does not accept commands at
   * present.
   */
  remove(stored: Stored): boolean {
    if (!this.#hasLargeQueue(stored)) return this.#proposeRemoval(stored);
    this.#emptying.add(stored);
    this.#ports.scheduler.wake(this);
    return true;
  }

  /** Removes the stream of a topic, unless it has a message when the command is applied. */
  removeIfEmpty(stored: Stored): void {
    const out = new ByteWriter(0);
    writeDropEmpty(out, this.#ports.names.bytesOf(stored.queue));
    this.#propose(stored, 'removal', [out]);
  }

  get hasWork(): boolean {
    return this.#inFlight.size > 0 || this.#emptying.size > 0;
  }

  /** Forgets applied changes, and continues with queues that are being emptied. */
  flush(): void {
    this.#forgetApplied();
    for (const stored of this.#emptying) {
      // Another request has removed or replaced the declaration meanwhile.
      const isGone = this.#ports.state.declarations.get(stored.key)?.position !== stored.position;
      if (isGone || (!this.#hasLargeQueue(stored) && this.#proposeRemoval(stored))) this.#emptying.delete(stored);
      else this.#deleteOldest(stored.queue);
    }
  }

  #forgetApplied(): void {
    for (const key of this.#inFlight.keys()) if (this.#isProposed(key)) return;
  }

  /** True if the removal of the declaration would delete too many messages for one command. */
  #hasLargeQueue(stored: Stored): boolean {
    return definesQueue(stored) && (this.#ports.state.queues.get(stored.queue)?.list.length ?? 0) > deletedAtOnceMax;
  }

  /** Deletes the oldest messages. Those already being settled are skipped. */
  #deleteOldest(queue: string): void {
    const list = this.#ports.state.queues.get(queue)?.list;
    const oldest: number[] = [];
    for (let from = 0; oldest.length < deletedAtOnceMax && list?.findFrom(from) === true; from = list.position + 1)
      oldest.push(list.position);
    this.#settlements.propose(queue, oldest, 'deleted');
  }

  /** A queue that is deleted also loses its other declarations. */
  #proposeRemoval(stored: Stored): boolean {
    const { declarations } = this.#ports.state;
    const { queue } = stored;
    const owners = this.#replaced.has(stored) ? [] : declarations.ownersOf(queue);
    const others = definesQueue(stored) ? [...owners, declarations.expiryOf(queue), declarations.streamOf(queue)] : [];
    const commands = [stored, ...others.filter((one) => one !== undefined)].map(({ key, position }) => {
      const out = new ByteWriter(0);
      writeUnbind(out, key, position);
      return out;
    });
    return this.#propose(stored, 'removal', commands);
  }

  #propose(declaration: Declaration, change: Change, commands: readonly ByteWriter[]): boolean {
    const position = this.#ports.proposer.propose(commands.map((out) => out.view(0, out.length)));
    if (position === null) return false;
    const key = declarationKey(declaration);
    const topicNames = isTopicSource(declaration) && !isRetainedQueue(key) ? splitComposite(declaration.topic) : [];
    this.#ports.scheduler.wake(this);
    // The deletion moves the key to the end of the map.
    this.#inFlight.delete(key);
    this.#inFlight.set(key, { position, change });
    const topics = topicNames.flatMap((name) => DestinationPattern.parse(name) ?? []);
    if (topics.length > 0) this.#affected.set(key, topics);
    return true;
  }
}
