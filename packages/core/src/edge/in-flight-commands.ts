import type { PendingSettlements } from './queue-subscription.ts';
import type { EdgeSession, PendingTopicSend } from './edge-session.ts';

/** All settlements of a turn, which share one number. */
export class InFlightSettlements {
  readonly groups: readonly PendingSettlements[];

  constructor(groups: readonly PendingSettlements[]) {
    this.groups = groups;
  }
}

/** A topic message of a transaction. For `part` see `TopicPublication`. */
export interface CommittedTopicSend {
  readonly send: PendingTopicSend;
  readonly part: number | null;
}

/** A transaction: one number for each part and one for its end. */
export class InFlightTransaction {
  readonly parts: readonly Uint8Array[];
  readonly groups: readonly PendingSettlements[];
  /** Published if the transaction is accepted. */
  readonly topicSends: readonly CommittedTopicSend[];

  constructor(parts: readonly Uint8Array[], { groups, topicSends }: Omit<InFlightTransaction, 'parts'>) {
    this.parts = parts;
    this.groups = groups;
    this.topicSends = topicSends;
  }
}

/** Commands with a common outcome. A single message is represented by the bytes of its command. */
export type InFlightCommand = Uint8Array | InFlightSettlements | InFlightTransaction;

/**
 * Commands in the log that this node has not completed yet, by their (last) number, with the requests that they answer.
 * Several requests may wait for one number; the first of them carries the unit. It is a ring of plain columns, because
 * there is an entry for every message.
 */
export class InFlightCommands {
  #numbers: number[] = [];
  #units: (InFlightCommand | null)[] = [];
  #sessions: (EdgeSession | null)[] = [];
  #tokens: number[] = [];
  #head = 0;
  #size = 0;
  #mask = 0;

  constructor() {
    this.#grow(64);
  }

  get size(): number {
    return this.#size;
  }

  /** The number of the first entry; Infinity if there is none. */
  get number(): number {
    return this.#size === 0 ? Infinity : this.#numbers[this.#head]!;
  }

  get unit(): InFlightCommand | null {
    return this.#units[this.#head]!;
  }

  get session(): EdgeSession | null {
    return this.#sessions[this.#head]!;
  }

  get token(): number {
    return this.#tokens[this.#head]!;
  }

  /** `session` null: no client waits for an answer. */
  push(number: number, unit: InFlightCommand | null, session: EdgeSession | null, token: number): void {
    if (this.#size > this.#mask) this.#grow((this.#mask + 1) * 2);
    const at = (this.#head + this.#size++) & this.#mask;
    this.#numbers[at] = number;
    this.#units[at] = unit;
    this.#sessions[at] = session;
    this.#tokens[at] = token;
  }

  shift(): void {
    this.#units[this.#head] = null;
    this.#sessions[this.#head] = null;
    this.#head = (this.#head + 1) & this.#mask;
    this.#size--;
  }

  /** Visits each unit with its last number and its session, in order. */
  forEachUnit(visit: (unit: InFlightCommand, last: number, session: EdgeSession | null) => void): void {
    for (let i = 0; i < this.#size; i++) {
      const at = (this.#head + i) & this.#mask;
      const unit = this.#units[at]!;
      if (unit !== null) visit(unit, this.#numbers[at]!, this.#sessions[at]!);
    }
  }

  clear(): void {
    while (this.#size > 0) this.shift();
  }

  #grow(capacity: number): void {
    const head = this.#head;
    const rotate = <T>(column: T[], empty: T): T[] => {
      const grown = column.slice(head).concat(column.slice(0, head));
      while (grown.length < capacity) grown.push(empty);
      return grown;
    };
    this.#numbers = rotate(this.#numbers, 0);
    this.#units = rotate(this.#units, null);
    this.#sessions = rotate(this.#sessions, null);
    this.#tokens = rotate(this.#tokens, 0);
    this.#head = 0;
    this.#mask = capacity - 1;
  }
}
