import type { TopicDropView } from '@lockstep/api';
import type { LeaveReason, TopicDropCause, TopicDropListener } from '@lockstep/core';
import { hostOf } from '@lockstep/kernel';
import type { Clock, Logger } from '@lockstep/kernel';

export type TopicDropReason = Extract<LeaveReason, 'displaced' | 'expired' | 'dropped'>;

const causes: Readonly<Record<TopicDropCause, readonly [reason: TopicDropReason, text: string]>> = {
  'backlog-limit': [
    'displaced',
    'too many waited for a subscriber; make it faster, or raise limits.topicBacklogBytes or its activemq.maximumPendingMessageLimit',
  ],
  'time-to-live': [
    'expired',
    'their time to live ended before a subscriber took them; make it faster, or raise that time',
  ],
  rejected: ['dropped', 'a subscriber discarded them with NACK, or returned them as often as maxDeliveries allows'],
  disconnected: [
    'dropped',
    'they waited for a subscriber that was disconnected as too slow; make it faster, or use a durable subscription',
  ],
  'queue-full': [
    'dropped',
    'a durable subscription or another queue of the topic was full; consume its messages, or raise maxMessages or maxBytes',
  ],
  'link-full': [
    'dropped',
    'they had persistent:false, and the link to another broker was full or at its rate limit; send them as persistent, or send more slowly',
  ],
  'link-down': [
    'dropped',
    'no link led to the broker of a subscriber, and they had persistent:false or were replies that were sent after the first minute of the outage; see `lockstep links`, or send them as persistent to a named destination',
  ],
  'link-refused': [
    'dropped',
    'they had persistent:false, and a link or the broker at its end did not accept their topic or size; see `lockstep links`, or send them as persistent',
  ],
};

/** The number of pairs of topic and cause that have a count of their own. The pairs with the latest drops are kept. */
const rowsMax = 1000;
/** Bounds the log if very many topics drop messages. A topic beyond this limit is logged at a later drop. */
const linesPerMinuteMax = 20;

interface Row {
  readonly topic: string;
  readonly cause: TopicDropCause;
  readonly host: string;
  /**
   * The generation of the virtual host. If the host is removed and added again, the row does not count for the new
   * host.
   */
  readonly generation: number;
  messages: number;
  lastMs: number;
  isLogged: boolean;
}

/** Counts the topic messages that this process drops for subscribers, and logs the first of each topic and cause. */
export class TopicDrops {
  readonly totals: Record<TopicDropReason, number> = { displaced: 0, expired: 0, dropped: 0 };
  readonly #clock: Pick<Clock, 'wallMs'>;
  readonly #logger: Pick<Logger, 'warn'>;
  readonly #generationOf: (host: string) => number;
  /** The rows of each virtual host, ordered by the latest drop. */
  readonly #byHost = new Map<string, Map<string, Row>>();
  #rowCount = 0;
  #latest: Row | null = null;
  #minute = 0;
  #lines = 0;

  /** `generationOf`: see `Replica.generationOf`. */
  constructor(clock: Pick<Clock, 'wallMs'>, logger: Pick<Logger, 'warn'>, generationOf: (host: string) => number) {
    this.#generationOf = generationOf;
    this.#clock = clock;
    this.#logger = logger;
  }

  readonly count: TopicDropListener = (topic, cause, subscriber, count = 1) => {
    const latest = this.#latest;
    const isLatest = latest?.topic === topic && latest.cause === cause && this.#isCurrent(latest);
    const row = isLatest ? latest : this.#use(topic, cause);
    row.messages += count;
    row.lastMs = Math.round(this.#clock.wallMs());
    this.totals[causes[cause][0]] += count;
    if (!row.isLogged) this.#log(row, subscriber);
  };

  list(): readonly TopicDropView[] {
    const rows = [...this.#byHost.values()].flatMap((ofHost) => [...ofHost.values()]);
    return rows
      .filter((row) => this.#isCurrent(row))
      .map(({ topic, cause, messages, lastMs }) => {
        const [reason, text] = causes[cause];
        return { topic, reason, cause, messages, lastMs, text };
      });
  }

  #isCurrent({ host, generation }: Row): boolean {
    return generation === this.#generationOf(host);
  }

  #use(topic: string, cause: TopicDropCause): Row {
    const key = `${cause} ${topic}`;
    const host = hostOf(topic);
    const rows = this.#byHost.get(host) ?? new Map<string, Row>();
    const generation = this.#generationOf(host);
    let row = rows.get(key);
    if (row?.generation !== generation)
      row = { topic, cause, host, generation, messages: 0, lastMs: 0, isLogged: false };
    if (!rows.delete(key) && ++this.#rowCount > rowsMax) this.#makeRoom(rows);
    this.#byHost.set(host, rows.set(key, row));
    return (this.#latest = row);
  }

  /** Removes the oldest row of the host that has the most, so that no host displaces all rows of another. */
  #makeRoom(own: Map<string, Row>): void {
    let largest = own;
    for (const rows of this.#byHost.values()) if (rows.size > largest.size) largest = rows;
    largest.delete(largest.keys().next().value!);
    this.#rowCount--;
  }

  #log(row: Row, subscriber: string): void {
    const minute = Math.floor(row.lastMs / 60_000);
    if (minute !== this.#minute) [this.#minute, this.#lines] = [minute, 0];
    if (++this.#lines > linesPerMinuteMax) return;
    row.isLogged = true;
    const { topic, cause } = row;
    const [reason, text] = causes[cause];
    this.#logger.warn(`a subscriber of ${topic} misses messages (${reason}): ${text}`, { reason, cause, subscriber });
  }
}

/** Adds up the counts of several nodes. The largest come first. */
export function mergeTopicDrops(rows: readonly TopicDropView[]): readonly TopicDropView[] {
  const merged = new Map<string, TopicDropView>();
  for (const row of rows) {
    const key = `${row.cause} ${row.topic}`;
    const { messages = 0, lastMs = 0 } = merged.get(key) ?? {};
    merged.set(key, { ...row, messages: messages + row.messages, lastMs: Math.max(lastMs, row.lastMs) });
  }
  return [...merged.values()].sort((one, other) => other.messages - one.messages);
}
