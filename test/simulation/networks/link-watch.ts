import type { SeriesId } from '@lockstep/core';
import type { Network } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';

import type { EventCounter } from '../event-counter.ts';
import { InvariantViolation } from '../invariants.ts';
import { watchedNetwork } from '../sessions/watched-network.ts';
import { bodyText } from '../sim-client.ts';
import { idOf } from '../sim-workload.ts';
import type { LinkPlan } from './network-scenario.ts';

/** The greatest number of transfers that a message can need while consumers move between brokers. */
const transfersMax = 64;

/** The fields of a link's control messages that the checks need. */
interface Control {
  readonly type: string;
  readonly advert?: { readonly brokers: readonly { readonly ways: readonly { readonly path: string[] }[] }[] };
  readonly refused?: readonly unknown[];
  readonly progress?: { readonly refused: readonly unknown[] };
}

/** Adds a line about a node, a link or a client to the log of a run. */
export type NetworkLog = (subject: string, text: string) => void;

function describeFrame(frame: Frame): string {
  const destination = frame.header('destination');
  if (destination === undefined || destination === '/link') return bodyText(frame) || frame.command;
  const headers = ['number', 'path', 'to', 'redelivered'].flatMap((name) => {
    const value = frame.header(`lockstep-${name}`);
    return value === undefined ? [] : [`${name}:${value}`];
  });
  return [idOf(frame), destination, ...headers].join(' ');
}

/** Reads all frames of all links, at the side that has accepted the connection. */
export class LinkWatch {
  /** The first broken rule. */
  violation: InvariantViolation | null = null;
  /** The number of frames so far, without heart-beats. */
  frames = 0;
  /** The destinations of the messages that were sent to each broker. */
  readonly arrivals: Map<string, Set<string>> = new Map();
  readonly #links: readonly LinkPlan[];
  readonly #events: EventCounter;
  readonly #log: NetworkLog | null;
  /** The numbers with which each message was transferred, as `SERIES NUMBER`. */
  readonly #transfers = new Map<string, Map<string, { readonly series: string; readonly number: number }>>();
  /** The last settled number of each series that an operator has released. */
  readonly #released = new Map<string, number>();

  constructor(links: readonly LinkPlan[], events: EventCounter, log: NetworkLog | null) {
    this.#log = log;
    this.#links = links;
    this.#events = events;
  }

  /** Observes the links that other brokers open at this port of the broker's node. */
  network(broker: string, network: Network, port: number): Network {
    return watchedNetwork(network, port, () => {
      let peer = '';
      return {
        frameReceived: (frame) => {
          if (frame.command !== 'CONNECT') return this.#read(frame, peer, broker);
          peer = this.#links.find(({ name }) => name === frame.header('lockstep-link'))!.from;
        },
        frameSent: (frame) => this.#read(frame, broker, peer),
        bytesReceived() {},
        readingPaused() {},
        closedByNode() {},
        connectionClosed() {},
      };
    });
  }

  /** An operator takes back the messages of the series after this number. */
  release({ incarnation, opened, broker, link }: SeriesId, settled: number): void {
    const series = `${incarnation} ${opened} ${broker} ${link}`;
    if (!this.#released.has(series)) this.#released.set(series, settled);
  }

  /** How often an operator has taken the message back although the other broker may have had it. */
  countReleases(id: string): number {
    if (this.#released.size === 0) return 0;
    const transfers = [...(this.#transfers.get(id)?.values() ?? [])];
    return transfers.filter(({ series, number }) => number > (this.#released.get(series) ?? Infinity)).length;
  }

  #read(frame: Frame, from: string, to: string): void {
    this.frames++;
    const destination = frame.header('destination');
    this.#log?.(`${from}>${to}`, describeFrame(frame));
    if (frame.command === 'ERROR') this.#events.count(`links closed: ${frame.header('message')}`);
    else if (destination === '/link') this.#readControl(JSON.parse(bodyText(frame)) as Control, from, to);
    else if (destination !== undefined) this.#readMessage(frame, destination, from, to);
  }

  #readControl({ type, advert, progress, refused = progress?.refused ?? [] }: Control, from: string, to: string): void {
    if (type === 'ended') this.#events.count('series ended');
    if (refused.length > 0) this.#events.count('transfers refused');
    for (const { path } of advert?.brokers.flatMap(({ ways }) => ways) ?? [])
      if (new Set([to, ...path]).size <= path.length)
        this.#report('no route has a loop', `${from} announces the route ${path.join()} to ${to}`);
  }

  #readMessage(frame: Frame, destination: string, from: string, to: string): void {
    this.arrivals.set(to, (this.arrivals.get(to) ?? new Set()).add(destination));
    const series = frame.header('lockstep-series');
    if (series === undefined) return this.#events.count('non-persistent messages passed');
    const [id, number] = [idOf(frame), Number(frame.header('lockstep-number'))];
    const transfers = this.#transfers.get(id) ?? new Map();
    if (transfers.has(`${series} ${number}`)) return this.#events.count('transfers repeated');
    this.#transfers.set(id, transfers.set(`${series} ${number}`, { series, number }));
    this.#events.count('transfers');
    const path = frame.header('lockstep-path')?.split(',') ?? [];
    if (path.includes(to)) this.#events.count('transfers back to a broker on the path');
    if (transfers.size > transfersMax)
      this.#report('no message loops', `${id} goes from ${from} to ${to}, in its transfer ${transfers.size}`);
  }

  #report(invariant: string, detail: string): void {
    this.violation ??= new InvariantViolation(invariant, detail);
  }
}
