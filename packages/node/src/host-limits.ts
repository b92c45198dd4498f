import { featureLevels } from '@lockstep/core';
import type { MessageTotals } from '@lockstep/core';
import { defaultHost } from '@lockstep/kernel';
import type { Clock, Timer } from '@lockstep/kernel';
import type { AccessControl, Admission } from '@lockstep/stomp-server';
import type { AlarmCondition } from './alarms/types.ts';
import type { NodeAccess } from './node-options.ts';

/** A virtual host with its stored messages, as this node knows them. A limit of 0 is none. */
export interface HostView extends MessageTotals {
  readonly name: string;
  /** Those at this node. */
  readonly connections: number;
  readonly maxConnections: number;
  readonly maxBytes: number;
}

export interface HostLimitsPorts {
  readonly clock: Clock;
  readonly access: Pick<NodeAccess, 'virtualHosts'> | undefined;
  readonly usageOf: (host: string) => MessageTotals;
  /** The feature level in use. */
  readonly level: () => number;
}

interface HostSpace {
  inFlightBytes: number;
  freeBytes: number;
}

/** A new broker reaches its feature level just after its start. */
const levelWaitMs = 1000;
const levelPollMs = 20;
/** SENDs are refused a little before the limit, by the size of their message. */
const nearlyFull = 0.9;
const unlimited = { maxConnections: 0, maxBytes: 0 };

/** Counts the connections and bytes of each virtual host, and compares them with its limits. */
export class HostLimits {
  readonly #ports: HostLimitsPorts;
  readonly #connections = new Map<string, number>();
  readonly #spaces = new Map<string, HostSpace>();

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

  /** See `SessionOptions.hostSpace`. */
  readonly spaceOf = (host: string): HostSpace | null => {
    const { maxBytes } = this.#limitsOf(host);
    if (maxBytes === 0) return null;
    let space = this.#spaces.get(host);
    if (space === undefined) this.#spaces.set(host, (space = { inFlightBytes: 0, freeBytes: 0 }));
    space.freeBytes = maxBytes - this.#ports.usageOf(host).bytes;
    return space;
  };

  /** Adds the limit of connections to the access control of one connection. Call `release` when that has closed. */
  guard(control: AccessControl): AccessControl & { release(): void } {
    let counted: string | null = null;
    let timer: Timer | null = null;
    const decide = (admission: Admission, answer: (admission: Admission) => void, waitedMs: number): void => {
      if (admission.outcome !== 'admitted') return answer(admission);
      const { host = defaultHost } = admission.access;
      if (this.#lacksLevel(host) && waitedMs < levelWaitMs) {
        timer = this.#ports.clock.setTimer(levelPollMs, () => decide(admission, answer, waitedMs + levelPollMs));
        return;
      }
      const refusal = this.#findRefusal(host);
      if (refusal === null) this.#count((counted = host), 1);
      answer(refusal === null ? admission : { outcome: 'refused', message: `CONNECT: ${refusal}` });
    };
    return {
      admit(claim, from, answer) {
        const cancel = control.admit(claim, from, (admission) => decide(admission, answer, 0));
        return () => {
          cancel();
          timer?.cancel();
        };
      },
      release: () => {
        timer?.cancel();
        if (counted !== null) this.#count(counted, -1);
        counted = null;
      },
    };
  }

  /** All nodes know the same bytes, so only the master reports them. */
  findAlarms(isMaster: boolean): readonly AlarmCondition[] {
    return this.list().flatMap(({ name, bytes, maxBytes, connections, maxConnections }) => {
      const found: AlarmCondition[] = [];
      if (isMaster && maxBytes > 0 && bytes >= nearlyFull * maxBytes) {
        const reason = `virtual host ${name} stores ${bytes} of ${maxBytes} bytes; SENDs beyond that are refused`;
        const remedy = 'consume or purge its messages, or raise `maxBytes` in `virtualHosts`';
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

  #lacksLevel(host: string): boolean {
    return host !== defaultHost && this.#ports.level() < featureLevels.virtualHosts;
  }

  #findRefusal(host: string): string | null {
    if (this.#lacksLevel(host))
      return `virtual hosts need feature level ${featureLevels.virtualHosts}: upgrade and start all members first`;
    const { maxConnections } = this.#limitsOf(host);
    if (maxConnections === 0 || (this.#connections.get(host) ?? 0) < maxConnections) return null;
    return `virtual host ${host} has reached its limit of ${maxConnections} connections at this node (maxConnections)`;
  }

  #count(host: string, change: number): void {
    const count = (this.#connections.get(host) ?? 0) + change;
    if (count === 0) this.#connections.delete(host);
    else this.#connections.set(host, count);
  }
}
