import { BoundSeries, seriesLane, ReceivedSeries, RemoteInterests, ReceivedNumbers } from '@lockstep/core';
import type { TransferRefusal, ReleasedMessages, SeriesId, SeriesProgress } from '@lockstep/core';

import type { Command, Mail } from './commands.ts';

/** A queue's message. */
export interface Stored {
  readonly mail: Mail;
  readonly position: number;
  readonly arrivedMs: number;
  /** It has a number in a series, and no consumer gets it until that number is settled. */
  bound: boolean;
  /** How often a remote broker reported that no broker could store it. */
  refusals: number;
}

/** A topic's message, and the brokers that have not received it from here yet. */
export interface Forward {
  readonly mail: Mail;
  readonly position: number;
  readonly arrivedMs: number;
  readonly to: ReadonlyMap<string, number>;
}

export interface BoundMail {
  readonly destination: string;
  readonly account: string | null;
  readonly mail: Mail;
  /** The place of a queue's message in its queue. */
  readonly position: number;
  readonly arrivedMs: number;
  /** A topic's message has also been sent over another link. */
  rerouted: boolean;
}

/** Gets the effects of committed entries. */
export interface StateListener {
  publish(mail: Mail): void;
  settled(mail: Mail, what: 'acknowledged' | 'dropped'): void;
}

/** The number of refusals after which a message counts as undeliverable. */
const refusalsMax = 3;

/**
 * The replicated state of a logical broker, as far as links need it: a small model of core. It survives all changes of master.
 * The rules are core's own (`BoundSeries`, `ReceivedSeries`, `ReceivedNumbers`, `RemoteInterests`).
 */
export class BrokerState {
  readonly broker: string;
  incarnation = 1;
  position = 0;
  readonly queues: Map<string, Map<number, Stored>> = new Map();
  readonly forwards: Map<number, Forward> = new Map();
  readonly bound: Map<string, BoundSeries<BoundMail>> = new Map();
  readonly received: Map<string, ReceivedSeries> = new Map();
  readonly seen: Map<string, ReceivedNumbers> = new Map();
  readonly numbers: Map<string, number> = new Map();
  readonly interests: RemoteInterests = new RemoteInterests();

  constructor(broker: string) {
    this.broker = broker;
  }

  /** The name under which this broker numbers topic messages for others. */
  get origin(): string {
    return `${this.broker}/${this.incarnation}`;
  }

  receivedOf(lane: string): SeriesProgress | undefined {
    return this.received.get(lane)?.progress;
  }

  /** Returns bound messages to their queues without asking the remote broker, which a correct broker never does. */
  unbindAll(listener: StateListener): void {
    for (const series of this.bound.values()) this.#release(series.end(0, []), listener);
    this.bound.clear();
  }

  /** A copy of everything, as in a backup. */
  copy(): BrokerState {
    const copy = new BrokerState(this.broker);
    copy.incarnation = this.incarnation;
    copy.position = this.position;
    for (const [name, queue] of this.queues)
      copy.queues.set(name, new Map([...queue].map(([position, stored]) => [position, { ...stored }])));
    for (const [position, forward] of this.forwards) copy.forwards.set(position, forward);
    for (const [link, series] of this.bound) {
      const items = [...series.items()].map((item) => ({ ...item }));
      copy.bound.set(link, BoundSeries.restore(series.id, series.peer, series.settled, items));
    }
    for (const [lane, series] of this.received) copy.received.set(lane, new ReceivedSeries(series.progress));
    for (const [origin, seen] of this.seen) copy.seen.set(origin, new ReceivedNumbers(seen.ranges));
    for (const [broker, number] of this.numbers) copy.numbers.set(broker, number);
    for (const interest of this.interests.all()) copy.interests.set(interest);
    return copy;
  }

  /** Applies one committed entry. The time is passed in, so that the result is deterministic. */
  apply(command: Command, nowMs: number, listener: StateListener): void {
    this.position++;
    switch (command.type) {
      case 'enqueue':
        this.#store(command.mail, nowMs);
        break;
      case 'publish':
        this.#publish(command.mail, nowMs, listener);
        break;
      case 'acknowledge': {
        const stored = this.queues.get(command.queue)?.get(command.position);
        if (stored === undefined) break;
        this.queues.get(command.queue)!.delete(command.position);
        listener.settled(stored.mail, 'acknowledged');
        break;
      }
      case 'bind':
        this.#bind(command);
        break;
      case 'bindTopic':
        this.#bindTopic(command.link, command.position, command.to);
        break;
      case 'interests':
        for (const { destination, broker, interest } of command.changes) {
          if (interest === null) this.interests.delete(destination, broker);
          else this.interests.set(interest);
        }
        break;
      case 'openSeries': {
        if (this.bound.has(command.link)) break;
        const { broker, incarnation } = this;
        const id = { broker, incarnation, link: command.link, opened: this.position };
        this.bound.set(command.link, new BoundSeries(id, command.peer));
        break;
      }
      case 'settleSeries': {
        const series = this.#seriesOf(command.series);
        if (series !== undefined) this.#release(series.settle(command.upTo, command.refused), listener);
        break;
      }
      case 'endSeries': {
        const series = this.#seriesOf(command.series);
        if (series === undefined) break;
        this.bound.delete(command.series.link);
        this.#release(series.end(command.received, command.refused), listener);
        break;
      }
      case 'reroute':
        this.#reroute(command.series);
        break;
      case 'beginReceived':
        this.#receivedFor(command.series).begin(command.series);
        break;
      case 'endReceived':
        this.#receivedFor(command.series).end(command.series);
        break;
      case 'takeOver': {
        const { series, number, settled, refusal, mail } = { ...command, mail: command.message };
        if (this.#receivedFor(series).take(series, number, settled, refusal))
          this.#takeOver(mail, refusal, nowMs, listener);
        break;
      }
    }
  }

  #store(mail: Mail, nowMs: number): void {
    const queue = this.queues.get(mail.destination) ?? new Map<number, Stored>();
    this.queues.set(mail.destination, queue);
    queue.set(this.position, { mail, position: this.position, arrivedMs: nowMs, bound: false, refusals: 0 });
  }

  /** The entry that stores the message determines the brokers that get it. */
  #publish(mail: Mail, nowMs: number, listener: StateListener): void {
    const to = this.interests.brokersFor(mail.destination).map((broker): [string, number] => {
      const number = (this.numbers.get(broker) ?? 0) + 1;
      this.numbers.set(broker, number);
      return [broker, number];
    });
    listener.publish(mail);
    this.#forward({ ...mail, origin: this.origin, to }, nowMs);
  }

  #forward(mail: Mail, arrivedMs: number): void {
    const { position } = this;
    if (mail.to.length > 0) this.forwards.set(position, { mail, position, arrivedMs, to: new Map(mail.to) });
  }

  #bind({ link, queue, position, account }: Extract<Command, { type: 'bind' }>): void {
    const series = this.bound.get(link);
    const stored = this.queues.get(queue)?.get(position);
    if (series === undefined || stored === undefined || stored.bound) return;
    stored.bound = true;
    series.bind({
      destination: queue,
      account,
      mail: this.#leaving(stored.mail),
      position,
      arrivedMs: stored.arrivedMs,
      rerouted: true,
    });
  }

  #bindTopic(link: string, position: number, brokers: readonly string[]): void {
    const series = this.bound.get(link);
    const forward = this.forwards.get(position);
    if (series === undefined || forward === undefined) return;
    const to = [...forward.to].filter(([broker]) => brokers.includes(broker));
    const rest = [...forward.to].filter(([broker]) => !brokers.includes(broker));
    if (rest.length === 0) this.forwards.delete(position);
    else this.forwards.set(position, { ...forward, to: new Map(rest) });
    const mail = { ...this.#leaving(forward.mail), to };
    if (to.length > 0)
      series.bind({
        destination: mail.destination,
        account: null,
        mail,
        position,
        arrivedMs: forward.arrivedMs,
        rerouted: false,
      });
  }

  #leaving(mail: Mail): Mail {
    return { ...mail, path: [...mail.path, this.broker].slice(-32), hops: mail.hops + 1 };
  }

  #takeOver(mail: Mail, refusal: TransferRefusal | null, nowMs: number, listener: StateListener): void {
    if (refusal !== null) return;
    if (!mail.destination.startsWith('/topic/')) {
      this.#store(mail, nowMs);
      return;
    }
    const mine = mail.to.find(([broker]) => broker === this.broker);
    if (mine !== undefined) {
      const seen = this.seen.get(mail.origin) ?? new ReceivedNumbers();
      this.seen.set(mail.origin, seen);
      if (seen.add(mine[1])) listener.publish(mail);
    }
    this.#forward({ ...mail, to: mail.to.filter(([broker]) => broker !== this.broker) }, nowMs);
  }

  #release({ gone, back }: ReleasedMessages<BoundMail>, listener: StateListener): void {
    for (const { item } of gone) this.queues.get(item.destination)?.delete(item.position);
    for (const { item, reason } of back) {
      const { destination, mail, position, rerouted } = item;
      const stored = this.queues.get(destination)?.get(position);
      if (stored !== undefined) {
        stored.bound = false;
        if (reason === 'message') stored.refusals++;
        if (reason !== 'gone' && stored.refusals < refusalsMax) continue;
        this.queues.get(destination)!.delete(position);
        listener.settled(stored.mail, 'dropped');
      } else if (mail.to.length > 0 && !rerouted && reason !== 'gone') this.#putBack(item);
    }
  }

  /** Adds the brokers of the bound message to those that are left for others. */
  #putBack({ mail, position, arrivedMs }: BoundMail): void {
    const rest = this.forwards.get(position)?.to ?? [];
    this.forwards.set(position, { mail, position, arrivedMs, to: new Map([...rest, ...mail.to]) });
  }

  #reroute(id: SeriesId): void {
    for (const bound of this.#seriesOf(id)?.items() ?? []) {
      if (bound.rerouted) continue;
      bound.rerouted = true;
      this.#putBack(bound);
    }
  }

  #seriesOf({ link, incarnation, opened }: SeriesId): BoundSeries<BoundMail> | undefined {
    const series = this.bound.get(link);
    return series?.id.incarnation === incarnation && series.id.opened === opened ? series : undefined;
  }

  #receivedFor(id: SeriesId): ReceivedSeries {
    const lane = seriesLane(id);
    const known = this.received.get(lane) ?? ReceivedSeries.begin(id);
    this.received.set(lane, known);
    return known;
  }
}
