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

/** The receiver of a series whose `openSeries` is lost. */
const unknownPeer = { broker: '', incarnation: 0 };
const noFurtherLosses: LogLosses = { isEndLost: false, records: new Set() };

/**
 * True for a placeholder that fills the number of a lost message in a series. It has the form of a topic copy for no
 * broker, and is never sent.
 */
export function isPlaceholderCopy({ forward }: BoundCopy): boolean {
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
 * receiver's confirmation of A would delete B. So 7 is filled with a placeholder (`isPlaceholderCopy`), and B keeps 8.
 * A is still in its queue, and `finish` marks it as redelivered.
 *
 * The repair calls `lose` for each lost entry, `apply` for each later entry about links, and `finish` at the end. Where
 * the outcome of a message is unknown, it is sent again rather than lost.
 *
 * A series has the numbers from `settled + 1` to `last`. Each `BoundCopy` in it has `place` if it comes from an
 * ordinary queue, or `forward` if it comes from the *forward queues*, where topic messages wait for other brokers. An
 * *incarnation* is a number that rises when a broker loses data, and makes its links begin new series.
 *
 * A `SeriesNote` has these fields:
 *
 *   series       the series of the entry
 *   last         the series' last number before the entry
 *   lastRefused  no earlier entry has refused a higher number
 *   topics       for each topic message, the numbers by which its receivers recognize a repetition; 0: unknown
 */
export class LinkRecovery {
  /** The broker's id from its data directory. The state may lack the id, because the entry that sets it may be lost. */
  broker = '';
  readonly #state: ReplicatedState;
  readonly #applyIntact: (entry: LinkEntry) => void;
  #isActive = false;
  /** At least one entry about links has followed the first lost entry. */
  #hasLinkEntries = false;
  /**
   * The positions of the entries whose effect on the links is unknown: lost entries, and intact ones whose messages
   * `#bind` could not number. Older messages may have been sent, so `finish` marks them. A position is removed when a
   * later entry binds it, which shows that the lost entry was a message.
   */
  readonly #doubtfulEntries = new Set<number>();
  /** By link: the log position at which its last ended series was opened. A late note must not restore that series. */
  readonly #lastEndedSeries = new Map<string, number>();
  /** See `unforwarded`. */
  readonly #unforwarded = new Set<number>();

  /** `applyIntact` applies an entry as in an intact log. */
  constructor(state: ReplicatedState, applyIntact: (entry: LinkEntry) => void) {
    this.#state = state;
    this.#applyIntact = applyIntact;
  }

  /** True if entries about links must go to `apply`. */
  get isActive(): boolean {
    return this.#isActive;
  }

  /** True if the links must not continue without `finish`. */
  get isUnfinished(): boolean {
    return this.#isActive && this.#involvesLinks;
  }

  /**
   * The positions of topic messages that were sent to other brokers, but are missing from the repaired forward queues.
   * The repair reports them to the operator.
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
    this.#doubtfulEntries.add(position);
    // The lost entry may have been a topic message that used up a number for any broker. Later topic messages therefore
    // get numbers above all ordinary ones, so that no receiver treats them as repetitions.
    this.#state.links.numberOffset = renumberedFrom;
  }

  /**
   * Applies an entry after a loss. Most entries first restore the series of their note. They then bind, settle, or are
   * applied as in an intact log.
   */
  apply(entry: LinkEntry, note: SeriesNote | null): void {
    const isNewIdentity = entry.type === 'setIncarnation' && entry.after === this.#state.links.self.incarnation;
    if (isNewIdentity) return this.#setIdentity(entry, note);
    this.#hasLinkEntries = true;
    if (note !== null) this.#restoreSeries(note.series);
    if ('messages' in entry) this.#bind(entry, note);
    else if ('refused' in entry) this.#settle(entry, note);
    else this.#applyIntact(entry);
  }

  /**
   * Applies an entry that gives this broker a new id or incarnation. In the two cases below, later entries do not
   * depend on the lost ones, so the recovery ends here. An entry with a note only renews the incarnation of running
   * links, and ends nothing.
   */
  #setIdentity({ after, self }: Extract<LinkEntry, { type: 'setIncarnation' }>, note: SeriesNote | null): void {
    const { links } = this.#state;
    // No link has run before the broker's first identity.
    const isFirst = after === 0;
    // A master has found the repair unfinished, and has written this entry to finish it before its links begin.
    const isSameBroker = self.broker === links.self.broker;
    if (note === null && (isFirst || isSameBroker)) {
      // Only the repair knows the `LogLosses`, and passes them to its own call of `finish` after the last entry.
      if (this.#involvesLinks) this.#handleLosses(noFurtherLosses);
      this.#deactivate();
    }
    links.setIdentity(self);
  }

  /**
   * Call it after the last entry, before a snapshot replaces the log. It marks the messages that other brokers may have
   * already. Those brokers have also seen numbers that the repaired state would assign again, so this broker takes a
   * later incarnation.
   */
  finish(nowMs: number, losses: LogLosses): void {
    const { links } = this.#state;
    if (this.#involvesLinks) {
      this.#handleLosses(losses);
      const { broker, incarnation } = links.self;
      links.setIdentity({ broker, incarnation: nextIncarnation(incarnation, nowMs) });
      if (losses.mayBeCopy === true) this.#renumberOwnMessages();
    }
    this.#deactivate();
  }

  get #involvesLinks(): boolean {
    return this.#hasLinkEntries || this.#state.links.hasLinked;
  }

  /** Marks the messages that a doubtful entry may have sent, and drops those whose records are missing. */
  #handleLosses(losses: LogLosses): void {
    const { links, messages } = this.#state;
    // An entry can only have bound messages that are older than itself.
    const lastDoubtful = this.#findLastDoubtfulEntry(losses);
    // `isTopicBacklog` exempts the queues that keep a topic's messages for subscribers here.
    this.#markQueued(lastDoubtful, isTopicBacklog);
    // A receiver normally recognizes a repeated topic message by its number, but not if the receiver was restored too.
    // So the topic messages up to `doubtfulThrough` leave as redelivered. Snapshots can store that field from version 6
    // of the formats on. The same version has added the origin of streams, so that origin shows the version.
    const hasFeatureLevel6 = messages.streams.hasOrigin;
    if (hasFeatureLevel6) links.doubtfulThrough = Math.max(links.doubtfulThrough, lastDoubtful - 1);
    for (const link of links.bound.keys()) {
      this.#dropLostCopies(link, losses.records);
      if (lastDoubtful > 0) this.#markBound(link, Infinity);
    }
    for (const position of losses.records) this.#dropLostForward(position);
  }

  /** Returns the position of the last entry that may have bound messages unnoticed; 0: there is none. */
  #findLastDoubtfulEntry({ isEndLost, messages }: LogLosses): number {
    let last = isEndLost ? this.#state.applied + 1 : 0;
    for (const position of this.#doubtfulEntries) if (messages?.has(position) !== true) last = Math.max(last, position);
    return last;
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
   * Gives new numbers to the waiting topic messages that were published here. This data may be a copy, and the original
   * may have used the old numbers for other messages, so a receiver would drop them as repetitions. With the new
   * numbers it may get a message twice, so they leave as redelivered.
   */
  #renumberOwnMessages(): void {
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
    this.#doubtfulEntries.clear();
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
    const hasEnded = id.opened <= (this.#lastEndedSeries.get(id.link) ?? 0);
    const isNew = known === undefined || compareSeries(id, known.id) > 0;
    if (hasEnded || !isNew) return;
    if (known !== undefined) {
      this.#markBound(id.link, Infinity);
      this.#applyIntact({ type: 'endSeries', series: known.id, received: known.settled, refused: [] });
    }
    const peer = known?.peer ?? unknownPeer;
    links.bound.set(id.link, { series: new BoundSeries(id, peer), reroutedUpTo: 0 });
  }

  /**
   * Binds the entry's messages under the numbers that follow the note's `last`. The numbers do not matter in a series
   * by which old versions deleted messages (`isRemovalSeries`).
   */
  #bind(entry: BindEntry, note: SeriesNote | null): void {
    for (const { position } of entry.messages) this.#doubtfulEntries.delete(position);
    const { link } = entry;
    const series = this.#state.links.bound.get(link)?.series;
    if (series === undefined || isRemovalSeries(series.id)) return this.#applyIntact(entry);
    // An older version has written this entry without a note, so the numbers of its messages are unknown. The messages
    // stay in their queues, and are sent again. The entry (`applied`) counts as doubtful, so that `finish` marks them.
    if (note === null && this.#doubtfulEntries.size > 0) return void this.#doubtfulEntries.add(this.#state.applied);
    // `series.last` is above the note's `last` if too many placeholders were made, and below it if a `bind` is lost.
    const last = note?.last ?? series.last;
    if (series.last > last) this.#removePlaceholders(link, series.last - last);
    if (entry.type === 'bindTopic') {
      for (const [i, binding] of entry.messages.entries()) {
        const record = this.#restoreNumbers(binding, note?.topics[i]);
        this.#bindAs(last + 1 + i, record, { ...entry, messages: [binding] });
      }
      return;
    }
    for (const [i, binding] of entry.messages.entries()) {
      const list = this.#state.queues.get(binding.queue)?.list;
      const record = list?.find(binding.position) === true ? { position: list.position, size: list.size } : null;
      this.#bindAs(last + 1 + i, record, { ...entry, messages: [binding] });
    }
  }

  /**
   * Removes the last `count` placeholders. They were made for missing messages, but a later note shows that these
   * messages never had numbers: they were already gone when their `bind` was applied.
   */
  #removePlaceholders(link: string, count: number): void {
    const { series } = this.#state.links.bound.get(link)!;
    const placeholders = new Set([...series.items()].filter(isPlaceholderCopy).slice(-count));
    for (const { position, size } of placeholders) this.#state.messages.releaseShared(position, size);
    const copies = [...series.items()].filter((copy) => !placeholders.has(copy));
    this.#replaceSeries(link, series.last - count - copies.length, copies);
  }

  /**
   * Binds the entry's one message under that number. `record` null: the message is missing, and the number is skipped.
   */
  #bindAs(number: number, record: SharedRecord | null, entry: BindEntry): void {
    if (record === null) return this.#skipThrough(entry.link, number, null);
    this.#skipThrough(entry.link, number - 1, record);
    this.#applyIntact(entry);
  }

  /**
   * Fills the link's series with placeholders up to `number`. Each needs some record of the log: `record`, or else the
   * record of the last bound message.
   */
  #skipThrough(link: string, number: number, record: SharedRecord | null): void {
    const { series } = this.#state.links.bound.get(link)!;
    if (series.last >= number) return;
    // An empty series needs no placeholders, because it can begin at any number.
    if (series.size === 0) return this.#replaceSeries(link, number, []);
    const borrowed = record ?? series.at(series.last)!;
    while (series.last < number) series.bind(this.#createPlaceholder(borrowed));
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
    // The message goes back with the noted numbers. The queues take their own references to its bytes in the log, so
    // the reference from `takeForward` is released.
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
    if (entry.type === 'endSeries') this.#lastEndedSeries.set(link, opened);
    const series = this.#state.links.bound.get(link)?.series;
    if (series?.id.opened !== opened) return this.#applyIntact(entry);
    const lastDoubtful = Math.min(note?.lastRefused ?? 0, series.last);
    const doubtful: RefusedNumber[] = [];
    for (let number = series.settled + 1; number <= lastDoubtful; number++)
      doubtful.push({ number, reason: 'destination' });
    if (doubtful.length > 0) this.#markBound(link, lastDoubtful);
    this.#applyIntact({ ...entry, refused: [...entry.refused, ...doubtful] });
  }

  /** Each bound copy must keep a *record*, a message's bytes in the log. A placeholder borrows another message's. */
  #createPlaceholder({ position, size }: SharedRecord): BoundCopy {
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
    const first = series.settled + 1;
    const copies = Array.from(series.items(), (copy, i) => (first + i <= through ? asRedelivered(copy) : copy));
    this.#replaceSeries(link, series.settled, copies);
  }

  /**
   * Marks the queued messages below that position as redelivered. It leaves out forward queues, whose messages have no
   * such mark, the queue of schedules, and streams.
   */
  #markQueued(before: number, isExempt: (queue: string) => boolean): void {
    for (const [name, { list, isForward }] of this.#state.queues) {
      // A stream needs no mark, because its readers recognize a repetition by the offset.
      if (isExempt(name) || isForward || isScheduleQueue(name) || this.#state.messages.streams.isStream(name)) continue;
      for (let from = 0; list.findFrom(from) && list.position < before;) {
        from = list.position + 1;
        list.setReturned();
      }
    }
  }

  /**
   * Replaces the bound messages with these records by placeholders. If no intact message is left to lend its record,
   * the series becomes empty. A topic copy up to `reroutedUpTo` is also back in its forward queues, so
   * `#dropLostForward` counts its loss.
   */
  #dropLostCopies(link: string, records: ReadonlySet<number>): void {
    const { series, reroutedUpTo } = this.#state.links.bound.get(link)!;
    const intact = [...series.items()].find(({ position }) => !records.has(position));
    const copies = [...series.items()].flatMap((copy, i) => {
      if (!records.has(copy.position)) return [copy];
      const number = series.settled + 1 + i;
      if (copy.place !== null) this.#state.accounts.leave(copy.destination, 'lost');
      else if (number > reroutedUpTo) countCopyLeft(this.#state, copy.forward!, 'lost');
      this.#state.messages.releaseShared(copy.position, copy.size);
      return intact === undefined ? [] : [this.#createPlaceholder(intact)];
    });
    this.#replaceSeries(link, series.last - copies.length, copies);
  }

  #dropLostForward(position: number): void {
    const { messages } = this.#state;
    for (const queue of [...messages.directory.forwardQueues.values()].flat())
      if (queue.list.find(position)) messages.dropFound(queue, 'lost');
  }
}
