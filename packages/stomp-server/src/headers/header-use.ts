import type { ConsumerKind, ReaderKind, SendKind, SubscriberKind, SubscriptionKind } from './destination-kinds.ts';
import type { HeaderRule, HeaderSource } from './header-rule.ts';

/** A treatment that accepts the frame. `reason`: Markdown, for the reference. */
export type Acceptance = { readonly is: 'obeyed' } | { readonly is: 'without effect'; readonly reason: string };

/**
 * What the broker does with a header in one kind of destination. A header may be without effect only if its promise
 * holds anyway, has no meaning there, or the manual says so. `remedy`: the body of the ERROR.
 */
export type Treatment = Acceptance | { readonly is: 'refused'; readonly remedy: string };

export const obeyed: Acceptance = { is: 'obeyed' };

export function noEffect(reason: string): Acceptance {
  return { is: 'without effect', reason };
}

export function refusedWith(remedy: string): Treatment {
  return { is: 'refused', remedy };
}

/** One thing that a header can ask for, and its treatment in every kind of destination. */
export interface HeaderUse<Kind extends string, Value = unknown, Cell extends Treatment = Treatment> {
  /** A value that asks for it. */
  readonly example: string;
  /** Headers without which the example asks for nothing, or for something else. */
  readonly others?: Readonly<Record<string, string>>;
  /** Narrows the values that ask for it. The value of an absent header never does. */
  isAsked?(this: void, value: Value, frame: HeaderSource): boolean;
  /** Unless the kind refuses it, the frame is accepted only if the destination's policy agrees. */
  readonly needsPolicy?: boolean;
  readonly treatments: Readonly<Record<Kind, Cell>>;
}

/** The uses of each rule of a table. A rule without one does not compile, and neither does a use that omits a kind. */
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

/** For the kinds of a SEND that carry a message. A command is carried out, whatever becomes of its message. */
export function forMessages(all: Treatment): Record<Exclude<SendKind, 'request'>, Treatment> {
  const topics = { topic: all, storedTopic: all, listedTopic: all, temporaryTopic: all };
  return { queue: all, temporaryQueue: all, stream: all, ...topics, jobCommand: isCommand };
}
