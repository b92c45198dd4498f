import { decodeText, encodeText } from '@lockstep/kernel';
import type { Connection } from '@lockstep/kernel';
import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';
import type { ClientCommand } from '@lockstep/stomp-server/codec';

import type { Actor, Message, Peer, SentFrame } from './law-check.ts';
import type { BrokerName, Headers } from './run.ts';

const limits = { headerBytesMax: 64 * 1024, headersMax: 200, bodyBytesMax: 4 * 1024 * 1024 };

export interface PeerEvents {
  readonly step: number;
  sent(peer: LawPeer, frame: SentFrame): void;
  received(peer: LawPeer, frame: Message): void;
}

/** One connection. It sends nothing by itself. */
export class LawPeer implements Peer {
  readonly client: string;
  readonly user: string;
  readonly broker: BrokerName;
  readonly host: string;
  readonly sent: SentFrame[] = [];
  readonly received: Message[] = [];
  isOpen = true;
  readonly #connection: Connection;
  readonly #events: PeerEvents;
  readonly #parser = new FrameParser(limits);

  constructor(client: string, { user, broker, host }: Actor, connection: Connection, events: PeerEvents) {
    this.client = client;
    this.user = user;
    this.broker = broker;
    this.host = host;
    this.#connection = connection;
    this.#events = events;
    connection.start({
      data: (chunk) => this.#read(chunk),
      drain() {},
      end: () => this.close(),
      close: () => (this.isOpen = false),
    });
  }

  send(command: ClientCommand, headers: Headers, body: string = ''): void {
    const frame = { command, headers, body, step: this.#events.step };
    this.sent.push(frame);
    this.#events.sent(this, frame);
    const { version } = this.#parser;
    this.#connection.write(encodeFrame({ command, headers: Object.entries(headers), body: encodeText(body), version }));
  }

  close(): void {
    this.isOpen = false;
    this.#connection.destroy();
  }

  #read(chunk: Uint8Array): void {
    const parser = this.#parser;
    parser.feed(chunk);
    for (let frame = parser.next(); frame !== null; frame = parser.next()) {
      // Of repeated headers, the first one counts.
      const headers = Object.fromEntries(frame.headers().toReversed());
      if (frame.command === 'CONNECTED') parser.version = (headers['version'] ?? '1.0') as '1.2';
      const message = { command: frame.command, headers, body: decodeText(frame.body) };
      this.received.push(message);
      this.#events.received(this, message);
      if (frame.command === 'ERROR' && headers['refused'] === undefined) return this.close();
    }
  }
}
