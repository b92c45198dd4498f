import { assert } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';

/**
 * The members of the cluster and their roles. A configuration is in use as soon as its entry is in the log, committed
 * or not (Raft §6, thesis §4.1); a truncation restores the previous one. No list contains a member twice, and the order
 * has no meaning.
 */
export interface Configuration {
  /**
   * Members that vote and count towards majorities. Empty only in a node that does not know its cluster yet, and waits
   * for a leader to contact it.
   */
  readonly voters: readonly NodeId[];
  /**
   * In a joint configuration (thesis §4.3): the voters before the change. Every decision then needs a majority of these
   * and a majority of `voters`. Otherwise empty.
   */
  readonly votersOutgoing: readonly NodeId[];
  /** The voters to be, once all learners among them have caught up. Empty if no change of voters is pending. */
  readonly votersNext: readonly NodeId[];
  /** Members that receive the log without voting. None of them is in `voters` or `votersOutgoing`. */
  readonly learners: readonly NodeId[];
  /**
   * Learners that stay learners: they get only committed entries, and nothing waits for them. In a joint configuration
   * also the outgoing voters that will be such learners. Left out: there are none.
   */
  readonly standby?: readonly NodeId[];
  /** Members of any role that have no state machine. They vote like others, but never lead visibly. */
  readonly witnesses: readonly NodeId[];
  /** Addresses at which members accept connections from each other, `host:port`. The node does not interpret them. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The feature level in use, which the driver defines. It never falls. */
  readonly level: number;
}

/** A configuration and the index of its entry; 0: the founding configuration. */
export interface ConfigurationAt {
  readonly index: number;
  readonly configuration: Configuration;
}

/** A configuration in which all of these members vote, without learners or witnesses. */
export function configurationOf(voters: readonly NodeId[]): Configuration {
  return {
    voters,
    votersOutgoing: [],
    votersNext: [],
    learners: [],
    witnesses: [],
    addresses: {},
    level: 1,
  };
}

/** All members, each once, ordered by their ids as strings. */
export function membersOf({ voters, votersOutgoing, learners }: Configuration): readonly NodeId[] {
  return [...new Set([...voters, ...votersOutgoing, ...learners])].toSorted();
}

/** The members that are standby members now. */
export function standbyOf({ standby = [], learners }: Configuration): readonly NodeId[] {
  return standby.filter((id) => learners.includes(id));
}

/** Replaces `standby`, which is left out if it is empty. */
export function withStandby(
  { standby: _replaced, ...others }: Configuration,
  standby: readonly NodeId[],
): Configuration {
  return standby.length === 0 ? others : { ...others, standby };
}

export function isJoint({ votersOutgoing }: Configuration): boolean {
  return votersOutgoing.length > 0;
}

/** Whether a correct leader could have created the configuration. Input from the network or the disk may fail this. */
export function isConfiguration(configuration: Configuration): boolean {
  const { voters, votersOutgoing, votersNext, learners, witnesses, standby = [], addresses, level } = configuration;
  const members = new Set(membersOf(configuration));
  const lists = [voters, votersOutgoing, votersNext, learners, witnesses, standby];
  const isUnique = lists.every((list) => new Set(list).size === list.length);
  const isKnown = [...votersNext, ...witnesses, ...standby, ...Object.keys(addresses)].every((id) =>
    members.has(id as NodeId),
  );
  const isDisjoint =
    learners.every((id) => !voters.includes(id) && !votersOutgoing.includes(id)) &&
    standby.every((id) => !voters.includes(id) && !votersNext.includes(id));
  return voters.length > 0 && isUnique && isKnown && isDisjoint && Number.isSafeInteger(level) && level >= 1;
}

/**
 * Decides whether a majority agrees. A joint configuration needs two majorities, each counted separately (thesis §4.3).
 * Abstaining members count in the size of a majority but never agree; the caller's `test` must return false for them.
 */
export class Majorities {
  readonly #halves: readonly (readonly NodeId[])[];
  /** Reused by all counts. */
  readonly #values: number[] = [];

  constructor({ voters, votersOutgoing }: Configuration) {
    this.#halves = votersOutgoing.length > 0 ? [voters, votersOutgoing] : [voters];
  }

  /** Whether the member votes in either half. */
  includes(id: NodeId): boolean {
    return this.#halves.some((half) => half.includes(id));
  }

  /** Whether a majority passes the test. False if there are no voters. */
  agree(test: (id: NodeId) => boolean): boolean {
    for (const half of this.#halves) {
      let count = 0;
      for (const id of half) if (test(id)) count += 1;
      if (count <= half.length / 2) return false;
    }
    return true;
  }

  /** The greatest value that a majority has reached; 0 if there are no voters. */
  reached(valueOf: (id: NodeId) => number): number {
    const values = this.#values;
    let least = Number.MAX_SAFE_INTEGER;
    for (const half of this.#halves) {
      // An insertion sort, greatest first: there are few voters, and this runs for every reply.
      for (let count = 0; count < half.length; count++) {
        const value = valueOf(half[count]!);
        let at = count;
        for (; at > 0 && values[at - 1]! < value; at--) values[at] = values[at - 1]!;
        values[at] = value;
      }
      least = Math.min(least, half.length === 0 ? 0 : values[half.length >> 1]!);
    }
    return least;
  }
}

/**
 * The configurations in the log, from the newest one that the snapshot covers to the one in use. The last one is in
 * use, committed or not (thesis §4.1).
 */
export class Configurations {
  /** Oldest first, never empty. */
  readonly #list: ConfigurationAt[];
  readonly #onChange: (inUse: ConfigurationAt) => void;

  /**
   * `recovered`: oldest first. If the snapshot holds no configuration, `founding` is put before the recovered ones,
   * because a truncation may remove them all. `onChange` is called whenever another configuration may have come into
   * use.
   */
  constructor(
    founding: Configuration,
    recovered: readonly ConfigurationAt[],
    snapshotIndex: number,
    onChange: (inUse: ConfigurationAt) => void,
  ) {
    const fromSnapshot = recovered.length > 0 && recovered[0]!.index <= snapshotIndex;
    this.#list = fromSnapshot ? [...recovered] : [{ index: 0, configuration: founding }, ...recovered];
    this.#onChange = onChange;
  }

  /** The configuration in use. */
  get current(): ConfigurationAt {
    return this.#list.at(-1)!;
  }

  /**
   * The newest configuration at or before `index`, which a snapshot at `index` must contain. `index` must not be below
   * the newest snapshot.
   */
  at(index: number): ConfigurationAt {
    return this.#list.findLast((one) => one.index <= index) ?? this.#list[0]!;
  }

  /**
   * The oldest configuration with voters; null while it may be uncommitted. On a node that has joined an existing
   * cluster, the list begins with a configuration without voters, because the node does not know the founding members.
   * A configuration that has a successor is committed even above `commitIndex`: a leader appends a configuration only
   * when the previous one is committed.
   */
  oldestCommitted(commitIndex: number): ConfigurationAt | null {
    const oldest = this.#list.find((one) => one.configuration.voters.length > 0) ?? this.current;
    return oldest.index <= commitIndex || oldest !== this.current ? oldest : null;
  }

  append(configuration: ConfigurationAt): void {
    this.#list.push(configuration);
    this.#onChange(configuration);
  }

  /** Committed entries are never truncated, so at least one configuration remains. */
  truncateFrom(index: number): void {
    while (this.#list.length > 1 && this.#list.at(-1)!.index >= index) this.#list.pop();
    this.#onChange(this.current);
  }

  /**
   * Resets the list after a snapshot has replaced the log. null: the snapshot has no configuration, so the founding one
   * is still in use.
   */
  reset(configuration: ConfigurationAt | null): void {
    this.#list.splice(0, this.#list.length, configuration ?? this.#list[0]!);
    this.#onChange(this.current);
  }

  /** Drops the configurations that a snapshot at `index` makes obsolete. */
  dropBelow(index: number): void {
    while (this.#list.length > 1 && this.#list[1]!.index <= index) this.#list.shift();
  }

  /** `lastIndex`: the end of the log. */
  checkInvariants(lastIndex: number): void {
    let previous = -1;
    for (const { index, configuration } of this.#list) {
      assert(index > previous && index <= lastIndex, 'configurations are in the order of their entries');
      assert(index === 0 || isConfiguration(configuration), 'the log holds only valid configurations');
      previous = index;
    }
  }
}
