import type { DestinationFigures, SpaceUsage } from '../model/destination-figures.ts';

export interface NamedFigures extends DestinationFigures {
  readonly name: string;
}

/** Provides the figures of the logical broker, on any node. The promises never reject. */
export interface StatisticsSource {
  /** For a name, always one result. For a pattern, the destinations that it matches and that are `isVisible`. */
  destinations(destination: string, isVisible: (name: string) => boolean): Promise<readonly NamedFigures[]>;
  /** The sums over the queues of the virtual host that are `isVisible`. */
  total(isVisible: (name: string) => boolean, host: string): Promise<DestinationFigures>;
  /** The files of this node. */
  store(): SpaceUsage;
}
