import { isJobQueue, isRetainedQueue } from '@lockstep/kernel';
import type { LogPosition } from '@lockstep/kernel';

import { ImportWriter } from '../../model/commands/import-writer.ts';
import type { ImportedMessage } from '../../model/commands/import-writer.ts';
import { offsetJumpCommand, streamLossCommand } from '../../model/commands/streams.ts';
import { deadLetterBytesOf } from '../../model/dead-letter-reason.ts';
import type { Binding, Declaration } from '../../model/declarations.ts';
import { isSameDeclaration, streamKey } from '../../model/declaration-encoding.ts';
import { hasFeature } from '../../model/features.ts';
import type { ReconciliationOrder } from '../../model/recovery.ts';
import { streamsUnavailable } from '../../model/refusals.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import {
  declarationBytesOf,
  importedHeapBytesOf,
  jobHeapBytes,
  queueHeapBytesOf,
  unqueuedHeapBytes,
} from '../../state/limits/costs.ts';
import { boundQueues } from '../../state/messages/enqueue-message.ts';
import type { MasterContext } from '../master-context.ts';

/** A queue with its binding to topics. */
export interface ImportedBinding extends Binding {
  /** See `Replica.durableOwnerOf`. */
  readonly owner: string | null;
}

/**
 * Imports messages into the log of a running broker. All of them become visible when the command of `end` is applied.
 * The commands are those of an import into a stopped broker: parts of a transaction outside of sequences, which any
 * mastership start entry voids.
 */
export class MessageImport {
  /** `StreamOffsets.origin` of the broker that has made the export; empty: unknown. Set it before the first message. */
  origin = '';
  /** Null: this is no reconciliation. */
  readonly order: ReconciliationOrder | null;
  readonly #context: MasterContext;
  readonly #bound: ReadonlySet<string> | null;
  readonly #writer = new ImportWriter();
  /** The bindings and streams that its end declares. Clients can declare the same queues until then. */
  readonly #wanted: (ImportedBinding | Declaration<'stream'>)[] = [];
  /** Position of the start entry that began this import. */
  readonly #startPosition: number;
  readonly #commandBytesMax: number;
  /** The empty queues that it fills. */
  readonly #opened = new Set<string>();
  #heapBytes = 0;
  #messages = 0;
  /** Whether the messages are those of another broker; null: it is not decided yet. */
  #isForeign: boolean | null = null;
  #last: number;
  /** An encoded command that the log has not accepted yet. */
  #command: Uint8Array | null = null;

  constructor(
    context: MasterContext,
    startPosition: number,
    commandBytesMax: number,
    order: ReconciliationOrder | null,
  ) {
    this.order = order;
    this.#bound = order && new Set(order.bound);
    this.#commandBytesMax = commandBytesMax;
    this.#context = context;
    this.#startPosition = startPosition;
    this.#last = startPosition;
  }

  /** All added messages are committed, and applied on this node. */
  get isStored(): boolean {
    return this.#context.state.applied >= this.#last;
  }

  /** A later start entry has voided the added messages. */
  get isVoid(): boolean {
    return this.#context.starts.last !== this.#startPosition;
  }

  /** The heap that each node needs for the import until it has ended. The account of costs has none of it before. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  get #isOutdated(): boolean {
    return (
      (this.#context.state.recoveries.reconciliations.at(-1)?.position ?? 0) > (this.order?.comparedAt ?? Infinity)
    );
  }

  /**
   * `later`: the log accepts nothing now; repeat the call with the same message. `too-large`: it never will, and the
   * import has failed.
   */
  add(message: ImportedMessage): 'accepted' | 'later' | 'too-large' {
    const { proposer } = this.#context;
    if (this.#command === null) {
      const ownQueues = this.#findOwnQueues(message);
      if (ownQueues === null) return 'later';
      this.#command = this.#writer.message(message, ownQueues);
    }
    if (this.#command.length > this.#commandBytesMax) return 'too-large';
    const position = this.#separateOffsets() ? proposer.propose([this.#command]) : null;
    if (position === null) return 'later';
    this.#command = null;
    this.#messages++;
    this.#last = position;
    this.#countHeap(message);
    return 'accepted';
  }

  /** A message that has waited for this very broker is routed as if a link had brought it. Null: ask again later. */
  #findOwnQueues(message: ImportedMessage): readonly string[] | null {
    const { state, router } = this.#context;
    const { queue: topic, forLinks } = message;
    if (forLinks?.includes(state.links.self.broker) !== true) return [];
    if (router.isRouteUncertain(topic)) return null;
    const route = router.route(topic, { ...message, position: 0, volatileId: null, destination: topic }, '');
    router.reportMissed();
    // The route names its queues, because the subscriptions that the import brings have their own messages.
    return route === null ? [] : boundQueues(state, route);
  }

  #countHeap({ queue, forLinks, attributes, deadLetter }: ImportedMessage): void {
    this.#heapBytes += importedHeapBytesOf(attributes) + deadLetterBytesOf(deadLetter?.reason ?? '');
    if (isJobQueue(queue)) this.#heapBytes += jobHeapBytes;
    if (forLinks !== undefined) this.#heapBytes += unqueuedHeapBytes;
    else if (!this.#opened.has(queue) && (this.#context.state.queues.get(queue)?.list.length ?? 0) === 0) {
      this.#opened.add(queue);
      this.#heapBytes += queueHeapBytesOf(queue);
    }
  }

  /** Takes effect just before the messages become visible. Returns the reason if the queue cannot get it. */
  declare(wanted: ImportedBinding | Declaration<'stream'>): string | null {
    if (!('kind' in wanted) && this.#bound?.has(wanted.queue) === false) return null;
    const missing = this.#findMissing(wanted);
    if (typeof missing === 'string') return missing;
    this.#wanted.push(wanted);
    for (const declaration of missing) this.#heapBytes += declarationBytesOf(declaration);
    return null;
  }

  /** Returns the declarations that the state lacks for it, or the conflict. A stream that exists keeps its limits. */
  #findMissing(wanted: ImportedBinding | Declaration<'stream'>): readonly Declaration[] | string {
    const { state, options, attachments } = this.#context;
    const { queue } = wanted;
    if ('kind' in wanted) {
      if (!hasFeature(options, 'streams')) return streamsUnavailable(queue).message;
      if (state.messages.streams.isDeclared(queue)) return [];
      const isUsed = (state.queues.get(queue)?.list.length ?? 0) > 0 || attachments.isUsed(queue);
      const isQueue = isUsed && !isStreamByPolicy(options, queue);
      return isQueue ? `${queue} is a stream in the export, but a queue in use here` : [wanted];
    }
    const { topic, selector, notFrom, owner } = wanted;
    const binding: Declaration = { kind: 'binding', queue, topic, selector, notFrom };
    const known = state.declarations.get(queue);
    if (known !== undefined && !isSameDeclaration(known, binding))
      return `${queue} already exists with another binding`;
    // The empty stream of a topic may be deleted before the import ends.
    if (known !== undefined && !isRetainedQueue(queue)) return [];
    return owner === null ? [binding] : [{ kind: 'durable-owner', queue, login: owner }, binding];
  }

  /** Null: all are proposed. A conflict is found before the first of them. */
  #declareWanted(): 'later' | { readonly conflict: string } | null {
    const { changes } = this.#context;
    const missing: (readonly Declaration[])[] = [];
    for (const wanted of this.#wanted) {
      const { queue } = wanted;
      if (!isRetainedQueue(queue) && (changes.isInFlight(queue) || changes.isInFlight(streamKey(queue))))
        return 'later';
      const found = this.#findMissing(wanted);
      if (typeof found === 'string') return { conflict: found };
      missing.push(found);
    }
    const refused = missing.findIndex((ofOne) => !ofOne.every((declaration) => changes.declare(declaration)));
    this.#wanted.splice(0, refused === -1 ? missing.length : refused);
    return refused === -1 ? null : 'later';
  }

  /**
   * Ends the import, which is complete when the returned position is applied. `void`: see `isVoid`. `outdated`: another
   * reconciliation has ended since the comparison of this one. `conflict`: see `declare`. Other results are those of
   * `add`.
   */
  end(): LogPosition | 'later' | 'void' | 'outdated' | 'too-large' | { readonly conflict: string } {
    const { state, proposer } = this.#context;
    if (!this.isStored) return 'later';
    // Every member would stop at a command that names other parts than the log contains.
    if (this.isVoid || state.transactions.unsequenced.length !== this.#messages) return 'void';
    if (this.#isOutdated) return 'outdated';
    if (!this.#separateOffsets()) return 'later';
    // A queue's message from a topic was published long ago, so linked brokers must not get it.
    const isLocal = state.links.hasLinked && hasFeature(this.#context.options, 'reconciliations');
    this.#command ??= this.#writer.end(this.order === null ? (isLocal ? '' : null) : JSON.stringify(this.order));
    if (this.#command.length > this.#commandBytesMax) return 'too-large';
    const obstacle = this.#declareWanted();
    if (obstacle !== null) return obstacle;
    // That broker may have had further messages after its export.
    return proposer.propose(this.#isForeign ? [this.#command, streamLossCommand()] : [this.#command]) ?? 'later';
  }

  /** Readers of the other broker may come back with its offsets. False: the log accepts nothing now. */
  #separateOffsets(): boolean {
    if (this.#isForeign !== null) return true;
    const { state, options, proposer, now } = this.#context;
    const { offsets } = state.messages.streams;
    // A reconciliation brings messages of the broker's own past.
    const isForeign = this.order === null && hasFeature(options, 'streamRecords') && !offsets.isOwn(this.origin);
    const mustJump = isForeign && offsets.needsJump(this.origin);
    if (mustJump && proposer.propose([offsetJumpCommand(this.origin, now())]) === null) return false;
    this.#isForeign = isForeign;
    return true;
  }
}
