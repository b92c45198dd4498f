import type { ConnectCredentials, Access } from '@lockstep/core';
import { quoteForError, describeUser } from '@lockstep/kernel';
import { FrameError } from './frame-error.ts';
import type { Frame, StompVersion, FrameWriter } from '../codec/index.ts';
import type { HeartBeat } from '../connection/heart-beats.ts';
import type { StompLimits } from './limits.ts';

const clientIdBytesMax = 255;

/** The parsed CONNECT frame. */
export interface ConnectRequest {
  readonly version: StompVersion;
  readonly heartBeat: HeartBeat;
  readonly claim: ConnectCredentials;
  /** Must be unique among the connections of the logical broker; null if the client requests none. */
  readonly clientId: string | null;
  /** The name of the link if the client is another logical broker; otherwise null. */
  readonly link: string | null;
  readonly receipt: string | undefined;
  /** ActiveMQ and Artemis return it in CONNECTED. */
  readonly requestId: string | undefined;
  /** The client asks that a refused frame does not close the connection. */
  readonly continuesAfterRefusals: boolean;
}

/** STOMP 1.2, CONNECT or STOMP Frame: the first frame of a connection. */
export function readConnect(frame: Frame): ConnectRequest | FrameError {
  const { command } = frame;
  if (command !== 'CONNECT' && command !== 'STOMP') {
    return new FrameError({
      code: 'invalid-frame',
      message: `${command}: not connected`,
      hint: 'The first frame must be CONNECT or STOMP.',
    });
  }
  const version = negotiateVersion(frame.header('accept-version'));
  if (version instanceof FrameError) return version;
  const heartBeat = negotiateHeartBeat(frame.header('heart-beat'), version);
  if (heartBeat instanceof FrameError) return heartBeat;
  const clientId = frame.header('client-id') ?? '';
  if (Buffer.byteLength(clientId) > clientIdBytesMax) {
    return new FrameError({
      code: 'invalid-frame',
      message: `${command}: client-id longer than ${clientIdBytesMax} bytes: ${quoteForError(clientId)}`,
    });
  }
  // Clients without a login may send both headers with empty values.
  const login = frame.header('login') || undefined;
  const passcode = login === undefined && frame.header('passcode') === '' ? undefined : frame.header('passcode');
  const link = frame.header('lockstep-link') ?? null;
  const ofLink = link !== null && { link, isHostExact: frame.header('lockstep-exact-host') === 'true' };
  const claim: ConnectCredentials = { login, passcode, host: frame.header('host'), ...ofLink };
  return {
    version,
    heartBeat,
    claim,
    clientId: clientId === '' ? null : clientId,
    link,
    receipt: frame.header('receipt'),
    requestId: frame.header('request-id'),
    continuesAfterRefusals: frame.header('on-refusal')?.trim().toLowerCase() === 'continue',
  };
}

/** Why the client may not open a link; null if it may. */
export function refuseLink({ version }: ConnectRequest, access: Access, takesLinks: boolean): FrameError | null {
  if (!takesLinks)
    return new FrameError({ code: 'unsupported', message: 'CONNECT: lockstep-link: this broker takes no links' });
  if (version !== '1.2')
    return new FrameError({ code: 'unsupported', message: 'CONNECT: lockstep-link: links speak STOMP 1.2' });
  if (access.mayLink) return null;
  return new FrameError({
    code: 'forbidden',
    message: `CONNECT: lockstep-link: ${describeUser(access.user)} may not act as a link${access.restriction ? ', because it is restricted' : ''}`,
    hint: 'Its user needs `link: true` in `users` of the configuration, and must not be restricted.',
  });
}

const VERSIONS: readonly StompVersion[] = ['1.2', '1.1', '1.0'];

/**
 * STOMP 1.1 and 1.2, Protocol Negotiation: selects the highest common version. A CONNECT without the header is of 1.0.
 */
function negotiateVersion(accepted: string | undefined): StompVersion | FrameError {
  if (accepted === undefined) return '1.0';
  const theirs = accepted.split(',').map((version) => version.trim());
  const version = VERSIONS.find((ours) => theirs.includes(ours));
  if (version !== undefined) return version;
  return new FrameError({
    code: 'unsupported',
    message: `CONNECT: no common version: the client accepts ${quoteForError(accepted)}`,
    hint: 'Supported protocol versions are 1.0, 1.1 and 1.2.',
    headers: [['version', '1.0,1.1,1.2']],
  });
}

const NO_HEART_BEAT: HeartBeat = { sendMs: 0, receiveMs: 0 };

const heartBeatMsMin = 100;

/**
 * STOMP 1.2, Heart-beating. The broker adopts the client's intervals, with a minimum of 100 ms. 1.0 has no heart-beats.
 */
function negotiateHeartBeat(requested: string | undefined, version: StompVersion): HeartBeat | FrameError {
  if (requested === undefined || version === '1.0') return NO_HEART_BEAT;
  const match = /^ *(\d{1,15}) *, *(\d{1,15}) *$/.exec(requested);
  if (match === null) {
    return new FrameError({
      code: 'invalid-frame',
      message: `CONNECT: bad heart-beat: ${quoteForError(requested)}`,
      hint: 'heart-beat is two numbers of milliseconds, 0 for none: 10000,10000.',
    });
  }
  const [clientSends, clientWants] = [Number(match[1]), Number(match[2])];
  return {
    sendMs: clientWants === 0 ? 0 : Math.max(clientWants, heartBeatMsMin),
    receiveMs: clientSends === 0 ? 0 : Math.max(clientSends, heartBeatMsMin),
  };
}

/** The broker's identity in CONNECTED. */
export interface BrokerIdentity {
  /** Id of the logical broker. */
  readonly broker: string;
  /** `lockstep/<version>` */
  readonly server: string;
  /**
   * The `failover:(…)` URI for this type of listener, determined for each client. Omitted from CONNECTED if empty or
   * longer than 1,000 bytes.
   */
  readonly failover: () => string;
}

/** stompit rejects longer header lines. */
const failoverBytesMax = 1000;

/**
 * Switches the writer to the negotiated version, and writes CONNECTED. It has `heart-beat` in every version, including
 * 1.0: `0,0` states explicitly that there is none. `limits`: given to a client that continues after refusals, because
 * a larger frame would end its connection. Only such a client is told whether it may use keys (`mayUseKeys`).
 */
export function writeConnected(
  writer: FrameWriter,
  request: ConnectRequest,
  session: string,
  self: BrokerIdentity,
  limits: StompLimits | null = null,
  mayUseKeys: boolean = false,
): void {
  const { version, heartBeat } = request;
  writer.version = version;
  writer.begin('CONNECTED');
  writer.header('version', version);
  writer.header('session', session);
  writer.header('server', self.server);
  writer.header('heart-beat', `${heartBeat.sendMs},${heartBeat.receiveMs}`);
  if (request.requestId) writer.header('response-id', request.requestId);
  if (limits !== null) {
    writer.header('on-refusal', 'continue');
    writer.number('max-body-bytes', limits.bodyBytes);
    writer.number('max-header-bytes', limits.headerBytes);
    writer.number('max-headers', limits.headers);
    if (mayUseKeys) writer.header('lockstep-keys', 'true');
  }
  const failover = self.failover();
  if (Buffer.byteLength(failover) <= failoverBytesMax) writer.header('failover', failover);
  writer.end();
}
