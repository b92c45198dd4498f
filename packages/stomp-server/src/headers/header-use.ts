import type { ConsumerKind, ReaderKind, SendKind, SubscriberKind, SubscriptionKind } from './destination-kinds.ts';
import type { HeaderRule, HeaderSource } from './header-rule.ts';

/** A treatment that accepts the frame. `reason`: Markdown, for the reference. */
export type Acceptance = { readonly is: 'obeyed' } | { readonly is: 'without effect'; readonly reason: string };

/**
 * What the broker does with a header in one kind of destination. `without effect` is allowed in three cases only: what
 * the header asks for holds anyway, it has no meaning in that kind, or the manual says that it is ignored. `remedy`:
 * the body of the ERROR.
 */
export type Treatment = Acceptance | { readonly is: 'refused'; readonly remedy: string };

export const obeyed: Acceptance = { is: 'obeyed' };

export function noEffect(reason: string): Acceptance {
  return { is: 'without effect', reason };
}

export function refusedWith(remedy: string): Treatment {
  return { is: 'refused', remedy };
}

/**
 * One thing that a header can ask for, and its treatment in every kind of destination. Most headers have one use.
 * `x-queue-type` has two, because `stream` and `quorum` ask for different things.
 */
export interface HeaderUse<Kind extends string, Value = unknown, Cell extends Treatment = Treatment> {
  /** A value of the header that asks for this use. */
  readonly example: string;
  /** Headers without which the example asks for nothing, or for something else. */
  readonly others?: Readonly<Record<string, string>>;
  /**
   * Whether this value asks for this use. Absent: every value does. The header's default, `HeaderRule.absent`, never
   * asks for anything.
   */
  isAsked?(this: void, value: Value, frame: HeaderSource): boolean;
  /**
   * True if the destination's policy must also agree with the value, as for `x-max-length`. Otherwise the frame is
   * refused.
   */
  readonly needsPolicy?: boolean;
  readonly treatments: Readonly<Record<Kind, Cell>>;
}

/** The uses of each rule of a table. The compiler rejects a rule without a use, and a use that omits a kind. */
export type HeaderUses<Table, Kind extends string, Cell extends Treatment = Treatment> = {
  readonly [Key in keyof Table]: Table[Key] extends HeaderRule<infer Value>
    ? HeaderUse<Kind, Value, Cell> | readonly [HeaderUse<Kind, Value, Cell>, ...HeaderUse<Kind, Value, Cell>[]]
    : never;
};

/** A row of a frame's matrix of headers and kinds. */
export interface HeaderRow<Kind extends string> extends HeaderUse<Kind> {
  readonly rule: HeaderRule<unknown>;
}

export function rowsOf<Table extends object, Kind extends string>(
  table: Table,
  uses: HeaderUses<NoInfer<Table>, Kind>,
): readonly HeaderRow<Kind>[] {
  return (Object.keys(table) as (keyof Table)[]).flatMap((key) =>
    ([uses[key]].flat() as HeaderUse<Kind>[]).map((use) => ({ ...use, rule: table[key] as HeaderRule<unknown> })),
  );
}

export function forConsumers<Cell extends Treatment>(all: Cell): Record<ConsumerKind, Cell> {
  return {
    queue: all,
    listedQueue: all,
    queuePattern: all,
    virtualTopicQueue: all,
    multicastQueue: all,
    collectingQueue: all,
    temporaryQueue: all,
    durableSubscription: all,
    namedSubscription: all,
    subscriptionQueue: all,
  };
}

export function forSubscribers<Cell extends Treatment>(all: Cell): Record<SubscriberKind, Cell> {
  return { topic: all, listedTopic: all, temporaryTopic: all, advisory: all };
}

export function forReaders<Cell extends Treatment>(all: Cell): Record<ReaderKind, Cell> {
  return { stream: all, namedStream: all, topicStream: all };
}

export function forSubscriptions<Cell extends Treatment>(all: Cell): Record<SubscriptionKind, Cell> {
  return { ...forConsumers(all), ...forSubscribers(all), ...forReaders(all), browser: all };
}

const isCommand = noEffect('The command takes effect at once.');

/**
 * Gives the treatment `all` to every kind of SEND that carries a message. The exception is a scheduler command: it
 * takes effect at once, so headers about the fate of its message have no effect.
 */
export function forMessages(all: Treatment): Record<Exclude<SendKind, 'request'>, Treatment> {
  const topics = { topic: all, storedTopic: all, listedTopic: all, temporaryTopic: all };
  return { queue: all, temporaryQueue: all, stream: all, ...topics, scheduleCommand: isCommand };
}
