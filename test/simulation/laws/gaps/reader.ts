import type { Finding, Message } from '../law-check.ts';
import type { Headers } from '../run.ts';
import { matches, queues } from './steps.ts';
import type { ReaderPlan } from './steps.ts';
import type { Timeline } from './timeline.ts';

const rule = 'a reader gets each confirmed message once and in order, or a gap on the next one';

/** A reader that resumes as the manual says, and compares what it gets with the timeline. */
export class Reader {
  readonly plan: ReaderPlan;
  readonly #timeline: Timeline;
  readonly #report: (finding: Finding) => void;
  /**
   * Where the reader resumes: the offset, the number of the broker that has given the offset, and that broker's origin.
   */
  #place: { readonly offset: number; readonly broker: number; readonly origin: string | undefined } | null = null;
  #origin: string | undefined;
  readonly #unchecked: (readonly [index: number, isGap: boolean])[] = [];
  /**
   * The reader must get the messages from this index on. Once it has got any message of a destination, it must also get
   * that destination's later messages below this index.
   */
  #owedFrom = Infinity;
  readonly #begun = new Set<string>();
  #last = -1;
  /** The index of the last message that had `gap:true`. Infinity: the next ordered message counts as having it. */
  #lastGap = -1;
  /** It concerns only the present subscription. */
  #hasHadGap = false;
  #isWaived = false;
  /** A gap has begun a range of missing messages, and another one must follow it. */
  #openRange: string | null = null;

  constructor(plan: ReaderPlan, timeline: Timeline, report: (finding: Finding) => void) {
    this.plan = plan;
    this.#timeline = timeline;
    this.#report = report;
  }

  subscribe(wallMs: number): Headers {
    const { destination, start, colour, isSlow, knowsOrigin } = this.plan;
    const { broker, memory } = this.#timeline;
    const place = this.#place;
    this.check();
    this.#hasHadGap = false;
    // A reader that sends only an offset, without the origin, gets no promise from a broker that was set up anew: the
    // offset alone cannot tell that broker from the earlier one. That lasts until its first ordered message there.
    if (place !== null && place.broker !== broker) this.#isWaived = !memory.isRestored && !knowsOrigin;
    const first = start === 'recent' ? `timestamp=${Math.floor(wallMs / 1000) - 1}` : start;
    return {
      id: '1',
      destination,
      ack: 'client-individual',
      'prefetch-count': isSlow ? '2' : '100',
      'x-stream-offset': place === null ? first : `offset=${place.offset}`,
      ...(knowsOrigin && place?.origin !== undefined && { 'x-stream-origin': place.origin }),
      ...(colour !== null && { selector: `colour = '${colour}'` }),
    };
  }

  received({ command, headers, body }: Message): void {
    const { broker, brokerFrom, messages } = this.#timeline;
    const offset = Number(headers['x-stream-offset']);
    if (command === 'RECEIPT') {
      this.#origin = headers['x-stream-origin'];
      if (this.#place !== null) return;
      this.#place = { offset, broker, origin: this.#origin };
      // Only a reader that starts at offset 0 is told of the messages that were gone before it came.
      this.#owedFrom = this.plan.start === 'offset=0' ? brokerFrom : messages.length;
    } else if (command === 'MESSAGE') {
      if (headers['message-id'] !== headers['x-stream-offset']) this.#fail('an offset is not the id', body);
      this.#place = { offset: offset + 1, broker, origin: this.#origin };
      this.#unchecked.push([Number(body), headers['gap'] === 'true']);
    }
  }

  /** Call it between two steps: a message can arrive before its producer has the RECEIPT. */
  check(): void {
    for (const [index, isGap] of this.#unchecked.splice(0)) this.#checkMessage(index, isGap);
  }

  /** Call it when the reader has had the time to read up to the last message. */
  finish(): void {
    this.check();
    const missing = this.#isWaived ? [] : this.#missingBefore(this.#timeline.messages.length);
    if (missing.length > 0) this.#fail('the last messages do not arrive', missing.join());
    else if (this.#openRange !== null) this.#fail('no gap follows the last missing message', this.#openRange);
  }

  #checkMessage(index: number, isGap: boolean): void {
    const { messages, interrupted } = this.#timeline;
    const { destination, isOrdered } = messages[index]!;
    if (!this.#selects(index)) this.#fail('a message is not selected', String(index));
    if (isGap) [this.#hasHadGap, this.#openRange] = [true, null];
    // A message without a fixed place in the order proves nothing. If it has a gap, the gap counts for the next
    // message.
    if (!isOrdered) return void (this.#lastGap = isGap ? Infinity : this.#lastGap);
    const isTold = isGap || this.#lastGap === Infinity || this.#isWaived;
    const missing = isTold ? [] : this.#missingBefore(index);
    if (index <= this.#last && !isTold) this.#fail('a message comes again or late', `${index} after ${this.#last}`);
    // If other messages lie between the missing ones, the broker reports two gaps: one before the first missing
    // message, and one behind the last.
    const hasRanges = destination !== this.plan.destination || interrupted.has(destination);
    if (missing.length > 0 && hasRanges && this.#hasHadGap) this.#openRange = missing.join();
    else if (missing.length > 0) this.#fail('messages are skipped', `${missing.join()} before ${index}`);
    if (isTold) this.#lastGap = index;
    this.#begun.add(destination);
    [this.#last, this.#isWaived] = [index, false];
  }

  #missingBefore(end: number): readonly number[] {
    return this.#timeline.messages.slice(0, end).flatMap(({ destination, isOwed, lapsedFrom }, index) => {
      if (index <= this.#last || !isOwed || !this.#selects(index)) return [];
      if (index < this.#owedFrom && !this.#begun.has(destination)) return [];
      // A pattern covers only the topics that retain messages. When a topic stops retaining, the pattern's reader gets
      // one gap, and none for that topic's later messages. The same holds for the reader of a queue that has stopped
      // collecting a topic.
      const isUncovered =
        lapsedFrom !== null && (destination !== this.plan.destination || queues.includes(destination));
      return isUncovered && lapsedFrom <= Math.max(this.#lastGap, this.#owedFrom) ? [] : [index];
    });
  }

  #selects(index: number): boolean {
    const { destination, colour } = this.#timeline.messages[index]!;
    return matches(this.plan.destination, destination) && (this.plan.colour ?? colour) === colour;
  }

  #fail(problem: string, detail: string): void {
    const { name, destination } = this.plan;
    const kind = destination.endsWith('*') ? 'pattern' : destination.split('/')[1]!;
    this.#report({ rule, shape: `${problem}: ${kind}`, detail: `${name} of ${destination}: ${problem}: ${detail}` });
  }
}
