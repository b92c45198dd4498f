import { RawClient } from './raw-client.ts';
import type { RawFrame } from './raw-client.ts';

export type FrameHeaders = Readonly<Record<string, string | number | boolean>>;

/** Returns the bytes of a frame. It escapes nothing, and adds no header. */
export function frameBytes(command: string, headers: FrameHeaders, body: string | Uint8Array = ''): Buffer {
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${String(value)}\n`);
  return Buffer.concat([Buffer.from(`${command}\n${lines.join('')}\n`), Buffer.from(body), Buffer.of(0)]);
}

/** A `RawClient` with STOMP 1.2, whose every frame asks for a receipt and waits for the answer. */
export class ReceiptClient {
  readonly raw: RawClient;
  #requests = 0;

  /** `raw` must have got its answer to CONNECT. */
  protected constructor(raw: RawClient) {
    this.raw = raw;
  }

  /** Connects like `RawClient.accepted`. `headers`: further headers of the CONNECT. */
  static async accepted(port: number, headers: FrameHeaders = {}): Promise<ReceiptClient> {
    const connect = frameBytes('CONNECT', { 'accept-version': '1.2', host: 'h', ...headers });
    return new ReceiptClient(await RawClient.accepted(port, connect.toString()));
  }

  /** Connects once, and resolves also if the node refuses the client; `answer` tells. */
  static async open(port: number, headers: FrameHeaders): Promise<ReceiptClient> {
    const raw = await RawClient.open(port);
    raw.say(frameBytes('CONNECT', { 'accept-version': '1.2', host: 'h', ...headers }));
    await raw.frameWhere('an answer to CONNECT', () => true);
    return new ReceiptClient(raw);
  }

  /** The answer to CONNECT: CONNECTED or ERROR. */
  get answer(): RawFrame {
    return this.raw.frames[0]!;
  }

  /** The bodies of all messages so far. */
  get bodies(): readonly string[] {
    return this.raw.frames.filter(({ command }) => command === 'MESSAGE').map(({ body }) => body.toString());
  }

  /** Resolves with `RECEIPT`, or with the message of the ERROR. A body of bytes gets a `content-length`. */
  async ask(command: string, headers: FrameHeaders, body: string | Uint8Array = ''): Promise<string> {
    const receipt = String(++this.#requests);
    const length = typeof body === 'string' ? {} : { 'content-length': body.length };
    this.raw.say(frameBytes(command, { ...headers, receipt, ...length }, body));
    const answer = await this.raw.frameWhere(
      `an answer to ${command}`,
      (frame) => frame.command === 'ERROR' || frame.headers['receipt-id'] === receipt,
    );
    return answer.headers['message'] ?? answer.command;
  }

  /** Like `ask`, but rejects after an ERROR. */
  async confirm(command: string, headers: FrameHeaders, body: string | Uint8Array = ''): Promise<void> {
    const answer = await this.ask(command, headers, body);
    if (answer !== 'RECEIPT') throw new Error(`the broker has refused ${command}: ${answer}`);
  }

  /** Resolves like `ask`. */
  send(destination: string, body: string, headers: FrameHeaders = {}): Promise<string> {
    return this.ask('SEND', { destination, ...headers }, body);
  }

  /** Resolves like `ask`. The subscription's id is its destination. */
  subscribe(destination: string, headers: FrameHeaders = {}): Promise<string> {
    return this.ask('SUBSCRIBE', { id: destination, destination, ...headers });
  }

  /** Resolves with the first message that has this body. */
  message(body: string): Promise<RawFrame> {
    return this.raw.frameWhere(body, (frame) => frame.command === 'MESSAGE' && frame.body.toString() === body);
  }

  async leave(): Promise<void> {
    await this.confirm('DISCONNECT', {});
    this.raw.drop();
  }
}
