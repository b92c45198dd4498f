import type { Frame } from '@lockstep/stomp-server/codec';

import type { EventCounter } from '../event-counter.ts';
import { InvariantViolation } from '../invariants.ts';
import { idOf } from '../sim-workload.ts';
import type { LinkWatch, NetworkLog } from './link-watch.ts';

/** A message as its producer has sent it. */
export interface SentMessage {
  readonly id: string;
  readonly producer: string;
  /** The broker to which it was sent. */
  readonly broker: string;
  readonly destination: string;
  readonly isPersistent: boolean;
  readonly hasDuplicateId: boolean;
}

/** A message and its fate. */
export interface LedgerEntry extends SentMessage {
  /** Its place among the messages of all producers, by the first SEND. */
  readonly index: number;
  sends: number;
  isReceipted: boolean;
}

/** The messages that one queue or one subscription of a topic has delivered. */
export class Inbox {
  readonly name: string;
  readonly covers: (destination: string) => boolean;
  /** It must get the receipted, persistent messages from this index on; Infinity: none. */
  owedFrom: number;
  /** After a subscription has ended: the last index from each producer up to which it must have all messages. */
  owedUpTo: ReadonlyMap<string, number> | null = null;
  /** By message, the number of its deliveries without `redelivered`. */
  readonly unmarked: Map<LedgerEntry, number> = new Map();
  /** The latest message from each producer that has arrived in order. */
  readonly latest: Map<string, LedgerEntry> = new Map();

  constructor(name: string, covers: (destination: string) => boolean, owedFrom: number) {
    this.name = name;
    this.covers = covers;
    this.owedFrom = owedFrom;
  }

  lacks(entry: LedgerEntry): boolean {
    const { index, producer, isReceipted, isPersistent, destination } = entry;
    if (!isReceipted || !isPersistent || index < this.owedFrom || this.unmarked.has(entry)) return false;
    return (this.owedUpTo === null || index < (this.owedUpTo.get(producer) ?? 0)) && this.covers(destination);
  }
}

/**
 * Records what all clients of a network send and receive, and checks it without looking into the brokers. A message has
 * another `message-id` at each broker, so only its body identifies it.
 */
export class Ledger {
  /** The first broken rule. */
  violation: InvariantViolation | null = null;
  readonly entries: LedgerEntry[] = [];
  readonly inboxes: Inbox[] = [];
  deliveries = 0;
  readonly #byId = new Map<string, LedgerEntry>();
  readonly #watch: LinkWatch;
  readonly #events: EventCounter;
  readonly #log: NetworkLog | null;
  /** Messages before this index were sent before a broker was restored, and may be lost or repeated. */
  #restoredAt = 0;
  /** Each repair may have lost so many of the messages before its index. */
  readonly #repairs: { readonly index: number; readonly lostMax: number }[] = [];

  constructor(watch: LinkWatch, events: EventCounter, log: NetworkLog | null) {
    this.#log = log;
    this.#watch = watch;
    this.#events = events;
  }

  sent(message: SentMessage): void {
    this.#log?.(message.producer, `sends ${JSON.stringify(message)}`);
    const known = this.#byId.get(message.id);
    if (known !== undefined) return void known.sends++;
    const entry = { ...message, index: this.entries.length, sends: 1, isReceipted: false };
    this.entries.push(entry);
    this.#byId.set(message.id, entry);
  }

  receipted(id: string): void {
    this.#byId.get(id)!.isReceipted = true;
  }

  open(name: string, covers: (destination: string) => boolean, owedFrom: number): Inbox {
    this.inboxes.push(new Inbox(name, covers, owedFrom));
    return this.inboxes.at(-1)!;
  }

  restored(): void {
    this.#restoredAt = this.entries.length;
  }

  repaired(lostMax: number): void {
    this.#repairs.push({ index: this.entries.length, lostMax });
  }

  /** The number of copies of the message that the network may have. */
  copiesMax({ id, index, sends, hasDuplicateId, destination }: LedgerEntry): number {
    if (index < this.#restoredAt) return Infinity;
    // A repair may lose a duplicate id with its message.
    const stored = hasDuplicateId && !this.#isBeforeRepair(index) ? 1 : sends;
    return destination.startsWith('/topic/') ? stored : stored + this.#watch.countReleases(id);
  }

  /** `isOrdered`: the messages of each producer must reach this inbox in their order. */
  delivered(inbox: Inbox, frame: Frame, broker: string, isOrdered: boolean): void {
    this.deliveries++;
    const entry = this.#byId.get(idOf(frame));
    if (entry === undefined || entry.destination !== frame.header('destination') || !inbox.covers(entry.destination))
      return this.#report('no message is delivered that was not sent', `${inbox.name} gets ${idOf(frame)}`);
    const kind = entry.destination.startsWith('/topic/') ? 'topic' : 'queue';
    this.#events.count(`${kind} messages delivered ${broker === entry.broker ? 'where they were sent' : 'elsewhere'}`);
    const isMarked = frame.header('redelivered') === 'true';
    this.#log?.(
      inbox.name,
      `gets ${entry.id} as ${frame.header('message-id')} at ${broker}${isMarked ? ', redelivered' : ''}`,
    );
    const isFirst = !inbox.unmarked.has(entry);
    const unmarked = (inbox.unmarked.get(entry) ?? 0) + (isMarked ? 0 : 1);
    inbox.unmarked.set(entry, unmarked);
    const copiesMax = this.copiesMax(entry);
    if (unmarked > copiesMax)
      this.#report('repeated deliveries are marked', `${inbox.name} gets ${entry.id} again, at ${broker}`);
    if (isOrdered && isFirst && !isMarked && copiesMax === 1) this.#checkOrder(inbox, entry);
  }

  /** Whether an operator may have caused the message to be lost or repeated. */
  isInDoubt({ index }: LedgerEntry): boolean {
    return index < this.#restoredAt || this.#isBeforeRepair(index);
  }

  /** Describes the receipted messages that have not arrived, if they are more than the repairs have reported. */
  findLoss(): string | null {
    const lost = this.entries
      .slice(this.#restoredAt)
      .map((entry) => ({ entry, inbox: this.inboxes.find((inbox) => inbox.lacks(entry)) }))
      .filter(({ inbox }) => inbox !== undefined);
    const isReported = lost.every(({ entry }, i) => {
      const later = this.#repairs.filter(({ index }) => entry.index < index);
      return lost.length - i <= later.reduce((sum, { lostMax }) => sum + lostMax, 0);
    });
    if (isReported) return null;
    const list = lost.slice(0, 10).map(({ entry, inbox }) => `${inbox!.name} lacks ${entry.id} from ${entry.broker}`);
    const reported = this.#repairs.map(({ lostMax }) => `; a repair has reported ${lostMax}`);
    return `${lost.length} messages: ${list.join(', ')}${reported.join('')}`;
  }

  #isBeforeRepair(index: number): boolean {
    return index < (this.#repairs.at(-1)?.index ?? 0);
  }

  #checkOrder(inbox: Inbox, entry: LedgerEntry): void {
    const latest = inbox.latest.get(entry.producer);
    if (latest === undefined || latest.index < entry.index) inbox.latest.set(entry.producer, entry);
    else if (!this.isInDoubt(entry))
      this.#report(
        'the order of each producer is kept',
        `${inbox.name} gets ${entry.id} of ${entry.destination} from ${entry.broker} after ${latest.id} of ${latest.destination}`,
      );
  }

  #report(invariant: string, detail: string): void {
    this.violation ??= new InvariantViolation(invariant, detail);
  }
}
