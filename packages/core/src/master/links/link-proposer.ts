import type { TopicBinding } from '../../links/link-command.ts';
import type { BoundSeries } from '../../links/bound-series.ts';
import { linkCommand } from '../../model/commands/links.ts';
import type { LinkEntry, SeriesNote } from '../../model/commands/links.ts';
import { Fifo } from '../../model/fifo.ts';
import type { BoundCopy } from '../../state/links/replicated-link-state.ts';
import type { MasterPorts } from '../master-ports.ts';
import { settlementWaitMs } from '../proposer.ts';
import { describeForward } from '../../state/links/forward-queues.ts';

/** An entry that binds messages to a link. */
type BindEntry = Extract<LinkEntry, { messages: unknown }>;
/** An entry that logs the receiver's answer. */
type AnswerEntry = Extract<LinkEntry, { refused: unknown }>;

/** In a `SeriesNote`, these tell the repair to keep the origin and the numbers that it has. */
const unknownOrigin = '';
const unknownNumber = 0;

/** What this master has proposed for a series. */
interface SeriesProposals {
  /** The entries that bind messages and may not be applied yet, each with the number of its messages. */
  readonly binds: Fifo<{ readonly position: number; readonly messageCount: number }>;
  /** The sum over `binds`. */
  messageCount: number;
  /** The highest number that may have been settled as refused. */
  lastRefused: number;
}

/**
 * Proposes the log entries about links. It adds redundant data, which only the repair of a damaged log reads.
 *
 * A link's messages have consecutive numbers, its *series*. An entry *binds* a message to the next number, and a later
 * entry *settles* it with the receiver's answer. So a message's number depends on all earlier entries. If one of those
 * entries is lost, later messages would get other numbers than they were sent with, and a confirmation would delete the
 * wrong message.
 *
 * Each entry that binds or settles therefore ends with a `SeriesNote`, from which the repair (`LinkRecovery`) restores
 * the numbers. The note describes the series after all earlier entries, including those that are not applied yet:
 *
 * - `last` is the last assigned number. For example, the applied series ends at 6, and a proposed entry binds two more
 *   messages. The next entry's note has 8, so its first message is 9 even if the entry before it is lost.
 * - `lastRefused` is at least the highest number that was settled as refused. The repair returns all bound messages up
 *   to that number to their queues, as redelivered. A value that is too high can only repeat messages. A value that is
 *   too low would let a refused message count as confirmed, and lose it.
 *
 * Two other entries have no note, and are written twice instead: `interests`, with the topics that other brokers want,
 * and `route`, with a broker's links.
 */
export class LinkProposer {
  readonly #ports: MasterPorts;
  /** By the state's own object for the series, so that a new series of the same link starts afresh. */
  readonly #proposed = new WeakMap<BoundSeries<BoundCopy>, SeriesProposals>();
  /** The position of the last entry that opens a series or binds messages, by link. */
  readonly #lastChanges = new Map<string, number>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /**
   * Appends the entry to the log. It is *in flight* until it is committed and applied to the state. False: the log
   * accepts nothing now.
   */
  propose(entry: LinkEntry): boolean {
    switch (entry.type) {
      case 'openSeries':
        return this.#recordSeriesChange(entry.link, this.#proposePlain(entry));
      case 'bind':
      case 'bindExclusive':
      case 'bindTopic':
        return this.#recordSeriesChange(entry.link, this.#proposeWithNote(entry, entry.link));
      case 'settleSeries':
      case 'endSeries':
        return this.#proposeWithNote(entry, entry.series.link);
      case 'interests':
      case 'route':
        return this.#proposeTwice(entry);
      case 'setIncarnation':
      case 'reroute':
      case 'beginReceived':
      case 'endReceived':
      case 'beginForwardQueues':
      case 'founding':
      case 'keepOwners':
      case 'forgetOwners':
      case 'untoldGap':
        return this.#proposePlain(entry);
    }
  }

  /** True while an entry that opens the link's series, or binds messages to it, is in flight. */
  isSeriesChanging(link: string): boolean {
    return (this.#lastChanges.get(link) ?? 0) > this.#ports.state.applied;
  }

  /** Counts the messages whose binding to the link is in flight. */
  countBinding(link: string): number {
    const series = this.#ports.state.links.bound.get(link)?.series;
    return series === undefined ? 0 : this.#proposalsFor(series).messageCount;
  }

  /** Records the position of an entry that changes the link's series, if it was accepted. Returns `isProposed`. */
  #recordSeriesChange(link: string, isProposed: boolean): boolean {
    // `position` is that of the last proposal.
    if (isProposed) this.#lastChanges.set(link, this.#ports.proposer.position);
    return isProposed;
  }

  #proposePlain(entry: LinkEntry): boolean {
    return this.#ports.proposer.propose([linkCommand(entry)]) !== null;
  }

  /**
   * For the entries that decide which brokers get all later topic messages, which a repair must not lose. The second
   * copy has no effect in an intact log.
   */
  #proposeTwice(entry: LinkEntry): boolean {
    const command = linkCommand(entry);
    return this.#ports.proposer.propose([command, command]) !== null;
  }

  /**
   * Proposes a *renewal*: this broker takes a later incarnation, above one that a neighbour has reported for it. The
   * *incarnation* is the number by which other brokers tell its present data from data that it has lost.
   *
   * The same kind of entry, `setIncarnation`, also marks the end of a repair, and `LinkRecovery` tells the two apart by
   * whether the entry has a note. So a renewal gets a note that names no series: its link and its numbers are empty.
   */
  proposeRenewal(incarnation: number): boolean {
    const { state, proposer } = this.#ports;
    const self = { ...state.links.self, incarnation };
    const emptyNote = { series: { ...self, link: '', opened: 0 }, last: 0, lastRefused: 0, topics: [] };
    const command = linkCommand({ type: 'setIncarnation', after: state.links.self.incarnation, self }, emptyNote);
    return proposer.propose([command]) !== null;
  }

  /** Proposes the entry with its `SeriesNote`, which describes the series as it is after all entries in flight. */
  #proposeWithNote(entry: BindEntry | AnswerEntry, link: string): boolean {
    const { state, proposer } = this.#ports;
    const series = state.links.bound.get(link)?.series;
    // The state has no series for the link, so there are no numbers that a note could repeat.
    if (series === undefined) return this.#proposePlain(entry);
    const proposed = this.#proposalsFor(series);
    const topics = entry.type === 'bindTopic' ? entry.messages.map((binding) => this.#numbersOf(binding)) : [];
    const note = {
      series: series.id,
      last: series.last + proposed.messageCount,
      lastRefused: proposed.lastRefused,
      topics,
    };
    // A settlement without refusals may wait, to share a disk write with other entries. A settlement with refusals must
    // not wait, because the link sends nothing more of their destinations until the refused messages are back in their
    // queues.
    const mayWait = entry.type === 'settleSeries' && entry.refused.length === 0;
    const position = proposer.propose([linkCommand(entry, note)], mayWait ? settlementWaitMs : 0);
    if (position === null) return false;
    if (entry.type === 'settleSeries' || entry.type === 'endSeries') {
      for (const { number } of entry.refused) proposed.lastRefused = Math.max(proposed.lastRefused, number);
    } else {
      proposed.binds.push({ position, messageCount: entry.messages.length });
      proposed.messageCount += entry.messages.length;
    }
    return true;
  }

  /** Returns what this master has proposed for the series, without the bindings that are applied by now. */
  #proposalsFor(series: BoundSeries<BoundCopy>): SeriesProposals {
    let proposed = this.#proposed.get(series);
    if (proposed === undefined) {
      // An earlier master may have settled any number up to `series.settled` as refused. The highest one is the safe
      // assumption.
      proposed = { binds: new Fifo(), messageCount: 0, lastRefused: series.settled };
      this.#proposed.set(series, proposed);
    }
    while ((proposed.binds.peek()?.position ?? Infinity) <= this.#ports.state.applied)
      proposed.messageCount -= proposed.binds.shift()!.messageCount;
    return proposed;
  }

  /**
   * Returns what a receiver needs to recognize a repetition of this topic message: its *origin*, the broker that has
   * numbered it, and its number for each receiving broker. These are unknown if the message does not wait here for
   * those brokers any more.
   */
  #numbersOf({ position, to }: TopicBinding): SeriesNote['topics'][number] {
    const forward = describeForward(this.#ports.state, position, to);
    const numbers = to.map((broker) => forward?.to.find(([name]) => name === broker)?.[1] ?? unknownNumber);
    return { origin: forward?.origin ?? unknownOrigin, numbers };
  }
}
