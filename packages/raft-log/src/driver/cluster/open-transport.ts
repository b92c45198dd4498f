import type { Address, NodeId } from '@lockstep/kernel';
import type { LocalIdentity } from '../peers/peer-hello.ts';
import { PeerTransport } from '../peers/peer-transport.ts';
import type { PeerEvents } from '../peers/peer-transport.ts';
import type { ReplicatedLogOptions, ReplicatedLogSettings } from '../replicated-log-options.ts';
import { entryPayload, parseRecordsOrNull, UnknownFormatError } from '../storage/index.ts';
import type { MachineFormats } from '../types.ts';
import { entryKind } from '../../node/index.ts';
import type { Entry } from '../../node/index.ts';

/** Allowance for the envelope around one record. */
const envelopeBytesMax = 4096;

/** Combines the options that a member sends in its hellos with its current state. */
export function localIdentity(
  { broker, node, about, witness = false }: ReplicatedLogOptions,
  now: Omit<LocalIdentity, 'broker' | 'node' | 'about' | 'witness'>,
): LocalIdentity {
  return { broker, node, about, witness, ...now };
}

/**
 * Like `parseRecordsOrNull`, and checks that the state machine can read each command: a command that it could not apply
 * must not be stored.
 */
function recordParser(machine: MachineFormats | undefined): (bytes: Uint8Array) => readonly Entry[] | null {
  if (machine === undefined) return parseRecordsOrNull;
  return (bytes) => {
    const entries = parseRecordsOrNull(bytes);
    for (const entry of entries ?? []) {
      const unknown = entry.kind === entryKind.command ? machine.unknownInCommand(entryPayload(entry)) : null;
      if (unknown !== null) throw new UnknownFormatError(unknown);
    }
    return entries;
  };
}

/** Opens the listener for the other members and connects to them. Rejects with NetworkError. */
export function openTransport(
  { listen, secret, tls = null, clock, random, network, log, machine }: ReplicatedLogOptions,
  settings: ReplicatedLogSettings,
  members: { readonly local: () => LocalIdentity; readonly peers: ReadonlyMap<NodeId, Address> },
  events: PeerEvents,
): Promise<PeerTransport> {
  const { payloadBytesMax, appendBytesMax, peerBufferedBytesMax } = settings;
  return PeerTransport.open(
    {
      ...members,
      listen,
      secret,
      tls,
      clock,
      random,
      network,
      log,
      parseRecords: recordParser(machine.formats),
      frameBytesMax: payloadBytesMax + appendBytesMax + envelopeBytesMax,
      bufferedBytesMax: peerBufferedBytesMax,
    },
    events,
  );
}
