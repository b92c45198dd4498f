import { isRetainedQueue } from '@lockstep/kernel';

import type { SequencedMessage } from '../model/commands/sequenced-message-reader.ts';
import type { BrokerOptions } from '../model/options.ts';
import { storeFull } from '../model/refusals.ts';
import type { Refusal } from '../model/requests.ts';
import { indexBytesOf } from '../state/costs.ts';
import type { ReplicatedState } from '../state/replicated-state.ts';
import { streamGrowthOf, receiversOf } from '../state/stream-growth.ts';

/** Streams together may take this share of the store and of the index, so that queues keep the rest. */
export const streamShare = 0.5;
/** The share at which topics with `retain` alone are refused. Earlier versions let them take everything. */
export const retainShare = 0.8;

/** Keeps streams within their share of the limits. */
export class StreamShare {
  readonly #state: ReplicatedState;
  readonly #options: BrokerOptions;

  constructor(state: ReplicatedState, options: BrokerOptions) {
    this.#state = state;
    this.#options = options;
  }

  /** True if there can be no stream, or if all streams would have room for that many more messages. */
  admits(messages: number, bytes: number): boolean {
    const { streams } = this.#state.messages;
    const { storeBytesMax, indexBytesMax } = this.#options;
    if (this.#state.declarations.size === 0 && this.#options.retainedTopics().length === 0) return true;
    const hasSpace = streams.storeBytes + bytes <= storeBytesMax * streamShare;
    return hasSpace && streams.indexBytes + indexBytesOf(messages, 0) <= indexBytesMax * streamShare;
  }

  /** Returns why the message is refused. `messages`, `bytes`: the message and all others in flight. */
  refusalOf({ destination, size }: SequencedMessage, messages: number, bytes: number): Refusal | null {
    if (this.admits(messages, bytes)) return null;
    const { streams } = this.#state.messages;
    const { storeBytesMax, indexBytesMax } = this.#options;
    for (const name of receiversOf(this.#state, this.#options, destination)) {
      if (!streams.isStream(name)) continue;
      const { retainedMs, retainedBytes } = this.#options.policyOf(name);
      const share = isRetainedQueue(name) && retainedMs + retainedBytes === 0 ? retainShare : streamShare;
      const { keepsSize, keepsCount } = streamGrowthOf(this.#state, this.#options, name, size);
      if (!keepsSize && streams.storeBytes + bytes > storeBytesMax * share)
        return storeFull(destination, `streams take ${share * 100}% of journal.hardLimitBytes`);
      if (!keepsCount && streams.indexBytes + indexBytesOf(messages, 0) > indexBytesMax * share)
        return storeFull(destination, `streams take ${share * 100}% of limits.indexBytes`);
    }
    return null;
  }
}
