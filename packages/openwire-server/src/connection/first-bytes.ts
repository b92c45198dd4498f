// Recognises a client at the port of another protocol by the first bytes that it sends.
import { layouts } from '../codec/layouts.ts';
import { wireMagic } from './handshake.ts';

/** The first octet of a TLS connection (RFC 8446, 5.1). */
const tlsHandshake = 0x16;
const lengthBytes = 4;

export function startsLikeOpenWire(chunk: Uint8Array): boolean {
  const magic = chunk.subarray(lengthBytes + 1, lengthBytes + 1 + wireMagic.length);
  return chunk[lengthBytes] === layouts.WireFormatInfo.code && wireMagic.equals(magic);
}

/** Null: the bytes may be OpenWire, or are of no known protocol. */
export function findOtherProtocol(chunk: Uint8Array): 'stomp' | 'websocket' | 'tls' | null {
  if (chunk[0] === tlsHandshake) return 'tls';
  const start = Buffer.from(chunk.subarray(0, 16)).toString('latin1');
  if (/^[\r\n]*(?:CONN|STOM)/.test(start)) return 'stomp';
  return start.startsWith('GET ') ? 'websocket' : null;
}
