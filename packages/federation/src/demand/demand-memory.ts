/*
 * Estimates the memory that the demand of other brokers takes. This broker can't refuse a subscription that a client
 * makes elsewhere, so it closes a link whose announcement would not fit.
 *
 * Demand is kept in two forms: as a *route*, in the master's memory while the link is up, and for a topic also as an
 * *interest* in the replicated state.
 */
import { patternBytesOf } from '@lockstep/core';
import { isTopic } from '@lockstep/kernel';

import type { DemandRoute } from './demand-route.ts';

/**
 * The demand behind one link may take this part of the memory that the other links leave, so that a new link still
 * fits. For example, 100 MB are allowed, and the other links use 50 MB. The link may then take 40 MB.
 */
const linkShare = 0.8;

/**
 * Approximate memory in bytes. Each route also costs memory for each link that learns it: an entry in the link's
 * announcements, and for a queue also the link's credit.
 */
const routeBytes = { topic: 416, queue: 512 } as const;
const bytesPerLink = { topic: 64, queue: 320 } as const;
/** A durable interest costs more, because it is also announced to the neighbours while its broker is away. */
const interestBytes = { durable: 640, other: 416 } as const;
const listedNameBytes = 64;
const bytesPerSelectorCharacter = 16;

/** The memory for some routes. */
export class RouteCost {
  #bytes = 0;
  #bytesPerLink = 0;

  /** Counts a route that is added (1) or removed (-1), with its selectors and the names that it lists. */
  add(route: DemandRoute | undefined, sign: 1 | -1): void {
    if (route === undefined) return;
    const { destination, want } = route;
    const characters = want?.selectors?.reduce((sum, selector) => sum + selector.length, 0) ?? 0;
    const filters = [...(want?.filters ?? []), ...(want?.links?.map(({ filter }) => filter) ?? [])];
    const peers = want?.links?.map(({ peer }) => peer) ?? [];
    // Only a pattern's route has `except`, and only the route to a broker itself has links and filters.
    const listed = want?.except ?? [...peers, ...filters.flatMap(({ include, exclude }) => [...include, ...exclude])];
    const listBytes = listed.reduce((sum, name) => sum + listedNameBytes + nameBytesOf(name), 0);
    const kind = isTopic(destination) ? 'topic' : 'queue';
    const selectorBytes = characters * bytesPerSelectorCharacter;
    this.#bytes += sign * (routeBytes[kind] + nameBytesOf(destination) + selectorBytes + listBytes);
    this.#bytesPerLink += sign * bytesPerLink[kind];
  }

  /** Returns the bytes in a broker with that many open links. */
  bytesWith(links: number): number {
    return this.#bytes + links * this.#bytesPerLink;
  }
}

/** The memory for an interest, in the replicated state and in the master's copy. */
export function interestBytesOf(destination: string, isDurable: boolean): number {
  return (isDurable ? interestBytes.durable : interestBytes.other) + nameBytesOf(destination);
}

/** Memory in bytes for the demand of other brokers. */
export interface DemandUsage {
  readonly all: number;
  /** The part of `all` that belongs to the link over which the announcement has come. */
  readonly own: number;
  /** What the announcement would add; negative if it frees memory. */
  readonly added: number;
}

/** Whether a broker with `bytesMax` for the demand of others accepts an announcement. */
export function fitsDemand(bytesMax: number, ...parts: readonly DemandUsage[]): boolean {
  const sum = (key: keyof DemandUsage): number => parts.reduce((bytes, part) => bytes + part[key], 0);
  const all = sum('all');
  const own = sum('own');
  const added = sum('added');
  return added <= 0 || own + added <= linkShare * (bytesMax - (all - own));
}

const comma = 0x2c;
const parsedValueBytes = 48;

/**
 * Whether parsing that JSON would take more memory than `bytesMax`. The commas give an estimate of the number of
 * values. They are not counted if the JSON would fit even with one value for each byte.
 */
export function exceedsWhenParsed(json: Uint8Array, bytesMax: number): boolean {
  const bytesWith = (values: number): number => 2 * json.length + parsedValueBytes * values;
  if (bytesWith(json.length) <= bytesMax) return false;
  let values = 0;
  for (const byte of json) if (byte === comma) values++;
  return bytesWith(values) > bytesMax;
}

function nameBytesOf(destination: string): number {
  return 2 * destination.length + patternBytesOf(destination);
}
