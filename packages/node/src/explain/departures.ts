import type { Replica, Transfer } from '@lockstep/core';

import type { AskableLinks, DepartedMessage } from './explain-input.ts';

/** What a node knows about the links by which a message has left (`Replica.transfersOf`). */
type Departures = ReturnType<Replica['transfersOf']>;

export interface DeparturePorts {
  readonly replica: Pick<Replica, 'transfersOf'>;
  readonly links: AskableLinks;
  /** Asks the other members `{ left: position }`. The answer of a member that does not respond is null. */
  readonly askOthers: (question: { readonly left: number }) => Promise<readonly unknown[]>;
}

export const notLeft: DepartedMessage = { transfers: [], mayHaveForgotten: false };

/**
 * Finds, on the master, the links by which the message has left and its ids at the brokers that received it. A
 * restarted node does not know departures from before its last snapshot, but others may.
 */
export async function findDeparture(position: number, ports: DeparturePorts): Promise<DepartedMessage> {
  const { replica, links, askOthers } = ports;
  let departures = replica.transfersOf(position);
  if (departures.links.length === 0 && departures.mayHaveForgotten) {
    const others = (await askOthers({ left: position })).map(parseDepartures).filter((one) => one !== null);
    departures =
      others.find((one) => one.links.length > 0) ?? others.find((one) => !one.mayHaveForgotten) ?? departures;
  }
  const transfers = departures.links.map(async ({ series, broker: remoteBroker, number }) => {
    const id = await links.locate(series.link, series, number);
    return { link: series.link, broker: remoteBroker, id: id === null ? null : String(id) };
  });
  return { transfers: await Promise.all(transfers), mayHaveForgotten: departures.mayHaveForgotten };
}

/** Like `findDeparture`, but with this node's knowledge only. */
export function findOwnDeparture(position: number, replica: Pick<Replica, 'transfersOf'>): DepartedMessage {
  const { links, mayHaveForgotten } = replica.transfersOf(position);
  const transfers = links.map(({ series, broker: remoteBroker }) => ({
    link: series.link,
    broker: remoteBroker,
    id: null,
  }));
  return { transfers, mayHaveForgotten };
}

/** Validates the answer, because a member of another version may send anything. */
function parseDepartures(answer: unknown): Departures | null {
  const value = answer as Partial<Departures> | null;
  const isTransfer = (link: Partial<Transfer> | null): boolean =>
    typeof link?.broker === 'string' && typeof link.number === 'number' && typeof link.series?.link === 'string';
  const isValid =
    Array.isArray(value?.links) && value.links.every(isTransfer) && typeof value.mayHaveForgotten === 'boolean';
  return isValid ? (value as Departures) : null;
}
