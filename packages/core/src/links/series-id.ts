/**
 * Identifies a *series*: the consecutive numbers that a broker gives to the messages that it sends over one link. An id
 * is never reused. The series of one broker and link are ordered by `incarnation`, and then by `opened`.
 */
export interface SeriesId {
  /** The sender. */
  readonly broker: string;
  readonly link: string;
  /** The sender's *incarnation*: a number that rises with each restore, import or fresh start of that broker. */
  readonly incarnation: number;
  /** Log position of the entry that opened the series. */
  readonly opened: number;
}

/** The identity of a logical broker for others. */
export interface LinkedBroker {
  readonly broker: string;
  readonly incarnation: number;
  /**
   * The link's virtual host, as the suffix that names have there, such as `@shop`. It is set only where this object
   * describes the receiver of a series. Absent: the host is the default one, or unknown.
   */
  readonly hostMark?: string;
}

/**
 * Whether a broker's id is that of a *bridge*, which plays the remote end of a link to another product. The colon marks
 * such an id. Only the link that has the bridge leads to such a broker.
 */
export function isOtherProduct(broker: string): boolean {
  return broker.includes(':');
}

/**
 * Two calls of `nextIncarnation` with a clock that is behind collide only if their times differ by a multiple of this.
 */
const incarnationSpreadMs = 1_000_000;

/**
 * Returns an incarnation above `last`. It is normally the present time.
 *
 * If the clock is behind `last`, then `last + 1` would not do: two restores of one backup would get the same
 * incarnation, and other brokers would mistake the messages after the second restore for those after the first. So a
 * part of the time is added.
 */
export function nextIncarnation(last: number, nowMs: number): number {
  const now = Math.floor(nowMs);
  return now > last ? now : last + 1 + (now % incarnationSpreadMs);
}

/** Compares two series of the same broker and link by age: negative, 0 or positive, as for sorting. */
export function compareSeries(left: SeriesId, right: SeriesId): number {
  return left.incarnation - right.incarnation || left.opened - right.opened;
}

/**
 * Caches the last result of `receivedSeriesKey`. Each message from a link needs the key, and a map would have to
 * hash a newly built text each time.
 */
let lastKey = { broker: '', link: '', key: '/' };

/** Returns the key under which a receiver stores its progress in a sender's series. */
export function receivedSeriesKey({ broker, link }: Pick<SeriesId, 'broker' | 'link'>): string {
  if (broker !== lastKey.broker || link !== lastKey.link) lastKey = { broker, link, key: `${broker}/${link}` };
  return lastKey.key;
}

/**
 * Whether the series exists only to delete messages. Versions up to 0.5.0 deleted a message by binding it to such a
 * series, and their data may still have one. No real link can have a name with this prefix.
 */
export function isRemovalSeries({ link }: SeriesId): boolean {
  return link.startsWith('remove:');
}
