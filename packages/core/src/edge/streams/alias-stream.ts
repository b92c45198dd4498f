import { isNamedQueue, selfQualifiedName } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import type { StoredDelivery } from '../../model/effects.ts';
import { readMessage } from '../../model/read-message.ts';
import { aliasSelector, isStreamByPolicy } from '../../model/stream-rules.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { EdgeContext } from '../edge-context.ts';

/**
 * `/queue/A::A` for one reader of the stream `/queue/A`. No message moves out of a stream (`AliasForwarder`), so if
 * `A::A` is one, the reader merges it with its own. It makes no difference how a message has come there.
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

  /** Null: the source of the reader has no such name. */
  static of(context: EdgeContext, session: SessionId, source: string): AliasStream | null {
    const hasAlias = isNamedQueue(source) && !source.includes('::');
    return hasAlias ? new AliasStream(context, session, selfQualifiedName(source)) : null;
  }

  get isReadable(): boolean {
    return this.#context.options.mayRead(this.#session, this.name);
  }

  /** Null: it is empty, no stream, or not for this reader. */
  get queue(): Queue | null {
    const queue = this.#context.state.queues.get(this.name);
    return queue?.isStream === true && this.isReadable ? queue : null;
  }

  /** The master declares the stream of a policy behind its first message. The reader must not pass that message. */
  get isUndeclared(): boolean {
    const { state, options } = this.#context;
    const { qualified, streams } = state.messages;
    if (qualified.aliases.size === 0 || !qualified.aliases.has(this.name)) return false;
    return !streams.isDeclared(this.name) && isStreamByPolicy(options, this.name);
  }

  /** The position of the last message that it has removed; 0: there is none. */
  get removedThrough(): number {
    const { streams } = this.#context.state.messages;
    // Most streams never had an alias, so a forgotten record is no reason for a gap.
    const position = streams.records.knownRemovedThrough(this.name);
    return position > 0 && this.isReadable ? position : 0;
  }

  /** Whether a reader at this position may have passed one of its messages while it was an ordinary queue. */
  hasHiddenBefore(position: number): boolean {
    // A reader beyond the declaration has had its gap, or has started later.
    if (position > (this.#context.state.messages.streams.adopted.get(this.name)?.through ?? -1)) return false;
    const list = this.queue?.list;
    return (list?.findFrom(0) === true && list.position < position) || this.removedThrough > 0;
  }

  /** Whether one of its messages is for the reader. */
  selects(delivery: StoredDelivery, record: Uint8Array): boolean {
    const filter = this.#context.options.filterOf(aliasSelector);
    return this.isReadable && filter.matches(readMessage(record, delivery), false, 0);
  }
}
