/** The figures of a queue or topic, or their sums. */
export interface DestinationFigures {
  /** Messages that wait or are unsettled, and their size. */
  readonly messages: number;
  readonly bytes: number;
  readonly unsettled: number;
  /** The part of `messages` that is not due yet. */
  readonly delayed: number;
  readonly consumers: number;
  /**
   * From the account of a queue: the messages that have entered it and left it, and how many of those that left were
   * acknowledged or have expired.
   */
  readonly entered: number;
  readonly left: number;
  readonly acknowledged: number;
  readonly expired: number;
}

export interface NamedFigures extends DestinationFigures {
  readonly name: string;
}

/** Provides the figures of the logical broker, on any node. The promises never reject. */
export interface StatisticsSource {
  /** For a name, always one result. For a pattern, the destinations that it matches and that are `isVisible`. */
  destinations(destination: string, isVisible: (name: string) => boolean): Promise<readonly NamedFigures[]>;
  /** The sums over the queues of the virtual host that are `isVisible`. */
  total(isVisible: (name: string) => boolean, host: string): Promise<DestinationFigures>;
  /** The size of this node's files, and the most that it can be; 0 and 0 if they are not known. */
  store(): { readonly bytes: number; readonly bytesMax: number };
}
