import type { InterestChange, TopicBinding } from '../../links/link-command.ts';
import type { BoundSeries } from '../../links/bound-series.ts';
import { linkCommand } from '../../model/commands/links.ts';
import type { LinkEntry, SeriesNote } from '../../model/commands/links.ts';
import { hasFeature } from '../../model/features.ts';
import { Fifo } from '../../model/fifo.ts';
import type { BoundCopy } from '../../state/links/replicated-link-state.ts';
import type { MasterPorts } from '../master-ports.ts';
import { settlementWaitMs } from '../proposer.ts';
import { describeForward } from '../../state/links/forward-queues.ts';

type SeriesEntry = Extract<LinkEntry, { messages: unknown } | { refused: unknown }>;

/** What this master has proposed for a series. */
interface SeriesProposals {
  /** The entries that bind messages and may not be applied yet, each with the number of its messages. */
  readonly binds: Fifo<{ readonly position: number; readonly messages: number }>;
  /** The sum of the messages in `binds`. */
  messages: number;
  /** The highest number that may have been settled as refused. */
  lastRefused: number;
}

/** Leaves out what members below the feature `interestPaths` cannot read. */
function withoutPath(change: InterestChange): InterestChange {
  if (change.interest === null) return change;
  const { destination, broker, since, durable } = change.interest;
  return { ...change, interest: { destination, broker, since, durable } };
}

/**
 * Proposes the entries about links. It adds redundancy for the repair of a damaged log, so that the loss of one entry
 * does not change the meaning of later ones: an entry that binds or settles ends with a `SeriesNote`, which repeats the
 * numbers that the series has reached, and an entry with interests or with a broker's links is written twice.
 */
export class LinkProposer {
  readonly #ports: MasterPorts;
  readonly #proposed = new WeakMap<BoundSeries<BoundCopy>, SeriesProposals>();
  /** The position of the last entry that opens a series or binds messages, by link. */
  readonly #lastChanges = new Map<string, number>();

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  /** False: the log accepts nothing now. */
  propose(entry: LinkEntry): boolean {
    if (!this.#propose(entry)) return false;
    if ('link' in entry) this.#lastChanges.set(entry.link, this.#ports.proposer.position);
    return true;
  }

  /** True while an entry that opens the link's series, or binds messages to it, is in flight. */
  isSeriesChanging(link: string): boolean {
    return (this.#lastChanges.get(link) ?? 0) > this.#ports.state.applied;
  }

  /** Counts the messages whose binding to the link is in flight. */
  countBinding(link: string): number {
    const series = this.#ports.state.links.bound.get(link)?.series;
    return series === undefined ? 0 : this.#proposalsFor(series).messages;
  }

  #propose(entry: LinkEntry): boolean {
    // Entries with `messages` bind them to a link, and entries with `refused` settle or end a series.
    if ('messages' in entry) return this.#proposeNoted(entry, entry.link);
    if (entry.type === 'endSeries' && !hasFeature(this.#ports.options, 'doubtfulTransfers'))
      return this.#proposeNoted({ ...entry, isDoubtful: false }, entry.series.link);
    if ('refused' in entry) return this.#proposeNoted(entry, entry.series.link);
    const lacksPaths = entry.type === 'interests' && !hasFeature(this.#ports.options, 'interestPaths');
    const command = linkCommand(lacksPaths ? { ...entry, changes: entry.changes.map(withoutPath) } : entry);
    // These entries decide which brokers get all later topic messages, so a repair must not lose them. The second copy
    // has no effect in an intact log.
    const isRepeated = entry.type === 'interests' || entry.type === 'route';
    return this.#ports.proposer.propose(isRepeated ? [command, command] : [command]) !== null;
  }

  /**
   * Proposes a later incarnation. The entry has a note without a series, which tells `LinkRecovery` that this
   * `setIncarnation` is only a renewal. Without the note, the entry would count as the end of a repair.
   */
  proposeRenewal(incarnation: number): boolean {
    const { state, proposer } = this.#ports;
    const self = { ...state.links.self, incarnation };
    const note = { series: { ...self, link: '', opened: 0 }, last: 0, lastRefused: 0, topics: [] };
    const command = linkCommand({ type: 'setIncarnation', after: state.links.self.incarnation, self }, note);
    return proposer.propose([command]) !== null;
  }

  /** Proposes the entry with its `SeriesNote`, which describes the series as it is after all entries in flight. */
  #proposeNoted(entry: SeriesEntry, link: string): boolean {
    const { state, proposer } = this.#ports;
    const series = state.links.bound.get(link)?.series;
    if (series === undefined) return proposer.propose([linkCommand(entry)]) !== null;
    const proposed = this.#proposalsFor(series);
    const topics = entry.type === 'bindTopic' ? entry.messages.map((binding) => this.#numbersOf(binding)) : [];
    const note = {
      series: series.id,
      last: series.last + proposed.messages,
      lastRefused: proposed.lastRefused,
      topics,
    };
    // A settlement without refusals may wait, to share a disk write with other entries. A settlement with refusals must
    // not wait, because the refused lanes send nothing until their messages are back in their queues.
    const mayWait = entry.type === 'settleSeries' && entry.refused.length === 0;
    const position = proposer.propose([linkCommand(entry, note)], mayWait ? settlementWaitMs : 0);
    if (position === null) return false;
    if ('messages' in entry) {
      proposed.binds.push({ position, messages: entry.messages.length });
      proposed.messages += entry.messages.length;
    } else for (const { number } of entry.refused) proposed.lastRefused = Math.max(proposed.lastRefused, number);
    return true;
  }

  #proposalsFor(series: BoundSeries<BoundCopy>): SeriesProposals {
    let proposed = this.#proposed.get(series);
    if (proposed === undefined) {
      // This master does not know which of the settled numbers an earlier master has settled as refused, so it assumes
      // that the last one was.
      proposed = { binds: new Fifo(), messages: 0, lastRefused: series.settled };
      this.#proposed.set(series, proposed);
    }
    while ((proposed.binds.peek()?.position ?? Infinity) <= this.#ports.state.applied)
      proposed.messages -= proposed.binds.shift()!.messages;
    return proposed;
  }

  /** Returns the numbers by which each receiving broker recognizes a repetition of this topic message. */
  #numbersOf({ position, to }: TopicBinding): SeriesNote['topics'][number] {
    const forward = describeForward(this.#ports.state, position, to);
    const numbers = to.map((broker) => forward?.to.find(([name]) => name === broker)?.[1] ?? 0);
    return { origin: forward?.origin ?? '', numbers };
  }
}
