import { hostOf } from '@lockstep/kernel';

import { isStreamByPolicy } from '../../model/stream-rules.ts';
import { Cost } from '../../state/limits/cost-account.ts';
import { overheadBytesOf } from '../../state/limits/costs.ts';
import type { Queue } from '../../state/queues/queue.ts';
import { quotaOf, costOfOwner, resourcesOf, streamShare } from '../limits/quotas.ts';
import type { Owner, Resource } from '../limits/quotas.ts';
import { findFirstNewer } from '../limits/excess-messages.ts';
import type { MasterPorts } from '../master-ports.ts';

const hourMs = 3_600_000;

/**
 * Lockstep's client declares the stream for the states of a queue's jobs with this name and these limits (ADR 0051).
 */
const declared = { suffix: '.job-states', ageMs: 7 * 24 * hourMs, bytes: 128 * 1024 * 1024 } as const;
/** States that are younger than this are never removed to make room. */
const keptMs = hourMs;
/**
 * The states may take this part of the room that other messages leave. The rest is a reserve for bursts, and keeps a
 * broker without other streams below the alarm `streams-full`.
 */
const roomShare = 0.75;
/** When the states take more than this part of the room, SENDs are about to be refused. */
const urgentShare = 0.95;
/**
 * Small streams keep this part of the room together in any case, since it would put off a refusal only for a moment.
 */
const sparedShare = 0.02;
/** Messages that one call of `findExcess` walks over. */
const foundAtOnceMax = 16_000;

/** A stream that must *yield*, which here means to give up its oldest states, while `findExcess` takes them. */
interface YieldingStream {
  readonly queue: Queue;
  /** The amount of the resource that its remaining messages take. */
  amount: number;
  /** The position of the last message that is taken. */
  through: number;
}

/**
 * Lockstep's client records the states of jobs in streams. This class finds the oldest of these states that must be
 * removed, so that they fill neither the share of all streams nor a virtual host (ADR 0060). It considers only the
 * streams that still have the client's default limits (`declared`).
 *
 * It only calculates, and `StreamTrimmer` removes the states. For example, streams have a quota of 1,000 MB, and other
 * streams take 200 MB. The *room* for states is then 800 MB, of which they may fill 600 MB (`roomShare`). If two
 * streams of states have 700 MB and 100 MB, the larger one gives up its oldest 200 MB.
 */
export class JobStateStreams {
  readonly #ports: MasterPorts;
  /** The streams of states that have messages and may yield, by virtual host. No set is empty. */
  readonly #namesByHost = new Map<string, Set<string>>();
  /** The result of the running `findExcess`, and the number of its messages. */
  #excess = new Map<string, number>();
  #found = 0;

  constructor(ports: MasterPorts) {
    this.#ports = ports;
  }

  get isEmpty(): boolean {
    return this.#namesByHost.size === 0;
  }

  /** Call it for each stream that has begun or ended, has got or lost all messages, or has a new policy. */
  note(name: string): void {
    if (!name.endsWith(declared.suffix)) return;
    const host = hostOf(name);
    const names = this.#namesByHost.get(host) ?? new Set<string>();
    if (this.#findYielding(name) === null) names.delete(name);
    else names.add(name);
    if (names.size === 0) this.#namesByHost.delete(host);
    else this.#namesByHost.set(host, names);
  }

  /**
   * Returns for each stream the position up to which its messages must be removed. A large excess needs several calls.
   */
  findExcess(): Map<string, number> {
    const { options } = this.#ports;
    [this.#excess, this.#found] = [new Map(), 0];
    for (const [name, streams] of this.#namesByHost) {
      const maxBytes = options.hostBytesMax(name);
      if (maxBytes !== Infinity) this.#relieve({ kind: 'host', name, maxBytes }, [streams]);
    }
    this.#relieve({ kind: 'streams', share: streamShare }, this.#namesByHost.values());
    return this.#excess;
  }

  /**
   * Returns the queue if its states may be removed to make room. Null: the queue is empty, or is not a stream with the
   * client's default limits.
   */
  #findYielding(name: string): Queue | null {
    const { state, options } = this.#ports;
    const queue = state.queues.get(name);
    if (queue?.isStream !== true || queue.list.length === 0 || isStreamByPolicy(options, name)) return null;
    const { retain, retainFor, retainBytes } = options.policyOf(name);
    return retain === 0 && retainFor === declared.ageMs && retainBytes === declared.bytes ? queue : null;
  }

  /**
   * Adds to `#excess` the states that the owner has no room for. `groups`: the names of the owner's streams of states.
   */
  #relieve(owner: Owner, groups: Iterable<ReadonlySet<string>>): void {
    const { state, options } = this.#ports;
    const own = costOfOwner(state.costs, owner);
    let streams: readonly { readonly queue: Queue; readonly cost: Cost }[] | null = null;
    for (const resource of resourcesOf(owner)) {
      const quota = quotaOf(options, owner, resource, own[resource], state.costs.all);
      // The messages of a stream take no heap.
      if (resource === 'heapBytes' || own[resource] <= roomShare * quota) continue;
      streams ??= [...groups]
        .flatMap((names) => [...names].flatMap((name) => this.#findYielding(name) ?? []))
        .map((queue) => ({ queue, cost: costOfMessages(queue) }));
      const ofStates = streams.reduce((sum, { cost }) => sum + cost[resource], 0);
      const room = quota - (own[resource] - ofStates);
      // If other messages fill the quota by themselves, removing job states would not let any SEND pass, so none are
      // removed.
      if (room <= 0) continue;
      const yielding = streams.map(({ queue, cost }) => ({ queue, amount: cost[resource], through: 0 }));
      this.#shareRoom(
        yielding.toSorted((one, other) => other.amount - one.amount),
        resource,
        room,
      );
    }
  }

  /**
   * Takes the excess from the streams, which are sorted by falling size. Each keeps an equal share, unless the states of
   * the last hour, which cannot be taken, are about to fill the room.
   */
  #shareRoom(streams: readonly YieldingStream[], resource: Resource, room: number): void {
    const equalShare = (roomShare * room) / streams.length;
    const large = streams.filter(({ amount }) => amount > equalShare);
    const small = streams.slice(large.length);
    const take = (from: readonly YieldingStream[], excess: number, keptEach: number): void => {
      let left = excess;
      for (const stream of from) {
        if (left <= 0) return;
        left -= this.#takeOldest(stream, resource, Math.min(left, stream.amount - keptEach));
      }
    };
    // Each call sees the amounts that the one before has left. The arguments are the excess, and what each stream
    // keeps.
    take(large, sumOf(streams) - roomShare * room, equalShare);
    take(large, sumOf(streams) - urgentShare * room, 0);
    take(small, Math.min(sumOf(streams) - urgentShare * room, sumOf(small) - sparedShare * room), 0);
  }

  /** Adds the oldest messages of the stream to the result, up to that amount of the resource. Returns their amount. */
  #takeOldest(stream: YieldingStream, resource: Resource, amount: number): number {
    const { queue } = stream;
    const { state, options, now } = this.#ports;
    const { name, list } = queue;
    const policy = { ...options.policyOf(name), retainFor: keptMs };
    const firstKept = findFirstNewer(state.messages.streams, queue, policy, now());
    const taken = new Cost();
    const overheadBytes = overheadBytesOf(name);
    let { through } = stream;
    while (taken[resource] < amount && this.#found < foundAtOnceMax && list.findFrom(through + 1)) {
      if (list.position >= firstKept) break;
      through = list.position;
      taken.addMessages(1, list.size, overheadBytes, 0);
      this.#found++;
    }
    if (through > (this.#excess.get(name) ?? 0)) this.#excess.set(name, through);
    stream.through = through;
    stream.amount -= taken[resource];
    return taken[resource];
  }
}

function sumOf(streams: readonly YieldingStream[]): number {
  return streams.reduce((sum, { amount }) => sum + amount, 0);
}

function costOfMessages({ name, list, bytes }: Queue): Cost {
  const cost = new Cost();
  cost.addMessages(list.length, bytes, overheadBytesOf(name), 0);
  return cost;
}
