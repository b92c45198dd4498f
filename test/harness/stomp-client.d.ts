/** The part of npm's `stomp-client` that the tests use. It has no types of its own. */
declare module 'stomp-client' {
  import type { EventEmitter } from 'node:events';
  import type { Socket } from 'node:net';

  export default class StompClient extends EventEmitter {
    readonly stream: Socket;
    constructor(options: { port: number; reconnectOpts?: { retries: number; delay: number } });
    connect(onConnected: () => void, onError: (error: Error) => void): this;
    subscribe(destination: string, onMessage: (body: string) => void): this;
    publish(destination: string, body: string): this;
    disconnect(): this;
  }
}
