import { isIPv4, isIPv6 } from 'node:net';

import type { Address } from '@lockstep/kernel';

/**
 * A PROXY protocol header, version 1 or 2, at the start of a connection. `source` is the client's address; null if the
 * proxy does not know it, or connects for itself (health checks).
 */
export type ProxyHeader =
  | { readonly state: 'whole'; readonly source: Address | null; readonly length: number }
  | { readonly state: 'partial' }
  | { readonly state: 'bad'; readonly why: string };

const VERSION_2_SIGNATURE = Buffer.from('\r\n\r\n\0\r\nQUIT\n', 'latin1');
const version2FixedBytes = 16;
/**
 * Maximum length of the addresses and of additional data, such as names and certificate subjects, which are ignored.
 */
const version2LengthMax = 4096;
const VERSION_1_SIGNATURE = Buffer.from('PROXY ', 'latin1');
/** Maximum length of the line with its CR LF, by the specification. */
const version1LineBytesMax = 107;

const fromTcp4 = 0x11;
const fromTcp6 = 0x21;

const partial: ProxyHeader = { state: 'partial' };

/** Parses the header at the start of `bytes`. */
export function readProxyHeader(bytes: Buffer): ProxyHeader {
  if (matchesSignature(bytes, VERSION_2_SIGNATURE)) return parseVersion2(bytes);
  if (matchesSignature(bytes, VERSION_1_SIGNATURE)) return parseVersion1(bytes);
  return { state: 'bad', why: 'the connection does not start with a PROXY protocol header' };
}

/** Returns whether `bytes` starts with the signature, or with a part of it if it is shorter. */
function matchesSignature(bytes: Buffer, signature: Buffer): boolean {
  const length = Math.min(bytes.length, signature.length);
  return bytes.subarray(0, length).equals(signature.subarray(0, length));
}

function parseVersion2(bytes: Buffer): ProxyHeader {
  if (bytes.length < version2FixedBytes) return partial;
  const [versionAndCommand, family, length] = [bytes[12]!, bytes[13]!, bytes.readUInt16BE(14)];
  if (versionAndCommand !== 0x20 && versionAndCommand !== 0x21)
    return { state: 'bad', why: 'the version of its PROXY header is unknown' };
  if (length > version2LengthMax)
    return { state: 'bad', why: `its PROXY header is longer than ${version2LengthMax} bytes` };
  const end = version2FixedBytes + length;
  if (bytes.length < end) return partial;
  const isProxied = versionAndCommand === 0x21;
  if (isProxied && family === fromTcp4 && length >= 12) {
    return {
      state: 'whole',
      source: { host: [...bytes.subarray(16, 20)].join('.'), port: bytes.readUInt16BE(24) },
      length: end,
    };
  }
  if (isProxied && family === fromTcp6 && length >= 36) {
    return {
      state: 'whole',
      source: { host: formatIPv6(bytes.subarray(16, 32)), port: bytes.readUInt16BE(48) },
      length: end,
    };
  }
  return { state: 'whole', source: null, length: end };
}

/** Omits the longest run of zeros (RFC 5952, §4.2). */
function formatIPv6(octets: Buffer): string {
  const groups = Array.from({ length: 8 }, (_, i) => octets.readUInt16BE(2 * i).toString(16)).join(':');
  const runs = groups.match(/\b0(?::0)+\b/g) ?? [];
  const longest = runs.reduce((best, run) => (run.length > best.length ? run : best), '');
  return longest === '' ? groups : groups.replace(longest, '::').replace(/:{3,}/, '::');
}

function parseVersion1(bytes: Buffer): ProxyHeader {
  const end = bytes.subarray(0, version1LineBytesMax).indexOf('\r\n');
  if (end === -1)
    return bytes.length < version1LineBytesMax ? partial : { state: 'bad', why: 'its PROXY header has no end' };
  const length = end + 2;
  const [family, host, , port] = bytes.toString('latin1', VERSION_1_SIGNATURE.length, end).split(' ');
  if (family === 'UNKNOWN') return { state: 'whole', source: null, length };
  const isAddress = family === 'TCP4' ? isIPv4 : family === 'TCP6' ? isIPv6 : () => false;
  const source = { host: host ?? '', port: Number(port) };
  if (!isAddress(source.host) || !/^\d{1,5}$/.test(port ?? '') || source.port > 65_535) {
    return { state: 'bad', why: 'its PROXY header contains no valid address' };
  }
  return { state: 'whole', source, length };
}
