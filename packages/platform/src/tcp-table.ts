import { closeSync, openSync, readSync } from 'node:fs';
import { SocketAddress } from 'node:net';
import type { Socket } from 'node:net';

const readBytes = 64 * 1024;
/** After this time of reading, in milliseconds, the event loop runs. */
const sliceMs = 2;

/** State of a connection with unacknowledged data or probes. */
export interface UnacknowledgedData {
  /** Bytes sent and not acknowledged. */
  readonly bytes: number;
  /** Number of consecutive retransmissions or probes without an answer. */
  readonly unanswered: number;
}

/** Connections by `connectionKey`. Connections without unacknowledged data are omitted. */
export type TcpTable = ReadonlyMap<string, UnacknowledgedData>;

export function connectionKey({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return `${toIPv4(localAddress ?? '')} ${localPort} ${toIPv4(remoteAddress ?? '')} ${remotePort}`;
}

/**
 * Reads the table on Linux; returns null on other systems. IPv4 connections are in the second file if their listener
 * also accepts IPv6.
 */
export async function readTcpTable(): Promise<TcpTable | null> {
  const table = new Map<string, UnacknowledgedData>();
  try {
    await readTable(table, '/proc/net/tcp');
  } catch {
    return null;
  }
  // The file does not exist on a machine without IPv6.
  await readTable(table, '/proc/net/tcp6').catch(() => {});
  return table;
}

/**
 * The file has a line for every connection of the machine, and each read returns a few of them. The reads are
 * synchronous: they involve no disk, and take a tenth of the CPU time that they would in Node's thread pool. The event
 * loop gets a turn between slices of reads.
 */
async function readTable(table: Map<string, UnacknowledgedData>, path: string): Promise<void> {
  const file = openSync(path, 'r');
  try {
    const chunk = Buffer.allocUnsafe(readBytes);
    let rest = '';
    let sliceEndMs = performance.now() + sliceMs;
    for (;;) {
      const length = readSync(file, chunk, 0, readBytes, null);
      if (length === 0) return;
      const text = rest + chunk.toString('latin1', 0, length);
      const end = text.lastIndexOf('\n') + 1;
      for (const [key, owed] of parseTcpTable(text.slice(0, end))) table.set(key, owed);
      rest = text.slice(end);
      if (performance.now() < sliceEndMs) continue;
      await new Promise((resolve) => void setImmediate(resolve));
      sliceEndMs = performance.now() + sliceMs;
    }
  } finally {
    closeSync(file);
  }
}

/**
 * Local and remote address, state, queues, timer, retransmissions, user, probes (proc_net_tcp in the kernel's
 * documentation) of connections with unacknowledged data or probes.
 */
const CONNECTION_LINE =
  /^ *\d+: ([\dA-F]+):([\dA-F]{4}) ([\dA-F]+):([\dA-F]{4}) 01 (?!0{8}:\S+ \S+ 0{8} +\d+ +0 )([\dA-F]{8}):\S+ \S+ ([\dA-F]{8}) +\d+ +(\d+) /gm;

export function parseTcpTable(text: string): TcpTable {
  const table = new Map<string, UnacknowledgedData>();
  for (const [, local, localPort, remote, remotePort, queued, retransmissions, probes] of text.matchAll(
    CONNECTION_LINE,
  )) {
    const bytes = Number.parseInt(queued!, 16);
    const unanswered = Number.parseInt(retransmissions!, 16) + Number(probes);
    const ports = [localPort!, remotePort!].map((port) => Number.parseInt(port, 16));
    table.set(`${addressOf(local!)} ${ports[0]} ${addressOf(remote!)} ${ports[1]}`, { bytes, unanswered });
  }
  return table;
}

/** Converts an address of 32-bit words in the machine's byte order. */
function addressOf(hex: string): string {
  const octets = Buffer.from(hex, 'hex').swap32();
  if (octets.length === 4) return octets.join('.');
  const groups = Array.from({ length: 8 }, (_, i) => octets.readUInt16BE(2 * i).toString(16));
  return toIPv4(new SocketAddress({ address: groups.join(':'), family: 'ipv6' }).address);
}

function toIPv4(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice(7) : address;
}
