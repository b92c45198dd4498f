import { isNamedQueue, selfQualifiedName } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import type { StoredDelivery } from '../../model/effects.ts';
import { readMessage } from '../../model/read-message.ts';
import { aliasSelector, isStreamByPolicy } from '../../model/stream-rules.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { EdgeContext } from '../edge-context.ts';

/**
 * The alias `/queue/A::A`, as one reader of the stream `/queue/A` sees it. `AliasForwarder` moves messages from an
 * alias to its queue, but never out of a stream. So if `A::A` is a stream too, the reader reads both streams, merged by
 * position. It makes no difference how a message has entered `A::A`.
 */
export class AliasStream {
  readonly name: string;
  readonly #context: EdgeContext;
  readonly #session: SessionId;

  private constructor(context: EdgeContext, session: SessionId, name: string) {
    this.#context = context;
    this.#session = session;
    this.name = name;
  }

  /** Returns null if the source has no alias: it is not a named queue, or its name is qualified already. */
  static of(context: EdgeContext, session: SessionId, source: string): AliasStream | null {
    const hasAlias = isNamedQueue(source) && !source.includes('::');
    return hasAlias ? new AliasStream(context, session, selfQualifiedName(source)) : null;
  }

  get isReadable(): boolean {
    return this.#context.options.mayRead(this.#session, this.name);
  }

  /** The alias's queue; null if it is empty, is not a stream, or the reader may not read it. */
  get queue(): Queue | null {
    const queue = this.#context.state.queues.get(this.name);
    return queue?.isStream === true && this.isReadable ? queue : null;
  }

  /**
   * True if a policy makes the alias a stream, and the alias has a message but no declaration yet. The master declares
   * such a stream only after its first message. The reader must wait meanwhile, or it would skip that message.
   */
  get isUndeclared(): boolean {
    const { state, options } = this.#context;
    const { qualified, streams } = state.messages;
    if (qualified.aliases.size === 0 || !qualified.aliases.has(this.name)) return false;
    return !streams.isDeclared(this.name) && isStreamByPolicy(options, this.name);
  }

  /** The position of the last message that was removed from the alias; 0: there is none. */
  get removedThrough(): number {
    const { streams } = this.#context.state.messages;
    // `StreamRecords.removedThrough` would assume that the alias is an ended stream that the state has forgotten. Most
    // streams never had an alias, so their readers would get a gap for no reason.
    const position = streams.records.knownRemovedThrough(this.name);
    return position > 0 && this.isReadable ? position : 0;
  }

  /**
   * Whether a reader at this position may have skipped a message of the alias, while the alias was an ordinary queue.
   */
  hasHiddenBefore(position: number): boolean {
    // A reader beyond the declaration has been told of the gap already, or has started after the declaration.
    if (position > (this.#context.state.messages.streams.adopted.get(this.name)?.through ?? -1)) return false;
    const list = this.queue?.list;
    return (list?.findFrom(0) === true && list.position < position) || this.removedThrough > 0;
  }

  /** Whether this message of the alias is for the reader. */
  selects(delivery: StoredDelivery, record: Uint8Array): boolean {
    const filter = this.#context.options.filterOf(aliasSelector);
    return this.isReadable && filter.matches(readMessage(record, delivery), false, 0);
  }
}
