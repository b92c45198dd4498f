import { ReceivedSeries, ReceivedNumbers } from '@lockstep/core';

import { OutgoingMessages } from '../../src/link/outgoing-messages.ts';
import { NetworkDemand, InterestSynchronizer, MessageRouter } from '../../src/index.ts';
import type { Bugs } from './model-broker.ts';

/** A network with one deliberate bug, which the simulation must detect. */
export interface NetworkMutant {
  readonly name: string;
  /** The seed to begin with, for bugs that few seeds detect; 1 by default. */
  readonly from?: number;
  /** Bugs in the model broker around the links. */
  readonly bugs?: Bugs;
  /** Puts the bug into a class of the product for one run. Returns a function that removes it. */
  readonly patch?: () => () => void;
}

/** Replaces one method. `make` gets the original and returns the replacement. */
function broken<T extends object, K extends keyof T>(
  target: T,
  method: K,
  make: (right: T[K]) => T[K],
): () => () => void {
  return () => {
    const right = target[method];
    target[method] = make(right);
    return () => {
      target[method] = right;
    };
  };
}

export const networkMutants: readonly NetworkMutant[] = [
  {
    name: 'routes are not checked for loops',
    patch: broken(NetworkDemand.prototype, 'isRouteAround', () => () => true),
  },
  {
    name: 'received topic messages are not recorded',
    patch: broken(ReceivedNumbers.prototype, 'add', () => () => true),
  },
  { name: 'the record of received topic messages is lost with the master', from: 165, bugs: { forgetsSeen: true } },
  { name: 'a bound message is given to a local consumer', bugs: { givesBound: true } },
  {
    name: 'the receiver accepts transfers out of order',
    patch: broken(
      ReceivedSeries.prototype,
      'takes',
      () =>
        function takes(this: ReceivedSeries, _id, number) {
          return number > this.progress.received;
        },
    ),
  },
  {
    name: 'a new master releases bound messages before their series has ended',
    from: 30,
    bugs: { unbindsAlone: true },
  },
  { name: 'demand is not withdrawn', patch: broken(NetworkDemand.prototype, 'endDemand', () => () => {}) },
  { name: 'a restored broker keeps its incarnation', bugs: { keepsIncarnation: true } },
  { name: 'interests are lost with the master', bugs: { forgetsInterests: true } },
  {
    name: 'a link that is down ends the interests behind it',
    patch: broken(InterestSynchronizer.prototype, 'hasExpired', () => () => true),
  },
  {
    name: 'a series continues with a restored broker',
    patch: broken(OutgoingMessages.prototype, 'mustEnd', () => () => false),
  },
  {
    name: 'a message never returns to a broker on its path',
    patch: broken(
      MessageRouter.prototype,
      'earliestReturnMs',
      () =>
        ({ path, arrivedMs }, peer) =>
          path.includes(peer) ? Infinity : arrivedMs,
    ),
  },
];
