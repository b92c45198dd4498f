/** Records what the clients see through disasters, and checks the law of recovery. */
import { InvariantViolation } from '../invariants.ts';

/**
 * Something that the broker has confirmed: a message, an acknowledgement, or the beginning or the end of a
 * subscription.
 */
export interface Fact {
  /** The number of disasters before this fact. */
  readonly era: number;
  readonly atMs: number;
  /** Its entries lie above `low`, and no higher than `high`. */
  low: number;
  high: number;
  /** `saved`: only the disks of a lost site have it. `lost`: the broker need not have it any more. */
  state: 'kept' | 'saved' | 'lost';
  /** A disaster has removed the fact from the broker, for some time or for good. */
  wasUndone: boolean;
}

/** What is left after a disaster. */
export interface Remains {
  /** Whether the broker that goes on has the fact. */
  readonly isKept: (fact: Fact) => boolean;
  /** Whether a disk that has survived has the fact. */
  readonly isSaved: (fact: Fact) => boolean;
  /** The broker lacks some messages whose duplicate ids it knows, so it may confirm them without having them. */
  readonly mayConfirmLost?: boolean;
}

export interface Channel {
  readonly destination: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** `last value`: only the newest message is kept. `linked`: a linked broker delivers it, and may get it again. */
  readonly kind: 'queue' | 'stream' | 'last value' | 'subscriptions' | 'linked';
  /** How often each message enters a queue. Default: 1. */
  readonly copies?: number;
}

export interface SentMessage {
  readonly number: number;
  readonly channel: Channel;
  /** The commit index when it was first sent. */
  readonly low: number;
  confirmed: Fact | null;
  isResent: boolean;
  isExcused: boolean;
}

export interface Subscription {
  readonly name: string;
  /** Its topic and selector, which admit all messages. A change deletes its messages, and counts as its creation. */
  readonly headers: Readonly<Record<string, string>>;
  readonly created: Fact;
  /** The subscription collects the messages with higher numbers than this. */
  readonly after: number;
  /** `asked`: its end has no RECEIPT yet. */
  ended: Fact | 'asked' | null;
  /** The messages that the subscription's consumer has received without acknowledging them. */
  readonly seen: Map<number, Fact>;
  /**
   * The messages that a producer was sending again while the consumer created the subscription again. Nothing tells
   * which came first.
   */
  readonly overlapping: Set<number>;
}

export interface Delivery {
  readonly number: number;
  /** The durable subscription; empty for other channels. */
  readonly subscription: string;
  readonly destination: string;
  readonly id: string;
  readonly era: number;
  readonly isMarked: boolean;
  acknowledged: Fact | null;
}

/**
 * The law of recovery: each confirmed message that a surviving disk has is in the broker once, unless it has been
 * consumed or removed since, and a repetition is marked. The ledger knows only what the clients have seen.
 */
export class Ledger {
  era = 0;
  /**
   * True if the operator has the disks of all lost nodes, and names them in one command. Only then does the command
   * know each acknowledgement.
   */
  knowsAllAcknowledgements = true;
  /** A backup has neither the marks of deliveries nor the duplicate ids, and a new broker numbers its messages anew. */
  isRestored = false;
  violation: InvariantViolation | null = null;
  readonly messages: SentMessage[] = [];
  readonly subscriptions: Subscription[] = [];
  readonly counts = { receipts: 0, deliveries: 0, repeats: 0, saved: 0, lost: 0 };
  readonly #facts: Fact[] = [];
  readonly #deliveries = new Map<string, Delivery[]>();
  readonly #numbersById = new Map<string, number>();
  readonly #inOrder: Delivery[] = [];
  readonly #lastValues = new Map<Channel, SentMessage>();

  send(channel: Channel, low: number): SentMessage {
    const number = this.messages.length;
    this.messages.push({ number, channel, low, confirmed: null, isResent: false, isExcused: false });
    return this.messages[number]!;
  }

  confirm(fact: Pick<Fact, 'era' | 'atMs' | 'low' | 'high'>): Fact {
    this.counts.receipts++;
    this.#facts.push({ ...fact, state: 'kept', wasUndone: false });
    return this.#facts.at(-1)!;
  }

  /** Call it when all RECEIPTs from before the disaster have arrived. */
  survive({ isKept, isSaved, mayConfirmLost = false }: Remains): void {
    for (const fact of this.#facts) {
      if (fact.era === this.era || fact.state !== 'kept' || isKept(fact)) continue;
      fact.state = isSaved(fact) ? 'saved' : 'lost';
      fact.wasUndone = true;
      this.counts[fact.state]++;
    }
    if (mayConfirmLost) for (const message of this.messages) message.isExcused ||= message.isResent;
  }

  /**
   * Call it when the operator has done all that the commands advise. The imports lie above the position `low`, up to
   * `high`.
   */
  bringBack(low: number, high: number): void {
    for (const fact of this.#facts) if (fact.state === 'saved') Object.assign(fact, { state: 'kept', low, high });
  }

  deliver(delivery: Delivery): void {
    const { number, id, era, isMarked } = delivery;
    const { channel, confirmed, isResent } = this.messages[number]!;
    const { copies = 1 } = channel;
    const key = `${number} ${delivery.subscription}`;
    const earlier = this.#deliveries.get(key) ?? [];
    const detail = `${this.#describe(number)} as ${id} after ${earlier.map((one) => one.id).join(', ')}`;
    this.#deliveries.set(key, [...earlier, delivery]);
    this.counts.deliveries++;
    if (channel.kind === 'linked') return this.#deliverLinked(delivery, earlier, detail);
    const idKey = this.isRestored ? `${era} ${id}` : id;
    if ((this.#numbersById.get(idKey) ?? number) !== number) this.#violate('no message id is used twice', id);
    this.#numbersById.set(idKey, number);

    const placeOf = (one: Delivery): string => `${one.destination} ${one.id}`;
    const isSame = earlier.some((one) => placeOf(one) === placeOf(delivery));
    const placesIn = (all: readonly Delivery[]): number => new Set([...all, delivery].map(placeOf)).size;
    const { overlapping } = this.subscriptions.find(({ name }) => name === delivery.subscription) ?? {};
    const mayRepeat = isResent && (this.isRestored || overlapping?.has(number) === true);
    if (placesIn(earlier.filter((one) => one.era === era)) > copies && !mayRepeat)
      this.#violate('each message is in the broker once', detail);
    if (!isSame && delivery.destination === '/queue/kept') this.#inOrder.push(delivery);
    if (channel.kind === 'last value') this.#lastValues.set(channel, this.messages[number]!);
    // A message that was brought back must be marked, because a reader at the lost site may have had it. A delayed
    // message is exempt: it can come back as a schedule, which nobody has read. The id tells an imported message from
    // one that the standby site had without the ledger's knowledge.
    const isImported = confirmed?.wasUndone === true && confirmed.state === 'kept' && Number(id) > confirmed.low;
    const isBack = isImported && !isResent && !this.isRestored;
    if (channel.kind === 'stream' && isBack && !isMarked && channel.headers?.['AMQ_SCHEDULED_DELAY'] === undefined)
      this.#violate('repeated deliveries are marked', detail);
    if (channel.kind !== 'queue' || (!isSame && placesIn(earlier) <= copies)) return;
    this.counts.repeats++;
    if (this.isRestored) return;
    // A producer that had no RECEIPT has made the repetition itself.
    if (!isMarked && (isSame || !isResent)) this.#violate('repeated deliveries are marked', detail);
    const isConsumed = ({ acknowledged: fact }: Delivery): boolean =>
      fact !== null && fact.era < era && !isSame && !isResent && this.knowsAllAcknowledgements;
    if (copies === 1 && earlier.some(isConsumed)) this.#violate('consumed messages are not brought back', detail);
  }

  #deliverLinked({ number, id, isMarked }: Delivery, earlier: readonly Delivery[], detail: string): void {
    const { isResent } = this.messages[number]!;
    if (earlier.length === 0 || isResent) return;
    this.counts.repeats++;
    if (!isMarked) this.#violate('repeated deliveries are marked', detail);
    if (this.era === 0 && earlier.some((one) => one.id !== id))
      this.#violate('each message is in the broker once', detail);
  }

  /** Whether the linked broker has delivered all that it must. */
  get hasAllLinked(): boolean {
    return this.#owed.every((one) => one.channel.kind !== 'linked' || this.#findMissing(one).length === 0);
  }

  get #owed(): readonly SentMessage[] {
    return this.messages.filter(({ confirmed, isExcused }) => confirmed?.state === 'kept' && !isExcused);
  }

  /** Call it when everything has been read. `existing`: the queues of durable subscriptions before that. */
  check(existing: readonly string[]): void {
    for (const { name, ended } of this.subscriptions) {
      const isEnded = ended !== null && ended !== 'asked' && !ended.wasUndone;
      if (isEnded && existing.some((queue) => queue.endsWith(name)))
        this.#violate('an ended subscription stays ended', name);
    }
    const owed = this.#owed;
    const missing = owed.flatMap((message) => this.#findMissing(message));
    for (const { name, ended, created, seen } of this.subscriptions)
      for (const [number, { state }] of ended === null && created.state === 'kept' ? seen : [])
        if (state === 'kept' && !this.messages[number]!.isExcused && !this.#deliveries.has(`${number} ${name}`))
          missing.push(`${this.#describe(number)}, seen in ${name}`);
    if (missing.length > 0) this.#violate('no confirmed message is lost', missing.slice(0, 5).join('; '));
    for (const newest of new Map(owed.map((message) => [message.channel, message])).values())
      if (newest.channel.kind === 'last value') this.#checkLastValue(newest);
    // Messages that were brought back are at the end of their queue.
    const numbers = this.#inOrder.flatMap(({ number }) =>
      this.messages[number]!.confirmed?.wasUndone === false && !this.messages[number]!.isExcused ? [number] : [],
    );
    const late = numbers.find((number, i) => number < numbers[i - 1]!);
    if (late !== undefined && !this.isRestored) this.#violate('messages stay in order', this.#describe(late));
  }

  #findMissing({ number, channel, confirmed }: SentMessage): readonly string[] {
    if (channel.kind === 'last value') return [];
    // A subscription that a disaster has undone collects nothing until it is brought back.
    const collects = ({ created, after, ended }: Subscription): boolean =>
      ended === null &&
      number > after &&
      created.state === 'kept' &&
      (!created.wasUndone || created.era === confirmed!.era);
    const names = channel.kind === 'subscriptions' ? this.subscriptions.filter(collects).map(({ name }) => name) : [''];
    return names.flatMap((name) => {
      const count = this.#deliveries.get(`${number} ${name}`)?.length ?? 0;
      return count >= (channel.copies ?? 1) ? [] : [`${this.#describe(number)} ${name}`];
    });
  }

  #checkLastValue(newest: SentMessage): void {
    const value = this.#lastValues.get(newest.channel);
    // A value without a RECEIPT can have been stored at any time.
    if (value === undefined || (value.number < newest.number && value.confirmed !== null))
      this.#violate('the newest value stays', `${value?.number} instead of ${this.#describe(newest.number)}`);
  }

  #describe(number: number): string {
    const { channel, confirmed, isResent } = this.messages[number]!;
    return `message ${number} to ${channel.destination} (${isResent ? 'resent, ' : ''}${JSON.stringify(confirmed)})`;
  }

  #violate(rule: string, detail: string): void {
    this.violation ??= new InvariantViolation(rule, detail);
  }
}
