import { presenceDestination } from '../../src/index.ts';
import { Violation } from './judge.ts';
import type { Judge } from './judge.ts';
import type { Network } from './sim-network.ts';
import type { SimBroker } from './sim-broker.ts';

/** Checks that every broker knows exactly the demand of all others, and that no route has a loop. The network must be idle. */
export function checkDemand(network: Network<SimBroker>): void {
  const brokers = [...network.brokers.values()];
  for (const { name, master } of brokers) {
    for (const { broker, route } of master!.demand.allRoutes()) {
      const { path, destination } = route;
      if (new Set([name, ...path]).size !== path.length + 1)
        throw new Violation('no route has a loop', `${name} reaches ${broker} by ${path.join()}`);
      const { consumers, subscribers } = network.brokers.get(broker)!;
      const isWanted =
        destination === presenceDestination ||
        route.want === null ||
        consumers.some(({ queue, gone }) => queue === destination && !gone) ||
        subscribers.some(({ topic }) => topic === destination);
      if (!isWanted) throw new Violation('demand ends', `${name} takes ${broker} for a consumer of ${destination}`);
    }
    for (const other of brokers) {
      if (other.name === name) continue;
      for (const { queue, gone } of other.consumers)
        if (!gone && master!.demand.findRoute(queue, other.name) === undefined)
          throw new Violation('demand is known everywhere', `${name} does not know of ${queue} at ${other.name}`);
    }
  }
}

/** Checks that brokers at the edge of the network got messages only for destinations that they have wanted. */
export function checkUnwanted(
  network: Network<SimBroker>,
  judge: Judge,
  wantedAt: ReadonlyMap<string, ReadonlySet<string>>,
): void {
  for (const { name, cameTo } of network.brokers.values()) {
    const neighbours = new Set(network.linksOf(name).flatMap(({ from, to }) => [from, to]));
    if (neighbours.size > 2) continue;
    for (const destination of cameTo) {
      const isWanted = [...wantedAt].some(
        ([wanted, brokers]) => brokers.has(name) && judge.covers(wanted, destination),
      );
      if (!isWanted)
        throw new Violation('no message reaches a broker that does not want it', `${destination} came to ${name}`);
    }
  }
}
