import { isRetainedQueue } from '@lockstep/kernel';

import { ByteWriter } from '../../model/commands/byte-writer.ts';
import { writeTrim } from '../../model/commands/streams.ts';
import { isStreamByPolicy } from '../../model/stream-rules.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { DueTimes } from '../../time/due-times.ts';
import { findFirstNewer, findStreamExcess } from '../limits/excess-messages.ts';
import type { MasterContext } from '../master-context.ts';
import { settlementWaitMs } from '../proposer.ts';
import { JobStateStreams } from './job-state-streams.ts';

const tickMs = 1000;
const pauseMs = 2;
/** How long a topic keeps its stream without messages. */
const emptyMs = 1000;
/** Streams that a turn examines. */
const examinedPerRun = 1000;
/**
 * Messages removed by one command, and by one proposal. The limit of a proposal rises by the number of messages that
 * have entered streams since the last proposal.
 */
const removedAtOnceMax = 4000;
const proposedAtOnceMax = 16_000;

/**
 * Keeps streams within their limits, wherever their messages came from, and deletes the empty streams of topics.
 *
 * The trimmer examines a stream when the stream has changed, and when its oldest message reaches the age limit. It
 * examines all streams only at the start of a mastership and after a change of the policies. Before it trims a queue,
 * `StreamDeclarations.followPolicy` begins or ends the queue's stream if the policy demands that.
 *
 * Once a second, the trimmer also removes the oldest states of jobs if they take too much room (`JobStateStreams`).
 *
 * For example, a stream may keep 100 messages, and gets its 101st. It enters `#due`, and `#trimDue` proposes to remove
 * the first message. Once that is applied, the stream is examined again, has no excess, and moves to `#later` with the
 * time at which its oldest message will be too old. A tick once a second finds the streams whose time has come.
 */
export class StreamTrimmer {
  readonly #context: MasterContext;
  /**
   * The streams to examine next. A stream with an excess stays here, and is examined again once its removal is applied.
   */
  readonly #due = new Set<string>();
  /** For the streams that are not in `#due`: when to examine each of them again, in the broker's time. */
  readonly #later = new DueTimes<string>();
  /** The streams and queues that have not been examined under the present policies. */
  #unexamined: Iterator<string> | null = null;
  /** Topics' streams that were empty at the last look. */
  readonly #empty = new Set<string>();
  readonly #jobStates: JobStateStreams;
  /** Set by a tick: the next `#trimDue` must recompute `#displaced`. */
  #areJobStatesDue = false;
  /** For each stream of job states that must make room, the position up to which its messages are removed. */
  #displaced = new Map<string, number>();
  /** The position of the last proposed command. Nothing is examined before it is applied, so no excess counts twice. */
  #through = 0;
  /** Messages that have entered streams since the last proposal. */
  #added = 0;
  #isTimerSet = false;
  /**
   * The broker's time at the last tick. `#later` is compared with this and not with the clock, so that streams age in
   * steps of a second, and one removal takes all messages that have become too old in that time.
   */
  #tickedMs = 0;

  constructor(context: MasterContext) {
    this.#context = context;
    this.#jobStates = new JobStateStreams(context);
    this.#unexamined = this.#allNames();
  }

  handleStreamActivity(queue: string, isAdded: boolean): void {
    if (isAdded) this.#added++;
    this.#examineSoon(queue);
  }

  handleQueueFilled({ name }: Queue): void {
    if (isStreamByPolicy(this.#context.options, name)) this.#examineSoon(name);
  }

  /** Has all streams examined again. */
  handlePolicyChange(): void {
    this.#unexamined = this.#allNames();
    this.#displaced.clear();
    this.#context.scheduler.wake(this);
  }

  get hasWork(): boolean {
    if (this.#areJobStatesDue) return true;
    return this.#due.size > 0 || this.#unexamined !== null || this.#later.earliestMs <= this.#tickedMs;
  }

  flush(): void {
    const { state, options, timers } = this.#context;
    if (this.hasWork && state.applied >= this.#through && options.arePoliciesInForce()) this.#trimDue();
    if (this.#isTimerSet || this.#later.earliestMs === Infinity) return;
    this.#isTimerSet = true;
    timers.afterAligned(tickMs, () => this.#tick());
  }

  #tick(): void {
    const { now, scheduler } = this.#context;
    // The due times are of no use after the broker's time was set back.
    if (now() < this.#tickedMs - tickMs) this.handlePolicyChange();
    this.#tickedMs = now();
    this.#isTimerSet = false;
    this.#areJobStatesDue = !this.#jobStates.isEmpty;
    scheduler.wake(this);
  }

  #examineSoon(queue: string): void {
    if (this.#due.size === 0) this.#context.scheduler.wake(this);
    this.#due.add(queue);
  }

  *#allNames(): Generator<string, void> {
    const { state, options } = this.#context;
    yield* state.messages.streams.records.names();
    if (options.hasStreamPolicies()) yield* state.queues.keys();
  }

  /** Examines the streams of one turn, and proposes the removal of their excess together. */
  #trimDue(): void {
    const { state, names, proposer, settlements, streams, scheduler } = this.#context;
    const commands: Uint8Array[] = [];
    const before = proposer.position;
    // Producers can add any number of messages while one proposal is in flight. The limit grows by that number, so that
    // the trimming keeps up with them.
    const costMax = proposedAtOnceMax + this.#added;
    this.#added = 0;
    let cost = 0;
    if (this.#areJobStatesDue) this.#findDisplacedStates();
    for (const name of this.#takeDue()) {
      if (!streams.followPolicy(name)) this.#due.add(name);
      this.#jobStates.note(name);
      const queue = state.queues.get(name);
      if (queue !== undefined && cost >= costMax) {
        // This proposal is full, so the stream waits for the next one.
        this.#due.add(name);
        continue;
      }
      const excess = queue === undefined ? null : this.#findExcess(queue, costMax - cost);
      if (excess === null) {
        this.#later.set(name, this.#finishExamination(name, queue));
        continue;
      }
      this.#due.add(name);
      const { positions, reason } = excess;
      cost += positions.length;
      for (let from = 0; from < positions.length; from += removedAtOnceMax) {
        const part = positions.slice(from, from + removedAtOnceMax);
        // Until streams are enabled, no command trims them, and the messages are settled one by one.
        if (state.messages.streams.isEnabled) {
          const out = new ByteWriter(0);
          writeTrim(out, names.bytesOf(name), part.at(-1)!, reason);
          commands.push(out.view(0, out.length));
        } else settlements.propose(name, part, reason);
      }
    }
    // A small change shares the disk write of the next message.
    const waitMs = cost < removedAtOnceMax ? settlementWaitMs : 0;
    // If the log refuses, nothing is lost: the streams are still in `#due`.
    if (commands.length > 0) proposer.propose(commands, waitMs);
    if (proposer.position > before) this.#through = proposer.position;
    // Nothing was proposed, so no commit will cause the next turn.
    else if (this.hasWork) scheduler.wakeAfter(this, this.#due.size > 0 ? tickMs / 10 : pauseMs);
  }

  #findDisplacedStates(): void {
    this.#areJobStatesDue = false;
    this.#displaced = this.#jobStates.findExcess();
    for (const name of this.#displaced.keys()) this.#due.add(name);
  }

  /**
   * Takes the streams for one turn: first the changed ones, then those whose time has come, then the unexamined ones.
   */
  #takeDue(): ReadonlySet<string> {
    const names = new Set<string>();
    const changed = this.#due.values();
    for (let count = 0; count < examinedPerRun; count++) {
      const name: string | undefined =
        changed.next().value ?? this.#later.takeDue(this.#tickedMs) ?? this.#unexamined?.next().value;
      if (name === undefined) {
        this.#unexamined = null;
        break;
      }
      this.#due.delete(name);
      names.add(name);
    }
    return names;
  }

  /**
   * Returns when to examine a stream that is within its limits; Infinity: only after a change. The method also deletes
   * a topic's stream that it finds empty for the second time in a row.
   */
  #finishExamination(name: string, queue: Queue | undefined): number {
    const { state, options, changes, now } = this.#context;
    const wasEmpty = this.#empty.delete(name);
    // The result is always after the last tick. With an earlier time, the stream would be due again in every turn.
    const soonestMs = this.#tickedMs + 1;
    if (queue?.isStream !== true || !queue.list.findFrom(0)) {
      // No event reports the entry that lets the queue become a stream, so each tick checks.
      if (!state.messages.streams.isEnabled && queue?.list.length && isStreamByPolicy(options, name))
        return Math.max(soonestMs, now() + tickMs);
      const binding = isRetainedQueue(name) ? state.declarations.bindingOf(name) : undefined;
      if (binding === undefined) return Infinity;
      if (wasEmpty && state.messages.streams.isEnabled && !changes.isInFlight(name)) changes.removeIfEmpty(binding);
      this.#empty.add(name);
      return Math.max(soonestMs, now() + emptyMs);
    }
    const { position } = queue.list;
    const { retainFor } = options.policyOf(name);
    if (retainFor === 0) return Infinity;
    // The stream is due when its oldest message reaches the age limit. The messages that a queue had when it became a
    // stream, up to the position `through`, count as sent at that moment.
    const { times, adopted } = state.messages.streams;
    const { through = 0, timeMs = 0 } = adopted.get(name) ?? {};
    return Math.max(soonestMs, position > through ? times.agesAtMs(position, retainFor, now()) : timeMs + retainFor);
  }

  /**
   * Returns up to `max` of the oldest messages that exceed a limit; null: none does. The newest message always stays,
   * even if it alone exceeds the limit of bytes.
   */
  #findExcess(queue: Queue, max: number): { positions: number[]; reason: 'expired' | 'displaced' } | null {
    const { name, list } = queue;
    if (!queue.isStream || !list.findFrom(0)) return null;
    const policy = this.#context.options.policyOf(name);
    // The position of the first message that is within the age limit.
    const newer = findFirstNewer(this.#context.state.messages.streams, queue, policy, this.#context.now());
    const isOld = list.position < newer;
    const positions: number[] = [];
    for (const limit of findStreamExcess(queue, policy, newer, { messages: list.length, bytes: queue.bytes })) {
      // A command has one reason, so the list ends where the messages stop being too old.
      if (positions.length >= max || isOld !== (limit === 'retainFor')) break;
      positions.push(list.position);
    }
    if (positions.length > 0) return { positions, reason: isOld ? 'expired' : 'displaced' };
    // The stream is within its own limits, but may have to give up job states to make room for other messages.
    const through = this.#displaced.get(name) ?? 0;
    for (
      let from = 0;
      positions.length < max && list.findFrom(from) && list.position <= through;
      from = list.position + 1
    )
      positions.push(list.position);
    return positions.length === 0 ? null : { positions, reason: 'displaced' };
  }
}
