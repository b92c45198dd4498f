/**
 * Identifies a series of consecutive numbers for the messages that a broker sends to another one by one link. An id is
 * never reused. Of two series of the same broker and link, the later one has the greater `incarnation`, or the same one
 * and a greater `opened`.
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
  /** Only for the receiver of a series: `hostMarkOf` the link's virtual host. Absent: the default host, or unknown. */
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
 * For `nextIncarnation`, when the clock is behind the last incarnation. Two restores of one backup then get the same
 * incarnation only if their times differ by a multiple of this number.
 */
const incarnationSpreadMs = 1_000_000;

/**
 * Returns an incarnation after `last`: the time, unless the clock is behind `last`. Even then the result depends on the
 * time, because a backup can be restored twice. With equal incarnations, other brokers would mistake the messages after
 * the second restore for those after the first.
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
