import type { ByteReader } from '../model/commands/byte-reader.ts';
import { readDeclaration } from '../model/commands/declarations.ts';
import type { DestinationNames } from '../model/commands/destination-names.ts';
import { endedTopicOf, isSameDeclaration, declarationKey } from '../model/declaration-encoding.ts';
import { definesQueue, isTopicSource } from '../model/declarations.ts';
import type { Declaration } from '../model/declarations.ts';
import { splitComposite } from '../model/destinations/composite.ts';
import type { Stored } from './declarations.ts';
import type { ReplicatedState } from './replicated-state.ts';

/** Applies `bind`, whose type has been read. */
export function applyBind(state: ReplicatedState, names: DestinationNames, position: number, input: ByteReader): void {
  const usedMs = input.number();
  const declaration = readDeclaration(input, names);
  const known = state.declarations.get(declarationKey(declaration));
  if (known !== undefined) {
    if (isSameDeclaration(known, declaration)) return state.declarations.set(declaration, known.position, usedMs);
    remove(state, known);
  }
  noteChangedDemand(state, declaration);
  state.declarations.set(declaration, position, usedMs);
}

/** Applies `unbind`, whose type has been read. */
export function applyUnbind(state: ReplicatedState, names: DestinationNames, input: ByteReader): void {
  const declaredAt = input.number();
  const known = state.declarations.get(names.read(input));
  if (known?.position === declaredAt) remove(state, known);
}

function remove(state: ReplicatedState, stored: Stored): void {
  const { declarations, links } = state;
  declarations.delete(stored.key);
  noteChangedDemand(state, stored);
  const topic = endedTopicOf(stored);
  if (declarations.hasEnded(topic)) links.noteEndedTopic(topic);
  if (!definesQueue(stored)) return;
  const queue = state.queues.get(stored.queue);
  while (queue?.list.findFrom(0) === true) state.messages.dropFound(queue, 'deleted');
  state.accounts.end(stored.queue);
}

/** Other brokers are asked for the topics of a declared queue, and not for its messages. */
function noteChangedDemand({ links }: ReplicatedState, declaration: Declaration): void {
  const topics = isTopicSource(declaration) ? splitComposite(declaration.topic) : [];
  for (const name of [...topics, declaration.queue]) links.changes?.topics.add(name);
}
