// The first frame of each side is a WireFormatInfo with its offers. An encoding is used only if both offer it, and of
// two numbers the smaller applies.
import { MalformedData } from '../codec/data-reader.ts';
import { decodePrimitiveMap, encodePrimitiveMap } from '../codec/primitive-map.ts';
import type { Draft, Structure } from '../codec/layouts.ts';
import type { Primitive } from '../codec/primitive-map.ts';

export const wireVersion = 12;
export const wireMagic: Buffer = Buffer.from('ActiveMQ');

/**
 * The client leaves a broker that has been silent for two to three times the smaller of the two offers. With its own
 * 30 s, it would stay with a frozen node for more than a minute.
 */
const offeredInactivityMs = 5000;
/** The client begins to send keep-alives, and to expect them, after the smaller of the two offers. */
const offeredFirstCheckMs = 1000;

export interface ClientOffer {
  readonly version: number;
  /** How long the client may be silent: what it has offered itself, so that it survives a long pause. 0: for ever. */
  readonly silenceMsMax: number;
  /** The client must get something in each interval of this length. 0: it does not check. */
  readonly expectsEveryMs: number;
  readonly jmsPackage: 'javax.jms' | 'jakarta.jms';
  /**
   * The client is one for Java, which shows the text of a message's id to its application. These name their release, or
   * at least offer the cache, which the others lack.
   */
  readonly showsIdText: boolean;
}

/** @throws MalformedData */
export function readClientOffer({ magic, version, options: encoded }: Structure<'WireFormatInfo'>): ClientOffer {
  if (!magic.equals(wireMagic)) throw new MalformedData('the first frame lacks the mark of OpenWire');
  const options = encoded === null ? null : decodePrimitiveMap(encoded);
  const inactivity = options?.get('MaxInactivityDuration');
  const inactivityMs = inactivity?.type === 'long' ? Math.min(Math.max(Number(inactivity.value), 0), 2 ** 31) : 0;
  const release = options?.get('ProviderVersion');
  // ActiveMQ 6 has moved to Jakarta's names.
  const isJakarta = release?.type === 'string' && Number.parseInt(release.value, 10) >= 6;
  return {
    version,
    silenceMsMax: inactivityMs === 0 ? 0 : Math.max(inactivityMs, 2 * offeredFirstCheckMs),
    expectsEveryMs: Math.min(inactivityMs, offeredInactivityMs),
    jmsPackage: isJakarta ? 'jakarta.jms' : 'javax.jms',
    showsIdText: release !== undefined || options?.get('CacheEnabled')?.value === true,
  };
}

/**
 * The broker's offer. It names no limit for frames: the client would apply that to deliveries too, and would lose its
 * connection with each message that a node with a higher limit has accepted.
 */
export function brokerOffer(version: string): Draft<'WireFormatInfo'> {
  const off = { type: 'boolean', value: false } as const;
  const options = new Map<string, Primitive>([
    ['TightEncodingEnabled', off],
    ['CacheEnabled', off],
    ['SizePrefixDisabled', off],
    ['StackTraceEnabled', off],
    ['TcpNoDelayEnabled', { type: 'boolean', value: true }],
    ['MaxInactivityDuration', { type: 'long', value: BigInt(offeredInactivityMs) }],
    // The protocol has this spelling.
    ['MaxInactivityDurationInitalDelay', { type: 'long', value: BigInt(offeredFirstCheckMs) }],
    ['MaxFrameSize', { type: 'long', value: 2n ** 63n - 1n }],
    ['ProviderName', { type: 'string', value: 'Lockstep' }],
    ['ProviderVersion', { type: 'string', value: version }],
  ]);
  return { kind: 'WireFormatInfo', magic: wireMagic, version: wireVersion, options: encodePrimitiveMap(options) };
}
