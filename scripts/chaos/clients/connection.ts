import { patience, RawClient } from '@lockstep/test/harness';
import type { RawFrame } from '@lockstep/test/harness';

import type { History } from '../history.ts';
import type { Dialect, Place } from '../systems/system.ts';

const againMs = 50;
/** A node that is stopped, or cut off, still has its connections: a client leaves it when nothing came for so long. */
const silenceMs = 8000 * patience;
const heartBeatMs = 1000;

/** What every client is told. */
export interface ClientContext {
  readonly history: History;
  readonly places: readonly Place[];
  readonly dialect: Dialect;
}

/** What a client does with each of its connections. */
export interface Script {
  readonly headers?: string;
  /** The client stays at a node that is silent. */
  readonly isPatient?: boolean;
  /** The connection is there. `consumer` names it. */
  readonly begin: (consumer: string) => void;
  readonly hear: (frame: RawFrame, consumer: string) => void;
  readonly end?: (consumer: string) => void;
}

/** Connects to one node after the other, for as long as it is wanted. */
export class Connection {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #script: Script;
  /** Null until CONNECTED has come. */
  #client: RawClient | null = null;
  /** Also before that. */
  #socket: RawClient | null = null;
  #next: number;
  #count = 0;
  #isOver = false;

  /** `first`: the node that it tries first, by number. */
  constructor(context: ClientContext, name: string, first: number, script: Script) {
    [this.#context, this.#name, this.#next, this.#script] = [context, name, first, script];
    void this.#connect();
  }

  get isConnected(): boolean {
    return this.#client !== null;
  }

  /** Does nothing without a connection. */
  say(frame: string): void {
    this.#client?.say(frame);
  }

  /** Goes to another node. */
  drop(): void {
    this.#client?.drop();
  }

  leave(): void {
    this.#isOver = true;
    this.#socket?.drop();
  }

  async #connect(): Promise<void> {
    const { places, dialect } = this.#context;
    while (!this.#isOver) {
      const place = places[this.#next++ % places.length]!;
      try {
        this.#follow(await RawClient.open(place.port, dialect.tls?.ca), place);
        return;
      } catch {
        await new Promise((resolve) => setTimeout(resolve, againMs));
      }
    }
  }

  #follow(client: RawClient, { node }: Place): void {
    this.#socket = client;
    const { history, dialect } = this.#context;
    const consumer = `${this.#name} (${++this.#count})`;
    const patience = setTimeout(() => {
      if (this.#script.isPatient !== true || this.#client === null) client.drop();
    }, silenceMs);
    client.socket.on('data', () => {
      patience.refresh();
      for (const frame of client.frames.splice(0)) {
        if (frame.command === 'CONNECTED') {
          this.#client = client;
          history.add({ type: 'connected', consumer, node });
          this.#script.begin(consumer);
        } else if (frame.command === 'ERROR') {
          const reason = frame.headers['message'] ?? frame.body.toString();
          if (!dialect.isExpectedError(reason)) history.add({ type: 'refused', consumer, reason });
          client.drop();
        } else if (!client.socket.destroyed) this.#script.hear(frame, consumer);
      }
    });
    client.socket.on('end', () => client.drop());
    client.socket.on('close', () => {
      clearTimeout(patience);
      if (this.#client === client) {
        this.#client = null;
        history.add({ type: 'disconnected', consumer, node });
        this.#script.end?.(consumer);
      }
      setTimeout(() => void this.#connect(), againMs);
    });
    if (this.#isOver) client.drop();
    const headers = `accept-version:1.2\nheart-beat:0,${heartBeatMs}\n${dialect.connect}${this.#script.headers ?? ''}`;
    client.say(`CONNECT\n${headers}\n\0`);
  }
}
