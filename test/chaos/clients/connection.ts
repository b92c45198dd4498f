import { patience, RawClient } from '../../harness/index.ts';
import type { RawFrame } from '../../harness/index.ts';

import type { History } from '../../history/history.ts';
import type { Dialect, Place } from '../systems/system.ts';

const againMs = 50;
/** While all nodes are down, clients try less often, so that the starting nodes get the cores. */
const againMsMax = 800;
/**
 * A node that is suspended or cut off keeps its connections open. A client therefore leaves its node when nothing has
 * come for this long.
 */
const silenceMs = 8000 * patience;
const heartBeatMs = 1000;

/** What every client is told. */
export interface ClientContext {
  readonly history: History;
  readonly places: readonly Place[];
  readonly dialect: Dialect;
  /** The client's node keeps running, so the client's connection must stay open. */
  readonly stays?: boolean;
}

/** The fields of a `delivered` event that a MESSAGE frame gives. */
export function registrationsOf({ headers }: RawFrame, { has }: Dialect): { isMarked: boolean; position?: number } {
  const isMarked = headers['redelivered'] === 'true';
  const position = Number(headers['message-id']);
  return has.has('positions') && Number.isFinite(position) ? { isMarked, position } : { isMarked };
}

/** What a client does with each of its connections. */
export interface Script {
  readonly headers?: string;
  /** The client stays at its node even if the node is silent. A client that knows no other node always does so. */
  readonly isPatient?: boolean;
  /** Called when a connection has been established. `consumer` is the connection's name in the history. */
  readonly begin: (consumer: string) => void;
  readonly hear: (frame: RawFrame, consumer: string) => void;
  readonly end?: (consumer: string) => void;
}

/** A client's connection. Whenever it ends, the client connects to the next node, until `quit` or `leave` is called. */
export class Connection {
  readonly #context: ClientContext;
  readonly #name: string;
  readonly #script: Script;
  /** Null until CONNECTED has come. */
  #client: RawClient | null = null;
  /** The same connection as `#client`, but also set before CONNECTED has come. */
  #socket: RawClient | null = null;
  #next: number;
  #count = 0;
  /** Records the end of the present connection. */
  #recordEnd = (): void => {};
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

  /** Ends for good during a run. The history shows that the client holds no more messages. */
  quit(): void {
    if (this.isConnected) this.#recordEnd();
    this.leave();
  }

  /** Ends for good after a run, without an event. */
  leave(): void {
    this.#isOver = true;
    this.#socket?.drop();
  }

  async #connect(): Promise<void> {
    const { places, dialect } = this.#context;
    for (let attempt = 0; !this.#isOver; attempt++) {
      const place = places[this.#next++ % places.length]!;
      try {
        this.#follow(await RawClient.open(place.port, dialect.tls?.ca), place);
        return;
      } catch {
        const rounds = Math.floor(attempt / places.length);
        await new Promise((resolve) => setTimeout(resolve, Math.min(againMsMax, againMs * 2 ** rounds)));
      }
    }
  }

  #follow(client: RawClient, { node }: Place): void {
    this.#socket = client;
    const { history, dialect, places, stays = false } = this.#context;
    const consumer = `${this.#name} (${++this.#count})`;
    const isPatient = this.#script.isPatient === true || places.length === 1;
    let reason = 'the connection ended';
    this.#recordEnd = () => history.add({ type: 'disconnected', consumer, node });
    const patience = setTimeout(() => {
      if (!isPatient || this.#client === null) client.drop();
    }, silenceMs);
    client.socket.on('data', () => {
      patience.refresh();
      for (const frame of client.frames.splice(0)) {
        if (frame.command === 'CONNECTED') {
          this.#client = client;
          history.add({ type: 'connected', consumer, node });
          this.#script.begin(consumer);
        } else if (frame.command === 'ERROR') {
          reason = frame.headers['message'] ?? frame.body.toString();
          if (!dialect.isExpectedError(reason)) history.add({ type: 'refused', consumer, reason });
          client.drop();
        } else if (!client.socket.destroyed) this.#script.hear(frame, consumer);
      }
    });
    client.socket.on('end', () => client.drop());
    client.socket.on('close', () => {
      clearTimeout(patience);
      const wasConnected = this.#client === client;
      this.#client = null;
      if (this.#isOver) return;
      if (wasConnected) {
        this.#recordEnd();
        if (stays) history.add({ type: 'cutOff', consumer, reason });
        this.#script.end?.(consumer);
      }
      setTimeout(() => void this.#connect(), againMs);
    });
    if (this.#isOver) client.drop();
    const headers = `accept-version:1.2\nheart-beat:0,${heartBeatMs}\n${dialect.connect}${this.#script.headers ?? ''}`;
    client.say(`CONNECT\n${headers}\n\0`);
  }
}
