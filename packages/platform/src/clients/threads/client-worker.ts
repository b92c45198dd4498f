/** The program of a client thread: listens, does the handshakes, and relays the connections to the main thread. */
import { parentPort, workerData } from 'node:worker_threads';
import type { MessagePort } from 'node:worker_threads';

import { InputBudget } from '@lockstep/kernel';
import type { Connection, Listener, NetworkError } from '@lockstep/kernel';

import { KeepAlive } from '../../keep-alive.ts';
import { SocketSlots } from '../../socket-slots.ts';
import { ClientNetwork } from '../client-network.ts';
import type { ClientSockets, ListenerState } from '../client-network.ts';
import { BatchChannel } from './batch-channel.ts';
import { ToMain, ToThread } from './records.ts';
import type { Accepted, ListenRequest, ListenResult, Refused, ThreadStart } from './records.ts';
import { SocketRelay } from './socket-relay.ts';
import type { RelayGroup } from './socket-relay.ts';

/** How long clients that read slowly can delay the end of the thread, and how often they are checked. */
const stopMs = 200;
const stopCheckMs = 5;
/** Ids wrap around at this limit, so that they stay small integers for V8. */
const idLimit = 2 ** 30;

class ClientWorker implements RelayGroup {
  readonly channel: BatchChannel;
  busyBytes = 0;
  readonly #sockets: ClientSockets;
  #state: ListenerState;
  /** By the id of their listener, from the start of `listen`. */
  readonly #networks = new Map<number, ClientNetwork>();
  readonly #listeners = new Map<number, Listener>();
  readonly #relays = new Map<number, SocketRelay>();
  readonly #toReport = new Set<SocketRelay>();
  #lastId = 0;

  constructor(port: MessagePort, { keepAliveMs, slots, state }: ThreadStart) {
    this.#sockets = { keepAlive: new KeepAlive(keepAliveMs), slots: new SocketSlots(slots) };
    this.#state = state;
    this.channel = new BatchChannel(port, {
      // After all sockets have been read.
      schedule: (flush) => void setImmediate(flush),
      onRecord: (type, id, value, content) => this.#handle(type, id, value, content),
    });
    port.on('message', (batch: ArrayBuffer) => this.channel.receive(batch));
  }

  reportLater(relay: SocketRelay): void {
    if (this.#toReport.size === 0) setImmediate(() => this.#report());
    this.#toReport.add(relay);
  }

  onClosed(id: number): void {
    this.#relays.delete(id);
  }

  #report(): void {
    for (const relay of this.#toReport) relay.reportOutput();
    this.#toReport.clear();
    this.channel.flush();
  }

  #handle(type: number, id: number, value: number, content: unknown): void {
    switch (type) {
      case ToThread.listen:
        return void this.#listen(id, content as ListenRequest).then((result) => this.#answer(id, result));
      case ToThread.closeListener:
        return void this.#closeListener(id).then(() => this.#answer(id, 0));
      case ToThread.update:
        this.#state = content as ListenerState;
        for (const network of this.#networks.values()) network.update(this.#state);
        return;
      case ToThread.ping:
        return this.channel.add(ToMain.pong, 0);
      case ToThread.stop:
        return void setImmediate(() => this.#stop(performance.now() + stopMs));
      default:
        return this.#relays.get(id)?.handle(type, value, content);
    }
  }

  #answer(listener: number, result: ListenResult): void {
    this.channel.addObject(ToMain.done, listener, result);
  }

  async #listen(id: number, { layers, address, ip, sharing, budget }: ListenRequest): Promise<ListenResult> {
    const network = new ClientNetwork(layers, this.#state, this.#sockets, (remote, why) =>
      this.channel.addObject(ToMain.refused, id, { remote, why } satisfies Refused),
    );
    this.#networks.set(id, network);
    const accept = (connection: Connection): void => this.#accept(id, connection);
    const open = (reusePort: boolean): Promise<Listener> =>
      network.listen(address, accept, new InputBudget(budget), { ip, reusePort });
    try {
      // The first thread opens the port unshared for a moment, which fails if the port is in use. Otherwise a second
      // node that is given the same port would get half of the clients instead of an error.
      if (sharing === 'first' && address.port !== 0) void (await open(false)).close();
      const listener = await open(sharing !== 'none');
      this.#listeners.set(id, listener);
      return listener.address.port;
    } catch (error) {
      this.#networks.delete(id);
      const { code, message } = error as NetworkError;
      return { code, message };
    }
  }

  async #closeListener(id: number): Promise<void> {
    await this.#listeners.get(id)?.close();
    this.#listeners.delete(id);
    this.#networks.delete(id);
  }

  #accept(listener: number, connection: Connection): void {
    do this.#lastId = (this.#lastId + 1) % idLimit;
    while (this.#relays.has(this.#lastId));
    const { remote, local, certifiedNames } = connection;
    const hasMessages = connection.writeMessage !== undefined;
    const accepted: Accepted = { listener, remote, local, certifiedNames, hasMessages };
    this.channel.addObject(ToMain.accepted, this.#lastId, accepted);
    this.#relays.set(this.#lastId, new SocketRelay(this.#lastId, connection, this));
  }

  #stop(untilMs: number): void {
    const isWriting = [...this.#relays.values()].some((relay) => relay.hasUnsentOutput);
    if (isWriting && performance.now() < untilMs) setTimeout(() => this.#stop(untilMs), stopCheckMs);
    // This ends only the thread, and closes its sockets.
    else process.exit();
  }
}

new ClientWorker(parentPort!, workerData as ThreadStart);
