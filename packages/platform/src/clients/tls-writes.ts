import { TLSSocket } from 'node:tls';

/** Two full records of TLS. */
const tlsWriteBytesMax = 32 * 1024;

interface Part {
  readonly chunk: Uint8Array | string;
  readonly encoding: BufferEncoding;
}

type OnWritten = (error?: Error | null) => void;

/**
 * Makes the socket encrypt its output in small pieces, one after the other. Node.js keeps a buffer of the size of a TLS
 * socket's largest write until that socket closes, so many clients that have once had a burst or a large message would
 * take memory that nothing counts or frees.
 */
export function limitTlsWrites(socket: TLSSocket): void {
  Object.assign(socket, { _write: writeOne, _writev: writeSeveral });
}

const { _write: writeWhole, _writev: writeAllWhole } = TLSSocket.prototype;

function writeOne(this: TLSSocket, chunk: Part['chunk'], encoding: BufferEncoding, onWritten: OnWritten): void {
  if (chunk.length <= tlsWriteBytesMax) writeWhole.call(this, chunk, encoding, onWritten);
  else writeSeveral.call(this, [{ chunk, encoding }], onWritten);
}

function writeSeveral(this: TLSSocket, parts: Part[], onWritten: OnWritten): void {
  const pieces = toPieces(parts);
  let next = 0;
  const writeNext: OnWritten = (error) => {
    if (error || this.destroyed || next === pieces.length) onWritten(error);
    else writeAllWhole!.call(this, pieces[next++]!, writeNext);
  };
  writeNext();
}

/** Groups the bytes into lists of at most `tlsWriteBytesMax`, without a copy. */
function toPieces(parts: readonly Part[]): readonly Part[][] {
  const pieces: Part[][] = [];
  let room = 0;
  for (const { chunk, encoding } of parts) {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
    for (let at = 0; at < bytes.length;) {
      if (room === 0) {
        pieces.push([]);
        room = tlsWriteBytesMax;
      }
      const taken = at === 0 && bytes.length <= room ? bytes : bytes.subarray(at, at + room);
      pieces.at(-1)!.push({ chunk: taken, encoding });
      at += taken.length;
      room -= taken.length;
    }
  }
  return pieces;
}
