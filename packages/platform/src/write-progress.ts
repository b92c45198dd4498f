import type { Socket } from 'node:net';

/** Less output ends soon enough, even on a slow line. */
const LARGE_BYTES = 64 * 1024;
const CHECK_MS = 250;

/** Node.js has no public way to see this number. Its own timeouts of sockets use it too. */
interface Handle {
  readonly writeQueueSize?: number;
  /** The TCP handle below TLS. */
  readonly _parent?: Handle;
}

const watched = new WeakSet<Socket>();

function queuedBytesOf(socket: Socket): number | undefined {
  const { _handle: handle } = socket as { _handle?: Handle | null };
  const { _parent: tcp = handle } = handle ?? {};
  return tcp?.writeQueueSize;
}

/**
 * Call it after a write. A socket reports only the end of a write, so a peer that reads a large one slowly would look
 * like one that does not read. `onProgress` is called now and then while the operating system accepts parts of it.
 */
export function watchLargeWrite(socket: Socket, onProgress: () => void): void {
  if (socket.writableLength < LARGE_BYTES || watched.has(socket)) return;
  watched.add(socket);
  let queuedBytes = queuedBytesOf(socket);
  const timer = setInterval(() => {
    const before = queuedBytes;
    queuedBytes = queuedBytesOf(socket);
    if (socket.destroyed || socket.writableLength === 0) {
      clearInterval(timer);
      watched.delete(socket);
    } else if (queuedBytes !== before) onProgress();
  }, CHECK_MS).unref();
}
