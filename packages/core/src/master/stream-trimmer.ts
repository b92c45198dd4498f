import { isRetainedQueue } from '@lockstep/kernel';

import { ByteWriter } from '../model/commands/byte-writer.ts';
import { writeTrim } from '../model/commands/streams.ts';
import { streamKey } from '../model/declaration-encoding.ts';
import { retainsMessages } from '../model/destination-policy.ts';
import { isStreamByPolicy, policyStream } from '../model/stream-rules.ts';
import type { Queue } from '../state/queue.ts';
import { findFirstNewer, findStreamExcess } from './excess.ts';
import type { MasterContext } from './master-context.ts';
import { settlementWaitMs } from './proposer.ts';

const passIntervalMs = 1000;
const pauseMs = 2;
/** Queues that a pass examines before it pauses. */
const examinedPerRun = 1000;
/** Messages in one command, and in one proposal beyond those that have entered since the last one. */
const removedAtOnceMax = 4000;
const proposedAtOnceMax = 16_000;

/**
 * Keeps streams within their limits, wherever their messages came from. It examines a stream when it has grown, and all
 * of them in a pass each second. The pass also deletes the streams of topics that are empty or have lost their policy, and makes the declarations of
 * streams follow the policies.
 */
export class StreamTrimmer {
  readonly #context: MasterContext;
  readonly #due = new Set<Queue>();
  /** Position of the last proposed command. */
  #through = 0;
  /** Messages that have entered streams since then. */
  #added = 0;
  #isTimerSet = false;
  /** Topics' streams that the last pass has found empty. */
  #empty = new Set<string>();
  /**
   * Topics' streams that have had a retaining policy in this mastership. The others are not deleted: the policy may be
   * yet to come, after a start or an import.
   */
  readonly #hadPolicy = new WeakSet<Queue>();

  constructor(context: MasterContext) {
    this.#context = context;
    context.state.messages.streams.onAdded = (queue) => {
      this.#added++;
      this.#examineSoon(queue);
    };
  }

  close(): void {
    this.#context.state.messages.streams.onAdded = null;
  }

  /** See `ReplicatedState.onRareChange`. */
  get hasWork(): boolean {
    return this.#due.size > 0 || (!this.#isTimerSet && this.#mayHaveStreams);
  }

  get #mayHaveStreams(): boolean {
    return this.#context.state.declarations.size > 0 || this.#context.options.hasStreamPolicies();
  }

  flush(): void {
    if (!this.#isTimerSet && this.#mayHaveStreams) {
      this.#isTimerSet = true;
      this.#context.timers.afterAligned(passIntervalMs, () => this.#run(this.#pass()));
    }
    if (this.#due.size > 0 && this.#context.state.applied >= this.#through) this.#trimDue();
  }

  #examineSoon(queue: Queue): void {
    if (this.#due.size === 0) this.#context.turns.add(this);
    this.#due.add(queue);
  }

  #run(steps: Iterator<void>): void {
    for (let i = 0; i < examinedPerRun; i++) {
      if (steps.next().done !== true) continue;
      this.#isTimerSet = false;
      return this.#context.turns.add(this);
    }
    this.#context.timers.after(pauseMs, () => this.#run(steps));
  }

  *#pass(): Generator<void, void> {
    const { state, options, changes } = this.#context;
    const { streams } = state.messages;
    for (const queue of streams.filled) {
      if (this.#findExcess(queue, 1) !== null) this.#examineSoon(queue);
      else if (this.#hadPolicy.has(queue)) this.#endWithoutPolicy(queue);
      yield;
    }
    if (!streams.isEnabled) return;
    const wasEmpty = this.#empty;
    this.#empty = new Set();
    for (const stored of state.declarations.all()) {
      const { kind, key, queue } = stored;
      if (kind === 'stream' && stored.isByPolicy) {
        if (!isStreamByPolicy(options, queue) && !changes.isInFlight(key)) changes.remove(stored);
      } else if (kind === 'binding' && isRetainedQueue(queue) && !state.queues.get(queue)?.list.length) {
        if (!wasEmpty.has(queue)) this.#empty.add(queue);
        else if (!changes.isInFlight(key)) changes.removeIfEmpty(stored);
      }
      yield;
    }
    for (const { name, list, isStream } of options.hasStreamPolicies() ? state.queues.values() : []) {
      const isNew = !isStream && list.length > 0 && isStreamByPolicy(options, name);
      if (isNew && !changes.isInFlight(streamKey(name))) changes.declare(policyStream(name));
      yield;
    }
  }

  #endWithoutPolicy(queue: Queue): void {
    const { state, options, changes } = this.#context;
    if (retainsMessages(options.policyOf(queue.name)) || changes.isInFlight(queue.name)) return;
    const binding = state.declarations.bindingOf(queue.name);
    if (binding === undefined || changes.remove(binding)) this.#hadPolicy.delete(queue);
  }

  #trimDue(): void {
    const { state, names, proposer, settlements } = this.#context;
    const commands: Uint8Array[] = [];
    // Producers can add any number of messages in one round trip.
    const costMax = proposedAtOnceMax + this.#added;
    this.#added = 0;
    let cost = 0;
    for (const queue of [...this.#takeDue()]) {
      const excess = cost < costMax ? this.#findExcess(queue, costMax - cost) : undefined;
      if (excess !== null) this.#due.add(queue);
      if (!excess) continue;
      const { positions, reason } = excess;
      cost += positions.length;
      for (let from = 0; from < positions.length; from += removedAtOnceMax) {
        const part = positions.slice(from, from + removedAtOnceMax);
        if (state.messages.streams.isEnabled) {
          const out = new ByteWriter(0);
          writeTrim(out, names.bytesOf(queue.name), part.at(-1)!, reason);
          commands.push(out.view(0, out.length));
        } else if (settlements.propose(queue.name, part, reason)) this.#through = proposer.position;
      }
    }
    // A small change shares the disk write of the next message.
    const waitMs = cost < removedAtOnceMax ? settlementWaitMs : 0;
    if (commands.length > 0 && proposer.propose(commands, waitMs) !== null) this.#through = proposer.position;
    // The rest of a long list needs a turn, too.
    else if (this.#due.size > 0) this.#context.timers.after(passIntervalMs / 10, () => {});
  }

  *#takeDue(): Generator<Queue, void> {
    let count = 0;
    for (const queue of this.#due) {
      if (count++ === examinedPerRun) return;
      this.#due.delete(queue);
      yield queue;
    }
  }

  /** Returns up to `max` of the oldest messages that exceed a limit; null: none does. The newest fits every size. */
  #findExcess(queue: Queue, max: number): { positions: number[]; reason: 'expired' | 'displaced' } | null {
    const { name, list } = queue;
    if (!queue.isStream || !list.findFrom(0)) return null;
    const policy = this.#context.options.policyOf(name);
    if (isRetainedQueue(name) && retainsMessages(policy)) this.#hadPolicy.add(queue);
    const newer = findFirstNewer(this.#context.state.messages.streams, queue, policy, this.#context.now());
    const isOld = list.position < newer;
    const positions: number[] = [];
    for (const limit of findStreamExcess(queue, policy, newer, { messages: list.length, bytes: queue.bytes })) {
      if (positions.length >= max || isOld !== (limit === 'retainFor')) break;
      positions.push(list.position);
    }
    return positions.length === 0 ? null : { positions, reason: isOld ? 'expired' : 'displaced' };
  }
}
