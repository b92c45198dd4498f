import { NetworkError, ResumedConnection } from '@lockstep/kernel';
import type { Address, Connection } from '@lockstep/kernel';
import { authenticate } from './authenticate.ts';
import { DialHandshake } from './handshake.ts';
import { nonceBytes } from './peer-hello.ts';
import type { ChannelKind, HelloRefusal, PeerHello } from './peer-hello.ts';
import { connectTimeoutMs, HandshakeRun } from './handshake-run.ts';
import type { PeerPorts, ValidatePeer } from './handshake-run.ts';

type DialPorts = Omit<PeerPorts, 'parseRecords' | 'frameBytesMax'>;

/** The other member refuses the channel. The message gives the reason. */
export class ChannelRefusedError extends Error {
  override readonly name = 'ChannelRefusedError';
}

/**
 * Opens a channel to a member's peer listener. The caller owns all bytes of the returned connection, which waits for
 * `start`.
 */
export async function dialChannel(
  ports: DialPorts,
  address: Address,
  kind: ChannelKind,
  validate: ValidatePeer,
): Promise<Connection> {
  const { clock, random, network, secret, tls } = ports;
  const connection = await network.connect(address, connectTimeoutMs, tls ?? undefined);
  const nonce = random.bytes(nonceBytes);
  const handshake = new DialHandshake(ports.local(), kind, secret, nonce, (hello) => validate(hello, connection));
  return new Promise((resolve, reject) => {
    new HandshakeRun(connection, handshake, clock, (result) => {
      if (result.type === 'refused') return reject(new ChannelRefusedError(result.refusal.text));
      if (result.type === 'lost') return reject(result.error ?? new ChannelRefusedError(connectionClosed));
      const channel = new ResumedConnection(connection, clock);
      result.take(channel.transportHandlers);
      resolve(channel);
    });
  });
}

/** The hello of an authenticated node of this broker, or why there is none. */
export type Trial =
  | { readonly hello: PeerHello }
  | { readonly hello: null; readonly text: string; readonly isDistrust: boolean };

/**
 * Finds out which node answers at an address. The handshake ends before this node's proof, so that neither side judges
 * a meeting. Never rejects.
 */
export async function tryHandshake(ports: DialPorts, address: Address): Promise<Trial> {
  let answer: PeerHello | null = null;
  let isDistrust = false;
  const validate: ValidatePeer = (hello, connection) => {
    const refusal = authenticate(hello, connection, ports);
    if (refusal === null) answer = hello;
    isDistrust = refusal !== null;
    return refusal ?? endOfTrial;
  };
  // `validate` refuses every node, so the attempt always fails.
  const error = (await dialChannel(ports, address, 'sessions', validate).catch((thrown: Error) => thrown)) as Error;
  if (answer !== null) return { hello: answer };
  isDistrust ||= error instanceof NetworkError && error.code === 'untrusted';
  return { hello: null, text: error.message, isDistrust };
}

const endOfTrial: HelloRefusal = { code: 'not-ready', text: 'the trial is over' };
const connectionClosed = 'the connection was closed before the channel was accepted';
