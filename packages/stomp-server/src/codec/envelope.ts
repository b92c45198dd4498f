// The bits of a message's *envelope*. This byte is stored with the message, and says how its SEND was written.
// The highest bit is `datedExpiryBit` of `core`.
import type { StompVersion } from './escaping.ts';
import type { Frame } from './frame.ts';

/** The two lowest bits are an index into this list: the version whose escaping the header block uses. */
const versions: readonly StompVersion[] = ['1.0', '1.1', '1.2'];
const versionBits = 3;
const contentLengthBit = 4;
const timestampBit = 8;
/** Versions up to 0.4.0 store this bit and pass it on without reading it. */
const declaredAddressBit = 16;

/** The envelope of a SEND, whose own `timestamp` is forwarded. `hasDeclaredAddress`: see `isSentToDeclaredQueue`. */
export function envelopeOfSend(frame: Frame, hasDeclaredAddress: boolean = false): number {
  const address = hasDeclaredAddress ? declaredAddressBit : 0;
  const timestamp = frame.header('timestamp') === undefined ? 0 : timestampBit;
  return envelopeOfVersion(frame.version, frame.hasContentLength) | address | timestamp;
}

/** The envelope of a header block in the escaping of that version. */
export function envelopeOfVersion(version: StompVersion, hasContentLength: boolean): number {
  return (version === '1.2' ? 2 : version === '1.1' ? 1 : 0) | (hasContentLength ? contentLengthBit : 0);
}

/** The envelope after its header block was changed to the escaping of that version. */
export function withVersion(envelope: number, version: StompVersion): number {
  return (envelope & ~versionBits) | envelopeOfVersion(version, false);
}

/** The version whose escaping the message's header block uses. */
export function versionOf(envelope: number): StompVersion {
  return versions[envelope & versionBits] ?? '1.2';
}

/** Whether the SEND had a content-length. */
export function hasCountedBody(envelope: number): boolean {
  return (envelope & contentLengthBit) !== 0;
}

/** Whether the SEND had a `timestamp`, which replaces the broker's in MESSAGE. */
export function hasOwnTimestamp(envelope: number): boolean {
  return (envelope & timestampBit) !== 0;
}

/** Whether the SEND had the destination `/amq/queue/NAME`. */
export function isSentToDeclaredQueue({ envelope }: { readonly envelope: number }): boolean {
  return (envelope & declaredAddressBit) !== 0;
}
