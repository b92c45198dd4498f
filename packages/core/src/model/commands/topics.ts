import { ByteReader, encodeText } from '@lockstep/kernel';
import type { Publication } from '../../protocol/messages.ts';
import type { ByteWriter } from './byte-writer.ts';
import { writeStoredMessage } from './encoder.ts';
import { commandType, commandVersion } from './format.ts';

/**
 * Stores a topic message for the queues bound to the topic. `route`: `encodeTopicRoute` in UTF-8. Each node also
 * delivers it to its subscribers. Repeated commands have no effect.
 */
export function writePublished(
  out: ByteWriter,
  publication: Pick<Publication, 'epoch' | 'number' | 'timestampMs' | 'message'>,
  route: Uint8Array,
): void {
  const { epoch, number, timestampMs, message } = publication;
  out.byte(commandVersion);
  out.byte(commandType.publishedToAll);
  out.number(epoch);
  out.number(number);
  out.byte(commandType.enqueue);
  writeStoredMessage(out, route, timestampMs, message, message.attributes);
}

/** Carries a topic message to the nodes' subscribers: the parts of its id, and then a whole `enqueue` command. */
export function writeRelayed(out: ByteWriter, publication: Publication): void {
  const { epoch, number, stored, destination, timestampMs, message } = publication;
  out.byte(commandVersion);
  out.byte(commandType.relayed);
  for (const part of [epoch, number, stored]) out.number(part);
  out.byte(commandVersion);
  out.byte(commandType.enqueue);
  writeStoredMessage(out, encodeText(destination), timestampMs, message, message.attributes);
}

const input = new ByteReader();

/** Reads the id of a `publishedToAll` or `relayed` command. `record`: the command that holds the message. */
export function readPublicationHead(
  position: number,
  command: Uint8Array,
): Pick<Publication, 'epoch' | 'number' | 'stored'> & { readonly record: Uint8Array } {
  input.start(command);
  input.skip(2);
  const [epoch, number] = [input.number(), input.number()];
  if (command[1] !== commandType.relayed) return { epoch, number, stored: position, record: command };
  const stored = input.number();
  return { epoch, number, stored, record: command.subarray(input.at) };
}
