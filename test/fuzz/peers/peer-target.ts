import { NetworkError, silentLogger } from '@lockstep/kernel';
import type { Connection, Network, NodeId } from '@lockstep/kernel';
import { entryPayload } from '@lockstep/raft-log/offline';
import { meetWithoutLog, parseRecordsOrNull, PeerTransport } from '@lockstep/raft-log/trials';
import type { PeerMessage } from '@lockstep/raft-log/trials';
import { SimRandom } from '@lockstep/testkit';
import { FuzzClock } from '../fuzz-clock.ts';
import { FuzzConnection } from '../fuzz-connection.ts';
import type { FuzzCase, FuzzTarget, Outcomes } from '../fuzz-target.ts';
import { firstPayload, identityOf, memberSource, secret, unauthenticatedSource } from './peer-frames.ts';
import type { PeerSource } from './peer-frames.ts';

const address = { host: 'a', port: 7000 };
/** A node answers an unauthenticated peer with a hello, a proof and a reason at most. */
const answerBytesMax = 2000;

/** One node's side of the peer protocol, with the messages that it accepted. */
class PeerNode {
  readonly clock = new FuzzClock();
  readonly messages: PeerMessage[] = [];
  readonly warnings: string[] = [];
  /** Members that have proved that they know the secret, and channels. */
  authenticated = 0;
  /** Batches of records that were parsed. */
  parsed = 0;
  #accept: (connection: Connection) => void = () => {};
  #transport!: PeerTransport;

  async open(random: SimRandom): Promise<this> {
    const network: Network = {
      listen: async (_address, onConnection) => {
        this.#accept = onConnection;
        return { address, close: async () => {} };
      },
      connect: () => Promise.reject(new NetworkError('refused', 'the fuzzer accepts no connections')),
    };
    const takesChannels = random.chance(0.5);
    this.#transport = await PeerTransport.open(
      {
        local: () => identityOf('a'),
        peers: new Map([['b' as NodeId, { host: 'b', port: 7000 }]]),
        listen: address,
        secret,
        tls: null,
        clock: this.clock,
        random,
        network,
        frameBytesMax: 100_000,
        bufferedBytesMax: 100_000,
        detours: { recall: () => null, remember() {}, forget() {} },
        commitIndex: () => 0,
        confirmLog: async () => true,
        log: { ...silentLogger, warn: (text) => void this.warnings.push(text) },
        parseRecords: (bytes) => {
          this.parsed++;
          return parseRecordsOrNull(bytes);
        },
      },
      {
        reachable() {},
        connectionRefused() {},
        duplicate() {},
        hasLeft: () => false,
        meet: (meeting) => meetWithoutLog(identityOf('a'), meeting),
        message: (message) => void this.messages.push(message),
        authenticated: () => {
          this.authenticated++;
        },
        identified: () => {
          this.authenticated++;
        },
        acceptsChannels: () => takesChannels,
        channel: (connection) => {
          this.authenticated++;
          connection.start({ data() {}, drain() {}, end() {}, close() {} });
        },
      },
    );
    return this;
  }

  connect(): FuzzConnection {
    const connection = new FuzzConnection(this.clock, false);
    this.#accept(connection);
    return connection;
  }

  close(): Promise<void> {
    return this.#transport.close();
  }
}

function requireIntact(message: PeerMessage): void {
  if (message.type !== 'append') return;
  for (const entry of message.entries) {
    const text = Buffer.from(entryPayload(entry)).toString();
    if (!`${firstPayload}${entry.index}`.padEnd(text.length, '.').startsWith(text))
      throw new Error(`a damaged record is accepted: ${text}`);
  }
}

async function run(seed: FuzzCase['seed'], sourceOf: (isMember: boolean) => PeerSource): Promise<Outcomes> {
  const random = new SimRandom(`node ${seed}`);
  const isMember = random.chance(0.6);
  const node = await new PeerNode().open(random);
  const connection = node.connect();
  const source = sourceOf(isMember);
  for (let isOver = false; !isOver;) {
    const bytes = source(Buffer.concat(connection.written));
    if (bytes === null) break;
    const cut = random.chance(0.2) ? random.below(bytes.length + 1) : 0;
    for (const piece of [bytes.subarray(0, cut), bytes.subarray(cut)]) if (piece.length > 0) connection.feed(piece);
    node.clock.endTurn();
    if (node.authenticated === 0 && node.messages.length + node.parsed > 0) {
      throw new Error('a message of an unauthenticated connection was parsed');
    }
    isOver = connection.closed;
  }
  if (!isMember && node.authenticated > 0) throw new Error('a node without the secret was authenticated');
  if (!isMember && connection.writtenBytes > answerBytesMax)
    throw new Error(`an unauthenticated peer received ${connection.writtenBytes} bytes`);
  if (node.warnings.length > 1)
    throw new Error(`one connection caused ${node.warnings.length} lines: ${node.warnings.join('; ')}`);
  const isCut = connection.closed && node.authenticated > 0;
  if (isCut && node.warnings.length === 0) throw new Error('a connection was closed without a reason in the log');
  for (const message of node.messages) requireIntact(message);
  if (!connection.closed) connection.reset();
  const outcomes = {
    messages: node.messages.length,
    violations: isCut ? 1 : 0,
    refused: node.authenticated === 0 ? 1 : 0,
  };
  await requireService(node);
  await node.close();
  return outcomes;
}

/** Checks that a correct member can still connect. */
async function requireService(node: PeerNode): Promise<void> {
  const connection = node.connect();
  const before = node.messages.length;
  const member = memberSource(new SimRandom('a member without faults 3'));
  for (let bytes = member(new Uint8Array(0)); bytes !== null; bytes = member(Buffer.concat(connection.written))) {
    connection.feed(bytes);
    node.clock.endTurn();
  }
  if (node.messages.length === before) throw new Error('a member is no longer served');
}

/** The listener for other members, up to the messages that it passes on. */
export function peerTarget(): FuzzTarget {
  return {
    name: 'peers',
    summary: 'frames of other nodes, damaged or out of order, and peers without the secret',
    shortCases: 200,
    explore: (seed, parts) =>
      run(seed, (isMember) => {
        const random = new SimRandom(`peer ${seed}`);
        const source = isMember ? memberSource(random) : unauthenticatedSource(random);
        return (received) => {
          const bytes = source(received);
          if (bytes !== null) parts.push(bytes);
          return bytes;
        };
      }),
    check: ({ seed, parts }) => {
      let next = 0;
      return run(seed, () => () => parts[next++] ?? null);
    },
  };
}
