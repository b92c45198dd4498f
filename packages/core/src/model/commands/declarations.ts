import { encodeText } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';
import { decodeDeclaration, encodeDeclaration } from '../declaration-encoding.ts';
import type { Declaration } from '../declarations.ts';
import type { ByteWriter } from './byte-writer.ts';
import type { DestinationNames } from './destination-names.ts';
import { commandType, commandVersion } from './format.ts';

/**
 * Stores a declaration. If its key has a different one, that is removed first, as by `unbind`. If it has the same one,
 * only the time of its last use changes.
 */
export function writeBind(out: ByteWriter, declaration: Declaration, usedMs: number): void {
  out.byte(commandVersion);
  out.byte(commandType.bind);
  out.number(usedMs);
  writeDeclaration(out, declaration);
}

/** Removes the declaration that was stored at `position`. If it defines a queue, the queue's messages are deleted. */
export function writeUnbind(out: ByteWriter, key: string, position: number): void {
  out.byte(commandVersion);
  out.byte(commandType.unbind);
  out.number(position);
  out.prefixed(encodeText(key));
}

/** Commands and snapshots use the same bytes. */
export function writeDeclaration(out: ByteWriter, declaration: Declaration): void {
  const { key, topic, selector, notFrom } = encodeDeclaration(declaration);
  for (const text of [key, topic, selector, notFrom]) out.prefixed(encodeText(text));
}

export function readDeclaration(input: ByteReader, names: DestinationNames): Declaration {
  const key = names.read(input);
  return decodeDeclaration(key, { topic: names.read(input), selector: names.read(input), notFrom: names.read(input) });
}
