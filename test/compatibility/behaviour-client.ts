// oxlint-disable-next-line import/no-nodejs-modules -- polls, and measures the silence of other brokers
import { setTimeout as pause } from 'node:timers/promises';

import { RawClient } from '../harness/raw-client.ts';
import type { RawFrame } from '../harness/raw-client.ts';
import type { Server } from './server.ts';

export type Headers = Readonly<Record<string, string | number>>;
export type Version = '1.0' | '1.1' | '1.2';

/** An unexpected ERROR or end of the connection. */
export class UnexpectedRefusal extends Error {}

/**
 * A connection that sends the frames of a behaviour, and describes the answers. Header values are sent without escaping.
 */
export class BehaviourClient {
  readonly raw: RawClient;
  readonly version: Version;
  readonly #server: Server;
  #messages = 0;
  #errors = 0;
  #receipts = 0;
  #subscriptions = 0;

  private constructor(raw: RawClient, server: Server, version: Version) {
    this.raw = raw;
    this.#server = server;
    this.version = version;
  }

  /** Opens a connection without CONNECT. */
  static async open(server: Server, version: Version = '1.2'): Promise<BehaviourClient> {
    return new BehaviourClient(await RawClient.open(server.port), server, version);
  }

  /** Sends CONNECT with the server's required headers, and then `headers`. Does not wait for the answer. */
  connect(headers: Headers = {}): void {
    const { host, login, passcode } = this.#server;
    this.say('CONNECT', { 'accept-version': this.version, host, login, passcode, ...headers });
  }

  async connected(): Promise<RawFrame> {
    return this.frame('CONNECTED', ({ command }) => command === 'CONNECTED');
  }

  say(command: string, headers: Headers = {}, body: string | Uint8Array = ''): void {
    const head = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
    this.raw.say(Buffer.concat([Buffer.from(`${command}\n${head.join('')}\n`), Buffer.from(body), Buffer.from([0])]));
  }

  /** Sends a frame with a receipt, and waits for the RECEIPT. */
  async ask(command: string, headers: Headers = {}, body: string | Uint8Array = ''): Promise<RawFrame> {
    const receipt = `receipt-${++this.#receipts}`;
    this.say(command, { ...headers, receipt }, body);
    return this.frame(`RECEIPT of ${command}`, ({ headers: got }) => got['receipt-id'] === receipt);
  }

  async receipt(id: string): Promise<RawFrame> {
    return this.frame(`RECEIPT ${id}`, ({ headers }) => headers['receipt-id'] === id);
  }

  async send(destination: string, body: string | Uint8Array, headers: Headers = {}): Promise<RawFrame> {
    return this.ask('SEND', { destination, ...headers }, body);
  }

  /** Resolves with the id of the subscription. */
  async subscribe(destination: string, headers: Headers = {}): Promise<string> {
    const id = String(headers['id'] ?? `s${++this.#subscriptions}`);
    await this.ask('SUBSCRIBE', { id, destination, ...headers });
    return id;
  }

  /** Sends a SUBSCRIBE, and resolves when the server has accepted or refused it, which may take a grace period. */
  async trySubscribe(headers: Headers): Promise<void> {
    const receipt = `receipt-${++this.#receipts}`;
    this.say('SUBSCRIBE', { ...headers, receipt });
    await this.#wait(() => this.#hasNewError() || this.raw.frames.some((got) => got.headers['receipt-id'] === receipt));
  }

  /** Returns the headers of an ACK for the message in this version. */
  ackHeaders({ headers }: RawFrame): Headers {
    const { ack = '', subscription = '', 'message-id': id = '' } = headers;
    if (this.version === '1.2') return { id: ack };
    return this.version === '1.1' ? { 'message-id': id, subscription } : { 'message-id': id };
  }

  async ack(message: RawFrame, headers: Headers = {}): Promise<void> {
    await this.ask('ACK', { ...this.ackHeaders(message), ...headers });
  }

  async nack(message: RawFrame, headers: Headers = {}): Promise<void> {
    await this.ask('NACK', { ...this.ackHeaders(message), ...headers });
  }

  /** Resolves with the next `count` messages, or with fewer if the frames so far cause no more. */
  async messages(count: number): Promise<readonly RawFrame[]> {
    await this.#waitForEffects(() => this.#hasMessages(count));
    return this.#takeMessages(count);
  }

  /** Like `messages`, for those that a timer of the server causes. */
  async laterMessages(count: number): Promise<readonly RawFrame[]> {
    await this.#wait(() => this.#hasMessages(count));
    return this.#takeMessages(count);
  }

  /** Resolves with the next message, which must arrive. */
  async message(): Promise<RawFrame> {
    const [message] = await this.laterMessages(1);
    if (message === undefined) throw new UnexpectedRefusal('no message');
    return message;
  }

  /** Describes the effect of a possibly invalid frame: whether there is an ERROR, and whether the connection still works. */
  async describeReaction(): Promise<string> {
    await this.#waitForEffects(() => this.#hasNewError());
    const error = this.#takeError();
    const isConnected = this.raw.count('CONNECTED') > 0;
    const answered = !this.raw.ended && isConnected && (await this.#probe());
    // After an ERROR, the server may answer further frames before it closes the connection.
    if (error !== null || !isConnected) await this.#wait(() => false);
    if (this.raw.ended) return error === null ? 'closed' : 'ERROR, closed';
    if (error === null) return answered ? 'accepted' : 'no answer';
    return answered ? 'ERROR, usable' : 'ERROR, unresponsive';
  }

  /** Resolves with the ERROR, which must arrive. */
  async error(): Promise<RawFrame> {
    await this.#wait(() => this.#hasNewError());
    const error = this.#takeError();
    if (error === null) throw new UnexpectedRefusal('no ERROR');
    return error;
  }

  /** Waits until a missing answer counts as "nothing". */
  async waitForSilence(): Promise<void> {
    await this.#waitForEffects(() => false);
  }

  /** Resolves with whether the server ends the connection. `afterMs`: the time that its timers may need. */
  async ends(afterMs = 0): Promise<boolean> {
    await this.#wait(() => false, Math.max(afterMs, this.#server.patienceMs));
    return this.raw.ended;
  }

  /** Resolves with whether this many heart-beats arrive. `withinMs`: the time that they may need. */
  async hearsBeats(count: number, withinMs: number): Promise<boolean> {
    const isHeard = (): boolean => this.raw.beats >= count;
    await this.#wait(isHeard, Math.max(withinMs, this.#server.patienceMs));
    return isHeard();
  }

  /** Lets this time pass, for behaviours that are about a timer of the server. Resolves with whether the connection has ended. */
  async endedWithin(ms: number): Promise<boolean> {
    const started = performance.now();
    await this.#wait(() => performance.now() - started >= ms, ms);
    return this.raw.ended;
  }

  /** Disconnects cleanly. */
  async disconnect(): Promise<void> {
    await this.ask('DISCONNECT');
    this.drop();
  }

  /** Closes the socket without DISCONNECT. */
  drop(): void {
    this.raw.drop();
  }

  /** Resolves with the first matching frame, which must arrive. */
  async frame(what: string, wanted: (frame: RawFrame) => boolean): Promise<RawFrame> {
    const found = (): RawFrame | undefined =>
      this.raw.frames.find((frame) => frame.command !== 'ERROR' && wanted(frame));
    await this.#wait(() => found() !== undefined || this.#hasNewError());
    const frame = found();
    if (frame !== undefined) return frame;
    this.#refuseOn(what);
    throw new UnexpectedRefusal(`no ${what}`);
  }

  #hasMessages(count: number): boolean {
    return this.raw.count('MESSAGE') >= this.#messages + count || this.#hasNewError();
  }

  #takeMessages(count: number): readonly RawFrame[] {
    const all = this.raw.frames.filter(({ command }) => command === 'MESSAGE');
    const came = all.slice(this.#messages, this.#messages + count);
    if (came.length < count) this.#refuseOn('messages');
    this.#messages += came.length;
    return came;
  }

  /** Resolves with whether a SEND that concerns nobody is answered. Its RECEIPT is removed from the frames. */
  async #probe(): Promise<boolean> {
    const receipt = `receipt-${++this.#receipts}`;
    this.say('SEND', { destination: `/topic/probe.${process.pid}`, receipt }, 'probe');
    const find = (): number => this.raw.frames.findIndex(({ headers }) => headers['receipt-id'] === receipt);
    await this.#wait(() => find() >= 0);
    if (find() < 0) return false;
    if (this.raw.frames[find()]!.command === 'RECEIPT') this.raw.frames.splice(find(), 1);
    return true;
  }

  /** Resolves when the condition holds, or when all effects of the frames so far have arrived. */
  async #waitForEffects(done: () => boolean): Promise<void> {
    const { passMarker } = this.#server;
    if (passMarker === undefined) return this.#wait(done);
    // The first RECEIPT shows that the server has processed this connection's frames; the second follows all that they have caused.
    for (let round = 0; round < 2 && !done(); round++) {
      await passMarker();
      if (!done() && !this.raw.ended) await this.#probe();
    }
  }

  #hasNewError(): boolean {
    return this.raw.frames.filter(({ command }) => command === 'ERROR').length > this.#errors;
  }

  #takeError(): RawFrame | null {
    const error = this.raw.frames.filter(({ command }) => command === 'ERROR')[this.#errors] ?? null;
    if (error !== null) this.#errors++;
    return error;
  }

  #refuseOn(what: string): void {
    const error = this.#takeError();
    if (error !== null) throw new UnexpectedRefusal(error.headers['message'] ?? error.body.toString());
    if (this.raw.ended) throw new UnexpectedRefusal(`closed, no ${what}`);
  }

  /** Resolves when the condition holds, the connection ends, or no data has arrived for this time. */
  async #wait(done: () => boolean, ms: number = this.#server.patienceMs): Promise<void> {
    let heard = this.raw.socket.bytesRead;
    let since = performance.now();
    while (!done() && !this.raw.ended && performance.now() - since < ms) {
      await pause(5);
      if (this.raw.socket.bytesRead === heard) continue;
      heard = this.raw.socket.bytesRead;
      since = performance.now();
    }
  }
}
