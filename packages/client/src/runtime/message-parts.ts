import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

/**
 * Calls `onPart` for input that completes no message, because `ws` reports only whole ones. Pings and pongs do not
 * count: a browser answers them even if its page hangs. `webSocket` is open on `socket`.
 */
export function watchMessageParts(webSocket: WebSocket, socket: Socket, onPart: () => void): void {
  let isReported = false;
  const noteReported = (): void => void (isReported = true);
  webSocket.on('message', noteReported).on('ping', noteReported).on('pong', noteReported);
  // The listener of `ws` runs before this one.
  socket.on('data', () => {
    if (!isReported) onPart();
    isReported = false;
  });
}
