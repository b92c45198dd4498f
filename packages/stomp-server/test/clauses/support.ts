import { ConnectionBench } from '../connection/support.ts';
import { delivery, readFrames } from '../session/support.ts';
import type { Request } from '@lockstep/core';
import type { StompVersion } from '../../src/codec/index.ts';
import type { SimRawClient, ServerSettings } from '../connection/support.ts';
import type { DeliverySettings } from '../session/support.ts';

export const versions: readonly StompVersion[] = ['1.0', '1.1', '1.2'];

/** A client that sends raw bytes over a simulated network to a real connection and session. */
export class Wire {
  readonly bench: ConnectionBench;
  readonly client: SimRawClient;
  readonly version: StompVersion;
  #connectedBytes = 0;

  private constructor(bench: ConnectionBench, client: SimRawClient, version: StompVersion) {
    this.bench = bench;
    this.client = client;
    this.version = version;
  }

  /** Connects a client to a new broker, and waits for CONNECTED. */
  static async connected(version: StompVersion = '1.2', settings: ServerSettings = {}, headers = ''): Promise<Wire> {
    return Wire.connectTo(await ConnectionBench.start(settings), version, headers);
  }

  /** Connects another client to the broker, and waits for CONNECTED. */
  static async connectTo(bench: ConnectionBench, version: StompVersion = '1.2', headers = ''): Promise<Wire> {
    const wire = new Wire(bench, await bench.connect(), version);
    wire.client.send(`CONNECT\naccept-version:${version}\nhost:h\n${headers}\n\0`);
    await bench.until(() => wire.client.received.includes('\0\n'));
    wire.#connectedBytes = wire.client.received.length;
    return wire;
  }

  /** Sends the bytes, and waits for the answers. */
  async say(bytes: string | Uint8Array): Promise<this> {
    this.client.send(bytes);
    await this.bench.pass(20);
    return this;
  }

  /** Delivers a message from the broker to the client. */
  async deliver(settings: DeliverySettings = {}): Promise<this> {
    this.bench.broker.give(delivery(this.bench.broker.session, settings));
    await this.bench.pass(20);
    return this;
  }

  /** The bytes received after CONNECTED, one character for each octet. */
  get raw(): string {
    return this.client.received.subarray(this.#connectedBytes).toString('latin1');
  }

  /** The frames received after CONNECTED. */
  get frames(): string[] {
    return readFrames(this.client.received.subarray(this.#connectedBytes), this.version);
  }

  /** The value of the header in the last frame. */
  header(name: string): string | undefined {
    const head = this.frames.at(-1)?.split('\n\n')[0] ?? '';
    const line = head.split('\n').find((one) => one.startsWith(`${name}:`));
    return line?.slice(name.length + 1);
  }

  /** The messages of the received ERROR frames. */
  get errors(): string[] {
    return this.frames
      .filter((frame) => frame.startsWith('ERROR\n'))
      .map((frame) => /^message:(.*)$/m.exec(frame)![1]!);
  }

  /** A summary of each request to the broker. */
  get asked(): string[] {
    return this.bench.broker.asked;
  }

  get requests(): readonly Request[] {
    return this.bench.broker.requests;
  }
}

/** The header lines that identify message 1 of subscription `s` in an ACK or NACK of the version. */
export function ackHeaders(version: StompVersion): string {
  if (version === '1.2') return 'id:1\n';
  return version === '1.1' ? 'message-id:1\nsubscription:s\n' : 'message-id:1\n';
}
