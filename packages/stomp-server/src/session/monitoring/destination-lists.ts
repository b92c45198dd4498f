import type { ManagementSource, NameChanges } from '@lockstep/core';
import { destinationLists, hostOf, plainName, quoteForError } from '@lockstep/kernel';

import type { Frame } from '../../codec/index.ts';
import { FrameError, missingHeader } from '../frame-error.ts';
import type { SessionContext } from '../session-context.ts';

interface FollowedList {
  readonly id: string;
  readonly kind: keyof typeof destinationLists;
}

/** Each list can keep a copy of all names alive. */
const listsMax = 16;
const noBody = new Uint8Array(0);

/** Null: the destination is not the name of such a list. */
export function listedKindOf(destination: string | undefined): FollowedList['kind'] | null {
  return destination === destinationLists.queue ? 'queue' : destination === destinationLists.topic ? 'topic' : null;
}

/**
 * The subscriptions that list the queues or topics that the user may see, and then their changes. The RECEIPT follows
 * those that exist. Their MESSAGE frames are not messages of the broker: they have no window, and need no ACK.
 */
export class DestinationLists {
  readonly #context: SessionContext;
  readonly #source: ManagementSource;
  readonly #byId = new Map<string, FollowedList>();

  constructor(context: SessionContext, source: ManagementSource) {
    this.#context = context;
    this.#source = source;
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  /** `isIdInUse`: whether a subscription of any kind has that id. */
  subscribe(frame: Frame, kind: FollowedList['kind'], isIdInUse: (id: string) => boolean): FrameError | null {
    const destination = destinationLists[kind];
    const id = frame.header('id') ?? (frame.version === '1.0' ? destination : undefined);
    if (id === undefined) return missingHeader('SUBSCRIBE', 'id', frame.version);
    if (this.#context.restricted !== null)
      return new FrameError({ code: 'forbidden', message: `SUBSCRIBE: ${destination} is closed to restricted users` });
    if (isIdInUse(id)) {
      const message = `SUBSCRIBE: subscription id ${quoteForError(id)} is already in use`;
      return new FrameError({ code: 'invalid-frame', message });
    }
    if (this.#byId.size >= listsMax) {
      const message = `SUBSCRIBE: a connection may follow ${listsMax} lists of destinations`;
      return new FrameError({ code: 'limit-reached', message, hint: 'End those that it no longer needs.' });
    }
    const list = { id, kind };
    this.#byId.set(id, list);
    const listExisting = (): Promise<null> => new Promise((resolve) => void this.#follow(list, () => resolve(null)));
    return this.#context.requests.add(frame, destination, id.length, listExisting);
  }

  unsubscribe(frame: Frame, id: string): null {
    this.#byId.delete(id);
    return this.#context.writeReceiptInOrder(frame);
  }

  /** `onListed` is called at least once: when the client has the existing destinations, or the list has ended. */
  async #follow(list: FollowedList, onListed: () => void): Promise<void> {
    const { requests, events } = this.#context;
    for await (const { changes, isComplete } of this.#source.followNames(list.kind)) {
      if (requests.isStopped || this.#byId.get(list.id) !== list) break;
      if (isComplete) onListed();
      else await events.writeUnrequested?.(() => this.#write(list, changes));
    }
    onListed();
  }

  #write({ id, kind }: FollowedList, changes: NameChanges['changes']): void {
    const { writer, broker } = this.#context;
    for (const [name, exists] of changes) {
      if (hostOf(name) !== broker.host || !this.#context.permits('see', plainName(name))) continue;
      writer.begin('MESSAGE');
      writer.header('message-id', 'destination');
      writer.header('subscription', id);
      writer.header('destination', destinationLists[kind]);
      writer.header(exists ? 'lockstep-added' : 'lockstep-removed', plainName(name));
      writer.end(noBody);
    }
  }
}
