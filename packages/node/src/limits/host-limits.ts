import type { AccessControl, Admission, Mastership, MessageTotals } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';
import type { AlarmCondition } from '../alarms/types.ts';
import { formatByteCount } from '../explain/wording.ts';
import type { NodeAccess } from '../assembly/node-options.ts';

/** A virtual host with its stored messages, as this node knows them. 0 means no limit. */
export interface HostView extends MessageTotals {
  readonly name: string;
  /** The host's connections at this node. */
  readonly connections: number;
  readonly maxConnections: number;
  readonly maxBytes: number;
}

export interface HostLimitsPorts {
  readonly access: Pick<NodeAccess, 'virtualHosts'> | undefined;
  readonly usageOf: (host: string) => MessageTotals;
}

/**
 * The share of a limit from which a host has the alarm `host-full`. A host rarely reaches the limit itself, because a
 * SEND is refused if its message would exceed it.
 */
const nearlyFull = 0.9;
const unlimited = { maxConnections: 0, maxBytes: 0 };

/**
 * Limits the connections of each virtual host, and reports the hosts that are full. The master limits what the hosts
 * store.
 */
export class HostLimits {
  readonly #ports: HostLimitsPorts;
  readonly #connections = new Map<string, number>();

  constructor(ports: HostLimitsPorts) {
    this.#ports = ports;
  }

  /** The default host comes first. */
  list(): readonly HostView[] {
    const { access, usageOf } = this.#ports;
    return [[defaultHost, unlimited] as const, ...(access?.virtualHosts ?? [])].map(
      ([name, { maxConnections, maxBytes }]) => {
        const { messages, bytes } = usageOf(name);
        return { name, messages, bytes, connections: this.#connections.get(name) ?? 0, maxConnections, maxBytes };
      },
    );
  }

  /**
   * Adds the limit of connections to the access control of one connection. Call `release` when the connection has
   * closed.
   */
  guard(control: AccessControl): AccessControl & { release(): void } {
    let counted: string | null = null;
    const release = (): void => {
      if (counted !== null) this.#count(counted, -1);
      counted = null;
    };
    const decide = (admission: Admission, answer: (admission: Admission) => void): void => {
      // A JMS client can log in again on the same connection.
      release();
      if (admission.outcome !== 'admitted') return answer(admission);
      const { host = defaultHost } = admission.access;
      const refusal = this.#findRefusal(host);
      if (refusal === null) this.#count((counted = host), 1);
      answer(refusal ?? admission);
    };
    return {
      admit: (claim, from, answer) => control.admit(claim, from, (admission) => decide(admission, answer)),
      release,
    };
  }

  /**
   * Returns the alarms about full hosts. All nodes know the same stored bytes, so only the master reports those.
   * `admission` null: this node is a slave.
   */
  findAlarms(admission: Mastership['admission'] | null): readonly AlarmCondition[] {
    const ofHosts = admission?.reachedQuotas.filter(({ owner }) => owner === 'host');
    const reached = new Map(ofHosts?.map((bound) => [bound.host, bound]));
    return this.list().flatMap(({ name, bytes, maxBytes, connections, maxConnections }) => {
      const found: AlarmCondition[] = [];
      const other = maxBytes === 0 ? undefined : admission?.fullnessOf(name);
      const bound = reached.get(name);
      if (other !== undefined && (bytes >= nearlyFull * maxBytes || bound?.resource === 'bytes')) {
        const reason = `virtual host ${name} stores ${formatByteCount(bytes)} of ${formatByteCount(maxBytes)}; SENDs beyond that are refused`;
        const remedy = 'consume or purge its messages, or raise `maxBytes` in `virtualHosts`';
        found.push({ code: 'host-full', severity: 'warning', about: name, reason, remedy });
      } else if (other !== undefined && (other.ratio >= nearlyFull || bound !== undefined)) {
        const reason = `virtual host ${name} takes ${Math.floor(other.ratio * 100)}% of its share of ${other.limit}; SENDs beyond that are refused`;
        const remedy = `consume or purge its messages, delete its unused subscriptions, or enlarge ${other.limit}`;
        found.push({ code: 'host-full', severity: 'warning', about: name, reason, remedy });
      }
      if (maxConnections > 0 && connections >= maxConnections) {
        const reason = `virtual host ${name} has ${connections} connections at this node; further ones are refused`;
        const remedy = 'look for clients that leak connections, or raise `maxConnections` in `virtualHosts`';
        found.push({ code: 'host-connections-full', severity: 'warning', about: name, reason, remedy });
      }
      return found;
    });
  }

  #limitsOf(host: string): typeof unlimited {
    return this.#ports.access?.virtualHosts?.get(host) ?? unlimited;
  }

  #findRefusal(host: string): Admission | null {
    const { maxConnections } = this.#limitsOf(host);
    if (maxConnections === 0 || (this.#connections.get(host) ?? 0) < maxConnections) return null;
    const message = `CONNECT: virtual host ${host} has reached its limit of ${maxConnections} connections at this node (maxConnections)`;
    return { outcome: 'refused', code: 'limit-reached', message };
  }

  #count(host: string, change: number): void {
    const count = (this.#connections.get(host) ?? 0) + change;
    if (count === 0) this.#connections.delete(host);
    else this.#connections.set(host, count);
  }
}
