import type { Socket } from 'node:net';

/** A smaller write is not watched, because it ends soon enough even on a slow line. */
const largeBytes = 64 * 1024;
const checkMs = 250;

/** Node.js has no public way to see these numbers. Its own sockets use them too. */
interface Handle {
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  /** The TCP handle below TLS. */
  readonly _parent?: Handle;
}

const watched = new WeakSet<Socket>();

/** What the operating system has accepted. */
function acceptedBytesOf(socket: Socket): number {
  const { _handle: handle } = socket as { _handle?: Handle | null };
  const { _parent: tcp = handle } = handle ?? {};
  return (tcp?.bytesWritten ?? 0) - (tcp?.writeQueueSize ?? 0);
}

/**
 * Call it after a write. A socket reports only the end of a write, so a peer that reads a large one slowly would look
 * like one that does not read. `onProgress` is called now and then while the operating system accepts parts of it.
 */
export function watchLargeWrite(socket: Socket, onProgress: () => void): void {
  if (socket.writableLength < largeBytes || watched.has(socket)) return;
  watched.add(socket);
  let acceptedBytes = acceptedBytesOf(socket);
  const timer = setInterval(() => {
    const before = acceptedBytes;
    acceptedBytes = acceptedBytesOf(socket);
    if (socket.destroyed || socket.writableLength === 0) {
      clearInterval(timer);
      watched.delete(socket);
    } else if (acceptedBytes !== before) onProgress();
  }, checkMs).unref();
}
