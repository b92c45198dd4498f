import { assert, compareNames, hostOf, isRetainedQueue } from '@lockstep/kernel';
import type { ByteReader } from '@lockstep/kernel';

import { readDeclaration } from '../../model/commands/declarations.ts';
import type { DestinationNames } from '../../model/commands/destination-names.ts';
import { streamChange } from '../../model/commands/streams.ts';
import { endedTopicOf, isSameDeclaration, declarationKey } from '../../model/declaration-encoding.ts';
import { definesQueue, isTopicSource } from '../../model/declarations.ts';
import type { Declaration } from '../../model/declarations.ts';
import { splitComposite } from '../../model/destinations/composite.ts';
import type { Stored } from './declarations.ts';
import type { ReplicatedState } from '../replicated-state.ts';
import {
  addStream,
  beginStreams,
  endRetention,
  noteCollectorChange,
  recordStream,
  removeStream,
  trimStream,
} from '../streams/stream-changes.ts';

/**
 * The number of removed virtual hosts that the state remembers. The history of the queues needs a removal for one day,
 * and far fewer hosts are removed in that time.
 */
const hostRemovalsMax = 10_000;

/** Applies `bind`, whose type has been read. */
export function applyBind(state: ReplicatedState, names: DestinationNames, position: number, input: ByteReader): void {
  const usedMs = input.number();
  const declaration = readDeclaration(input, names);
  const known = state.declarations.get(declarationKey(declaration));
  // A further claim keeps the full name, and so the messages. Its new position voids the deletions that are in flight.
  if (known?.kind === 'temporary' && declaration.kind === 'temporary')
    return state.declarations.set({ ...declaration, queue: known.queue }, position, usedMs);
  if (known !== undefined) {
    // Collectors with the same key differ only in their time to live, so the demand for their topic goes on.
    // Claims with the same key differ only in their groups, and their order says who owns the subscription.
    const isUpdate = known.kind === declaration.kind && (known.kind === 'collector' || known.kind === 'durable-owner');
    const isKept = isUpdate || isSameDeclaration(known, declaration);
    if (isKept) return state.declarations.set(declaration, known.position, usedMs);
    removeDeclaration(state, known);
  }
  noteChangedDemand(state, declaration);
  state.declarations.set(declaration, position, usedMs);
  recordStream(state, declaration, position);
  if (declaration.kind === 'stream') addStream(state, declaration.queue, usedMs);
  else if (declaration.kind === 'collector') noteCollectorChange(state, declaration.queue, true);
}

/** Applies `unbind`, whose type has been read. */
export function applyUnbind(state: ReplicatedState, names: DestinationNames, input: ByteReader): void {
  const declaredAt = input.number();
  const known = state.declarations.get(names.read(input));
  if (known?.position !== declaredAt) return;
  removeDeclaration(state, known);
  if (known.kind === 'stream') removeStream(state, known.queue);
  else if (known.kind === 'binding' && isRetainedQueue(known.queue)) endRetention(state, known.queue);
  else if (known.kind === 'collector') noteCollectorChange(state, known.queue, false);
}

/** Removes what remains of a virtual host after its queues, so that a later host of that name starts empty. */
export function forgetHost(state: ReplicatedState, host: string, position: number): void {
  noteRemoval(state, host, position);
  state.duplicateIds.forgetHost(host);
  for (const key of state.committedTopicIds.keys()) if (hostOf(key) === host) state.committedTopicIds.delete(key);
  const left = [...state.declarations.all()].filter(({ kind, queue }) => {
    return (kind === 'expiry' || kind === 'stream' || kind === 'temporary') && hostOf(queue) === host;
  });
  // The declarations are sorted, because `all` lists them in a different order on each replica.
  for (const stored of left.toSorted((one, other) => compareNames(one.key, other.key))) {
    removeDeclaration(state, stored);
    if (stored.kind === 'stream') removeStream(state, stored.queue);
  }
}

function noteRemoval({ accounts, hostRemovals }: ReplicatedState, host: string, position: number): void {
  // Snapshots can hold removals only from feature level 5 on. The accounts begin at that level, so they show whether
  // the log has reached it.
  if (!accounts.isEnabled) return;
  hostRemovals.delete(host);
  hostRemovals.set(host, position);
  if (hostRemovals.size > hostRemovalsMax) hostRemovals.delete(hostRemovals.keys().next().value!);
}

function removeDeclaration(state: ReplicatedState, stored: Stored): void {
  const { declarations, links } = state;
  declarations.delete(stored.key);
  noteChangedDemand(state, stored);
  const topic = endedTopicOf(stored);
  if (declarations.hasEnded(topic)) links.noteEndedTopic(topic);
  if (stored.kind === 'temporary') state.temporaryQueues.deleteQueue(stored.queue);
  if (!definesQueue(stored)) return;
  const queue = state.queues.get(stored.queue);
  while (queue?.list.findFrom(0) === true) state.messages.dropFound(queue, 'deleted');
  state.accounts.end(stored.queue);
}

/**
 * Tells the links that the demand has changed for the declaration's topics and for its queue: once a queue is bound,
 * this broker asks other brokers for the topics instead of the queue's messages.
 */
function noteChangedDemand({ links }: ReplicatedState, declaration: Declaration): void {
  const topics = isTopicSource(declaration) ? splitComposite(declaration.topic) : [];
  for (const name of [...topics, declaration.queue]) links.changes?.changedDemand.add(name);
}

/** Applies a `streams` command, whose type has been read. */
export function applyStreamChange(
  state: ReplicatedState,
  names: DestinationNames,
  position: number,
  input: ByteReader,
): void {
  const change = input.byte();
  switch (change) {
    case streamChange.begin:
      return beginStreams(state);
    case streamChange.time:
      return state.messages.streams.advance(position, input.number());
    case streamChange.trim:
      return trimStream(state, names.read(input), input.number(), input.byte() === 1 ? 'expired' : 'displaced');
    case streamChange.dropEmpty:
      return dropEmpty(state, names.read(input));
    default:
      assert(false, `the command at ${position} has the unknown change ${change} of a stream`);
  }
}

function dropEmpty(state: ReplicatedState, name: string): void {
  const { declarations, messages, copies, transactions } = state;
  const queue = state.queues.get(name);
  const binding = declarations.bindingOf(name);
  if (binding === undefined || (queue?.list.length ?? 0) > 0 || copies.countFor(name) > 0) return;
  // An incomplete transaction may have a message that is already routed to this stream.
  if (transactions.unsequenced.length > 0 || [...state.sequences.values()].some(({ parts }) => parts.length > 0))
    return;
  removeDeclaration(state, binding);
  messages.streams.forget(name);
  if (queue !== undefined) messages.directory.drop(queue);
}
