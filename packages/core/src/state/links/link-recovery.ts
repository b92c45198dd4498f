import { isScheduleQueue, isTopicBacklog } from '@lockstep/kernel';
import { BoundSeries } from '../../links/bound-series.ts';
import { renumberedFrom } from '../../links/forwarded-message.ts';
import type { ForwardingTarget } from '../../links/forwarded-message.ts';
import type { TopicBinding } from '../../links/link-command.ts';
import type { RefusedNumber } from '../../links/received-series.ts';
import { compareSeries, isRemovalSeries, nextIncarnation } from '../../links/series-id.ts';
import type { SeriesId } from '../../links/series-id.ts';
import type { LinkEntry, SeriesNote } from '../../model/commands/links.ts';
import type { LiveMessage } from '../messages/live-messages.ts';
import { returnedFlag } from '../messages/message-chunk.ts';
import type { BoundCopy } from './replicated-link-state.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import { addForward, countCopyLeft, listForwards, takeForward } from './forward-queues.ts';

/** What a log has lost besides single entries. */
export interface LogLosses {
  /** Unknown entries may have followed the last one that is left. */
  readonly isEndLost: boolean;
  /** Positions of messages whose records are missing. */
  readonly records: ReadonlySet<number>;
  /** Positions of lost entries that are known to be messages. */
  readonly messages?: ReadonlySet<number>;
  /**
   * The data may be a copy, such as a backup, that was restored or started before. The original and the copy may then
   * have used the same positions, and the same numbers on links, for different messages.
   */
  readonly mayBeCopy?: boolean;
}

/** An entry that binds messages: `bind`, `bindExclusive` or `bindTopic`. */
type BindEntry = Extract<LinkEntry, { messages: unknown }>;
/** An entry with the receiver's answer: `settleSeries` or `endSeries`. */
type AnswerEntry = Extract<LinkEntry, { refused: unknown }>;
type SharedRecord = Pick<BoundCopy, 'position' | 'size'>;

const noFurtherLosses: LogLosses = { isEndLost: false, records: new Set() };

/**
 * True for a placeholder that fills the number of a lost message in a series. It has the form of a topic copy for no
 * broker, and is never sent.
 */
export function isGap({ forward }: BoundCopy): boolean {
  return forward?.to.length === 0;
}

/** Marks a queue's message as redelivered. A topic's copy has no field for that mark, and is returned unchanged. */
export function asRedelivered(copy: BoundCopy): BoundCopy {
  const { place } = copy;
  return place === null ? copy : { ...copy, place: { ...place, counts: place.counts | returnedFlag } };
}

/**
 * Applies the entries about links that follow a lost entry, during the repair of a damaged log. A link gives its
 * messages the consecutive numbers of a *series*, and a message with a number is *bound*. Each entry that binds or
 * settles ends with a `SeriesNote`, which repeats the numbers for this purpose.
 *
 * Invariant: each message keeps the number with which it was sent, because the receiver confirms messages by number.
 * For example, a lost entry has bound message A as number 7, and the next entry binds B as 8. If B became 7, the
 * receiver's confirmation of A would delete B. So 7 is filled with a gap (`isGap`), and B keeps 8. A is still in its
 * queue, and `finish` marks it as redelivered.
 *
 * The repair calls `lose` for each lost entry, `apply` for each later entry about links, and `finish` at the end. Where
 * the outcome of a message is unknown, it is sent again rather than lost.
 *
 * A series has the numbers from `settled + 1` to `last`. Each `BoundCopy` in it has `place` if it comes from an
 * ordinary queue, or `forward` if it comes from the *forward queues*, where topic messages wait for other brokers. An
 * *incarnation* is a number that rises when a broker loses data, and makes its links begin new series.
 *
 * A `SeriesNote` names its `series`. `last` is the last number before the entry, and no earlier entry has refused a
 * number above `lastRefused`. For each topic message, `topics` has its origin and its number for each broker, by which
 * that broker recognizes a repetition; 0: unknown. Each bound copy holds one reference to its *record*, the message's
 * bytes in the log (`retainShared`, `releaseShared`).
 */
export class LinkRecovery {
  /** The broker's id from its data directory. The state may lack the id, because the entry that sets it may be lost. */
  broker = '';
  readonly #state: ReplicatedState;
  readonly #apply: (entry: LinkEntry) => void;
  #isActive = false;
  /** An entry about links has followed the first loss. */
  #hasLinkEntries = false;
  /**
   * The positions of the entries whose effect on the links is unknown: lost entries, and intact ones whose messages
   * `#bind` could not number. Older messages may have been sent, so `finish` marks them. A position is removed when a
   * later entry binds it, which shows that the lost entry was a message.
   */
  readonly #unknown = new Set<number>();
  /** By link: the log position at which its last ended series was opened. A late note must not restore that series. */
  readonly #ended = new Map<string, number>();
  readonly #unforwarded = new Set<number>();

  /** `apply` applies an entry as in an intact log. */
  constructor(state: ReplicatedState, apply: (entry: LinkEntry) => void) {
    this.#state = state;
    this.#apply = apply;
  }

  /** True if entries about links must go to `apply`. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** True if the links must not continue without `finish`. */
  get isUnfinished(): boolean {
    return this.#isActive && (this.#hasLinkEntries || this.#state.links.hasLinked);
  }

  /**
   * Positions of topic messages that an entry binds to a link, although no forward queue has them in the repaired
   * state.
   */
  get unforwarded(): ReadonlySet<number> {
    return this.#unforwarded;
  }

  /** The topic messages that the state keeps for other brokers, each once, in the order of the log. */
  *topicMessages(): Iterable<LiveMessage> {
    const { bound } = this.#state.links;
    const copies = [...bound.values()].flatMap(({ series }) => [...series.items()]);
    const all = [
      ...listForwards(this.#state),
      ...copies.flatMap(({ forward }) => (forward?.to.length ? [forward] : [])),
    ];
    const byPosition = new Map<number, LiveMessage>();
    for (const { position, topic: destination, size, to } of all.sort((one, other) => one.position - other.position)) {
      const forLinks = [...new Set([...(byPosition.get(position)?.forLinks ?? []), ...to.map(([broker]) => broker)])];
      byPosition.set(position, { position, destination, size, count: 0, deadLetter: null, notBeforeMs: 0, forLinks });
    }
    yield* byPosition.values();
  }

  /** The entry at that position is lost. */
  lose(position: number): void {
    this.#isActive = true;
    this.#unknown.add(position);
    // The lost entry may have been a topic message that used up a number for any broker. Later topic messages therefore
    // get numbers above all ordinary ones, so that no receiver takes them for repetitions.
    this.#state.links.numberOffset = renumberedFrom;
  }

  /**
   * Applies an entry after a loss. Most entries first restore the series of their note. They then bind, settle, or are
   * applied as in an intact log.
   *
   * A `setIncarnation` that replaces the present incarnation (`after`) sets the identity instead. It also finishes the
   * recovery if it shows that the later entries do not depend on the lost ones:
   *
   * - The broker's first identity (`after` is 0) finishes it, because no link has run before.
   * - A later incarnation of the same id, without a note, finishes it. A master has found the repair unfinished, and
   *   has written this entry in order to finish it before its links begin.
   * - One with a note, or with another id, does not. Its master only needed a new identity, and the effects of the lost
   *   entries are still unknown.
   */
  apply(entry: LinkEntry, note: SeriesNote | null): void {
    const { links } = this.#state;
    if (entry.type === 'setIncarnation' && entry.after === links.self.incarnation) {
      const endsRecovery = note === null && (entry.after === 0 || entry.self.broker === links.self.broker);
      // The time 0 has no effect, because the entry replaces the incarnation that `finish` derives from it. Only the
      // repair knows the `LogLosses`, and passes them to its own call of `finish` after the last entry.
      if (endsRecovery) this.finish(0, noFurtherLosses);
      return links.setIdentity(entry.self);
    }
    this.#hasLinkEntries = true;
    if (note !== null) this.#restoreSeries(note.series);
    if ('messages' in entry) this.#bind(entry, note);
    else if ('refused' in entry) this.#settle(entry, note);
    else this.#apply(entry);
  }

  /**
   * Call it after the last entry, before a snapshot replaces the log. It marks the messages that other brokers may have
   * already. Those brokers have also seen numbers that the repaired state would assign again, so this broker takes a
   * later incarnation.
   */
  finish(nowMs: number, { isEndLost, records, messages, mayBeCopy }: LogLosses): void {
    const { links, applied } = this.#state;
    for (const position of messages ?? []) this.#unknown.delete(position);
    if (links.hasLinked || this.#hasLinkEntries) {
      // A lost entry can only have bound messages that are older than itself.
      let lastUnknown = isEndLost ? applied + 1 : 0;
      for (const position of this.#unknown) lastUnknown = Math.max(lastUnknown, position);
      // `isTopicBacklog` exempts the queues that keep a topic's messages for subscribers here.
      this.#markQueued(lastUnknown, isTopicBacklog);
      // A receiver normally recognizes a repeated topic message by its number, but not if the receiver was restored
      // too. So the topic messages up to `doubtfulThrough` leave as redelivered. That position can be stored only from
      // *feature level* 6 on, a version of the formats that all nodes of the cluster must support. The same level
      // gives streams an origin, so `hasOrigin` serves as the test for it.
      if (this.#state.messages.streams.hasOrigin)
        links.doubtfulThrough = Math.max(links.doubtfulThrough, lastUnknown - 1);
      for (const link of links.bound.keys()) {
        this.#dropCopies(link, records);
        if (lastUnknown > 0) this.#markBound(link, Infinity);
      }
      for (const position of records) this.#dropForward(position);
      const { broker, incarnation } = links.self;
      links.setIdentity({ broker, incarnation: nextIncarnation(incarnation, nowMs) });
      if (mayBeCopy === true) this.#renumberOwn();
    }
    this.#deactivate();
  }

  /**
   * Marks all waiting messages as redelivered. The repair calls it after the last entry and before `finish`, but only
   * if the log may have lost the only trace of a delivery, for example with its end.
   */
  markAllWaiting(): void {
    const { links, copies, proposalSequences } = this.#state;
    this.#markQueued(Infinity, () => false);
    for (const link of links.bound.keys()) this.#markBound(link, Infinity);
    copies.setReturned();
    // A *proposal sequence* is the numbered commands of one process of a node, and `run` is the id of that process. Its
    // `registrations` name the queues whose messages the node's clients may hold. These messages count as redelivered
    // when the node restarts, or when its *lease* expires: the time for which an unreachable node keeps them.
    //
    // If the entry that opened a sequence is lost, its node is unknown and its `run` is empty. No restart matches such
    // a sequence, so its lease would expire later, and mark messages that have arrived after the repair. The old
    // messages have just been marked, so its registrations can go.
    for (const sequence of proposalSequences.byNode.values())
      if (sequence.run === '') sequence.registrations = new Set();
  }

  /**
   * Numbers the waiting topic messages that were published here anew, under the new incarnation. A receiver would drop
   * them if the original has used their numbers. It may now get some twice, which `isRenumbered` marks.
   */
  #renumberOwn(): void {
    const { links, messages } = this.#state;
    links.numberOffset = renumberedFrom;
    for (const { position, topic, path, to } of listForwards(this.#state)) {
      if (path.length > 0) continue;
      const brokers = to.map(([broker]) => broker);
      const copy = takeForward(this.#state, position, brokers)!;
      addForward(this.#state, { ...copy, ...links.assignNumbers(topic, brokers) }, 'returned');
      messages.releaseShared(position, copy.size);
    }
  }

  #deactivate(): void {
    this.#isActive = this.#hasLinkEntries = false;
    this.#unknown.clear();
    this.#state.links.numberOffset = 0;
  }

  /**
   * Makes up for a lost `setIncarnation`, `endSeries` or `openSeries`. It opens no series that has ended, and none that
   * is older than the link's present one.
   */
  #restoreSeries(id: SeriesId): void {
    const { links } = this.#state;
    if (id.incarnation > links.self.incarnation) links.setIdentity({ broker: id.broker, incarnation: id.incarnation });
    const known = links.bound.get(id.link)?.series;
    if (id.opened <= (this.#ended.get(id.link) ?? 0) || (known !== undefined && compareSeries(id, known.id) <= 0))
      return;
    if (known !== undefined) {
      this.#markBound(id.link, Infinity);
      this.#apply({ type: 'endSeries', series: known.id, received: known.settled, refused: [] });
    }
    const peer = known?.peer ?? { broker: '', incarnation: 0 };
    links.bound.set(id.link, { series: new BoundSeries(id, peer), reroutedUpTo: 0 });
  }

  /**
   * Binds the entry's messages under the numbers that follow the note's `last`. The numbers do not matter in a series
   * by which old versions deleted messages (`isRemovalSeries`).
   */
  #bind(entry: BindEntry, note: SeriesNote | null): void {
    for (const { position } of entry.messages) this.#unknown.delete(position);
    const { link } = entry;
    const series = this.#state.links.bound.get(link)?.series;
    if (series === undefined || isRemovalSeries(series.id)) return this.#apply(entry);
    // An older version has written this entry without a note, so the numbers of its messages are unknown. The messages
    // stay in their queues, and are sent again. The entry (`applied`) counts as unknown, so that `finish` marks them.
    if (note === null && this.#unknown.size > 0) return void this.#unknown.add(this.#state.applied);
    // `series.last` is above the note's `last` if too many gaps were made, and below it if a `bind` is lost.
    const last = note?.last ?? series.last;
    if (series.last > last) this.#closeGaps(link, series.last - last);
    if (entry.type === 'bindTopic') {
      for (const [i, binding] of entry.messages.entries()) {
        const record = this.#restoreNumbers(binding, note?.topics[i]);
        this.#bindAfter(last + i, record, { ...entry, messages: [binding] });
      }
      return;
    }
    for (const [i, binding] of entry.messages.entries()) {
      const list = this.#state.queues.get(binding.queue)?.list;
      const record = list?.find(binding.position) === true ? { position: list.position, size: list.size } : null;
      this.#bindAfter(last + i, record, { ...entry, messages: [binding] });
    }
  }

  /**
   * Removes the last `count` gaps. They were made for missing messages, but a later note shows that these messages
   * never had numbers: they were already gone when their `bind` was applied.
   */
  #closeGaps(link: string, count: number): void {
    const { series } = this.#state.links.bound.get(link)!;
    const gaps = new Set([...series.items()].filter(isGap).slice(-count));
    for (const { position, size } of gaps) this.#state.messages.releaseShared(position, size);
    const copies = [...series.items()].filter((copy) => !gaps.has(copy));
    this.#replaceSeries(link, series.last - count - copies.length, copies);
  }

  /** Binds one message with a number after `last`. `record` null: the message is missing, and leaves a gap. */
  #bindAfter(last: number, record: SharedRecord | null, entry: BindEntry): void {
    const { bound } = this.#state.links;
    const { series } = bound.get(entry.link)!;
    // Gaps fill the numbers up to `through`. An empty series needs none, because it can begin at any number.
    const through = record === null ? last + 1 : last;
    // The record that the gaps borrow. It exists whenever the series is not empty.
    const shared = record ?? series.at(series.last);
    if (series.size > 0) while (series.last < through) series.bind(this.#createGap(shared!));
    else if (series.last < through) this.#replaceSeries(entry.link, through, []);
    if (record !== null) this.#apply(entry);
  }

  /** Gives a topic message the numbers with which it was sent. Returns null if it is missing. */
  #restoreNumbers(
    { position, to }: TopicBinding,
    noted: SeriesNote['topics'][number] | undefined,
  ): SharedRecord | null {
    const numberOf = (broker: string): number => noted?.numbers[to.indexOf(broker)] ?? 0;
    const copy = takeForward(this.#state, position, to);
    if (copy === null) {
      if (to.some((broker) => numberOf(broker) > 0)) this.#unforwarded.add(position);
      return null;
    }
    const targets = copy.to.map(([broker, number]): ForwardingTarget => [broker, numberOf(broker) || number]);
    // The message goes back with the noted numbers. The queues take their own references, so that of `takeForward`
    // ends.
    addForward(this.#state, { ...copy, origin: noted?.origin || copy.origin, to: targets }, 'returned');
    this.#state.messages.releaseShared(copy.position, copy.size);
    return copy;
  }

  /**
   * Applies an answer of the receiver. An earlier answer may be lost, and it is then unknown which messages that one
   * refused. So all bound messages up to the note's last refused number return to their queues as redelivered.
   */
  #settle(entry: AnswerEntry, note: SeriesNote | null): void {
    const { link, opened } = entry.series;
    if (entry.type === 'endSeries') this.#ended.set(link, opened);
    const series = this.#state.links.bound.get(link)?.series;
    if (series?.id.opened !== opened) return this.#apply(entry);
    const lastDoubtful = Math.min(note?.lastRefused ?? 0, series.last);
    const doubtful: RefusedNumber[] = [];
    for (let number = series.settled + 1; number <= lastDoubtful; number++)
      doubtful.push({ number, reason: 'destination' });
    if (doubtful.length > 0) this.#markBound(link, lastDoubtful);
    this.#apply({ ...entry, refused: [...entry.refused, ...doubtful] });
  }

  /** Every bound copy holds a record of the log, so a gap borrows that of another message. */
  #createGap({ position, size }: SharedRecord): BoundCopy {
    this.#state.messages.retainShared(position, size);
    const forward = { topic: '', position, size, origin: '', path: [], arrivedMs: 0, expiresAtMs: 0, to: [] };
    return { destination: '', creditKey: null, position, size, place: null, forward };
  }

  /**
   * Replaces the link's bound messages by `copies`, which get the numbers after `settled`. It changes no references.
   */
  #replaceSeries(link: string, settled: number, copies: readonly BoundCopy[]): void {
    const { bound } = this.#state.links;
    const { series, reroutedUpTo } = bound.get(link)!;
    bound.set(link, { series: BoundSeries.restore(series.id, series.peer, settled, copies), reroutedUpTo });
  }

  /** Marks the bound messages up to that number as redelivered. */
  #markBound(link: string, through: number): void {
    const { series } = this.#state.links.bound.get(link)!;
    const copies = Array.from(series.items(), (copy, i) => (series.settled + i < through ? asRedelivered(copy) : copy));
    this.#replaceSeries(link, series.settled, copies);
  }

  /**
   * Marks the queued messages below that position as redelivered. It leaves out forward queues, whose messages have no
   * such mark, the queue of schedules, and streams.
   */
  #markQueued(before: number, isExempt: (queue: string) => boolean): void {
    for (const [name, { list, isForward }] of this.#state.queues) {
      // The offsets of a stream show its readers what they have had.
      if (isExempt(name) || isForward || isScheduleQueue(name) || this.#state.messages.streams.isStream(name)) continue;
      for (let from = 0; list.findFrom(from) && list.position < before;) {
        from = list.position + 1;
        list.setReturned();
      }
    }
  }

  /**
   * Replaces the bound messages with these records by gaps. If no intact message is left to lend its record, the series
   * becomes empty. A topic copy up to `reroutedUpTo` is also back in its forward queues, so `#dropForward` counts its
   * loss.
   */
  #dropCopies(link: string, records: ReadonlySet<number>): void {
    const { series, reroutedUpTo } = this.#state.links.bound.get(link)!;
    const intact = [...series.items()].find(({ position }) => !records.has(position));
    const copies = [...series.items()].flatMap((copy, i) => {
      if (!records.has(copy.position)) return [copy];
      if (copy.place !== null) this.#state.accounts.leave(copy.destination, 'lost');
      else if (series.settled + i >= reroutedUpTo) countCopyLeft(this.#state, copy.forward!, 'lost');
      this.#state.messages.releaseShared(copy.position, copy.size);
      return intact === undefined ? [] : [this.#createGap(intact)];
    });
    this.#replaceSeries(link, series.last - copies.length, copies);
  }

  #dropForward(position: number): void {
    const { messages } = this.#state;
    for (const queue of [...messages.directory.forwardQueues.values()].flat())
      if (queue.list.find(position)) messages.dropFound(queue, 'lost');
  }
}
