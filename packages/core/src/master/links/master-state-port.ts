import { isTopic } from '@lockstep/kernel';

import type { BoundSeries } from '../../links/bound-series.ts';
import type { LinkStatePort } from '../../links/link-port.ts';
import type { SeriesProgress } from '../../links/received-series.ts';
import type { InterestGroup } from '../../links/remote-interests.ts';
import type { BoundCopy } from '../../state/links/replicated-link-state.ts';
import type { ReplicatedState } from '../../state/replicated-state.ts';

/** Lets the links read their part of the replicated state. They change it only by proposals. */
export class MasterStatePort implements LinkStatePort {
  readonly #state: ReplicatedState;

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  /** The series of the messages that this broker sends over the link; null: none is open. */
  bound(link: string): BoundSeries<BoundCopy> | null {
    return this.#state.links.bound.get(link)?.series ?? null;
  }

  reroutedUpTo(link: string): number {
    return this.#state.links.bound.get(link)?.reroutedUpTo ?? 0;
  }

  boundLinks(): Iterable<string> {
    return this.#state.links.bound.keys();
  }

  /**
   * How far this broker has got in a series that it receives. `key` names the sender and its link
   * (`receivedSeriesKey`).
   */
  received(key: string): SeriesProgress | undefined {
    return this.#state.links.received.get(key)?.progress;
  }

  receivedSeries(): Iterable<SeriesProgress> {
    return [...this.#state.links.received.values()].map(({ progress }) => progress);
  }

  interests(): readonly InterestGroup[] {
    return this.#state.links.interests.groups();
  }

  endedTopics(): Iterable<string> {
    return [...this.#state.links.endedTopics].filter(isTopic);
  }
}
