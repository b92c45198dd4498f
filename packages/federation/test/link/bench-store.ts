import { BoundSeries, ReceivedSeries, receivedSeriesKey } from '@lockstep/core';
import type { LinkCommand, ReleasedMessages, SeriesId } from '@lockstep/core';

/** A message in the tests of single links and bridges. */
export interface Mail {
  readonly id: string;
  readonly destination: string;
  /** Brokers that have transferred it. */
  readonly path: readonly string[];
  /** For a topic's message: the broker that numbered it, and its number for each broker that gets it. */
  readonly origin: string;
  readonly to: readonly (readonly [broker: string, number: number])[];
}

interface Stored {
  readonly mail: Mail;
  readonly position: number;
  /** The message has a number in the series. */
  bound: boolean;
  /** How often the remote broker has refused the message itself. */
  refusals: number;
}

interface BoundMail {
  readonly destination: string;
  readonly creditKey: string;
  readonly mail: Mail;
  readonly position: number;
}

/** The committed state that one link reads: queues, and the series in both directions. */
export class BenchStore {
  readonly broker: string;
  incarnation = 1;
  position = 0;
  queues: Map<string, Map<number, Stored>> = new Map();
  series: BoundSeries<BoundMail> | null = null;
  readonly received: Map<string, ReceivedSeries> = new Map();
  /** The ids of the messages whose destination is gone at the remote broker. */
  readonly dropped: string[] = [];

  constructor(broker: string) {
    this.broker = broker;
  }

  /** A copy of everything, as in a backup. */
  copy(): BenchStore {
    const { incarnation, position, series } = this;
    const copy = Object.assign(new BenchStore(this.broker), { incarnation, position });
    copy.queues = structuredClone(this.queues);
    copy.series = series && BoundSeries.restore(series.id, series.peer, series.settled, [...series.items()]);
    for (const [key, { progress }] of this.received) copy.received.set(key, new ReceivedSeries(progress));
    return copy;
  }

  enqueue(mail: Mail): Stored {
    const stored = { mail, position: ++this.position, bound: false, refusals: 0 };
    const queue = this.queues.getOrInsertComputed(mail.destination, () => new Map());
    queue.set(stored.position, stored);
    return stored;
  }

  bind(stored: Stored): void {
    if (this.series === null) return;
    stored.bound = true;
    const { mail, position } = stored;
    const { destination } = mail;
    const leaving = { ...mail, path: [...mail.path, this.broker] };
    this.series.bind({ destination, creditKey: destination, mail: leaving, position });
  }

  /** Applies a command that the link has proposed. */
  apply(command: LinkCommand<Mail>): void {
    const { broker, incarnation, series } = this;
    const opened = ++this.position;
    switch (command.type) {
      case 'openSeries':
        this.series ??= new BoundSeries({ broker, incarnation, link: command.link, opened }, command.peer);
        break;
      case 'settleSeries':
        if (series?.id === command.series) this.#release(series.settle(command.upTo, command.refused));
        break;
      case 'endSeries':
        if (series?.id !== command.series) break;
        this.series = null;
        this.#release(series.end(command.received, command.refused));
        break;
      case 'beginReceived':
        this.#findReceived(command.series).begin(command.series);
        break;
      case 'endReceived':
        this.#findReceived(command.series).end(command.series);
        break;
      case 'takeOver': {
        const { number, settled, refusal, message } = command;
        const isNext = this.#findReceived(command.series).take(command.series, number, settled, refusal);
        if (isNext && refusal === null && message.destination.startsWith('/queue/')) this.enqueue(message);
        break;
      }
      case 'reroute':
        break;
    }
  }

  #release({ gone, back }: ReleasedMessages<BoundMail>): void {
    for (const { item } of gone) this.queues.get(item.destination)!.delete(item.position);
    for (const { item, reason } of back) {
      const queue = this.queues.get(item.destination)!;
      const stored = queue.get(item.position);
      if (stored === undefined) continue;
      stored.bound = false;
      if (reason === 'message') stored.refusals++;
      if (reason !== 'gone') continue;
      queue.delete(item.position);
      this.dropped.push(stored.mail.id);
    }
  }

  #findReceived(id: SeriesId): ReceivedSeries {
    return this.received.getOrInsertComputed(receivedSeriesKey(id), () => ReceivedSeries.begin(id));
  }
}
