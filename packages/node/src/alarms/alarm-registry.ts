import { defaultHost } from '@lockstep/kernel';
import type { AdvisoryEvent } from '@lockstep/core';
import type { Clock, Logger, NodeId } from '@lockstep/kernel';

import type { Alarm, AlarmChange, AlarmCondition } from './types.ts';
import { formatLargestQueues, hostOfAlarm } from './alarm-visibility.ts';

interface ActiveCondition {
  finding: AlarmCondition;
  readonly sinceMs: number;
  /** Monotonic time. */
  readonly foundAtMs: number;
  raised: boolean;
}

export interface AlarmRegistryPorts {
  readonly node: NodeId;
  readonly clock: Clock;
  readonly log: Logger;
  /** Publishes an advisory to its subscribers. */
  readonly publishAdvisory: (advisoryEvent: AdvisoryEvent & { readonly details: AlarmChange }) => void;
}

/**
 * Turns the conditions found by the checks into alarms. Reports each alarm once when it begins and once when it ends.
 */
export class AlarmRegistry {
  readonly #ports: AlarmRegistryPorts;
  #conditions: ReadonlyMap<string, ActiveCondition> = new Map();

  constructor(ports: AlarmRegistryPorts) {
    this.#ports = ports;
  }

  get alarms(): readonly Alarm[] {
    const raised = [...this.#conditions.values()].filter((condition) => condition.raised);
    return raised.map(({ finding, sinceMs }) => {
      const { code, severity, about, remedy, connection, queues } = finding;
      const reason = finding.reason + formatLargestQueues(finding);
      const causes = { ...(connection !== undefined && { connection }), ...(queues && { queues }) };
      return { code, severity, about, reason, remedy, ...causes, node: this.#ports.node, sinceMs };
    });
  }

  /** `findings` are all current conditions. Alarms whose condition is not among them end. */
  update(findings: readonly AlarmCondition[]): void {
    const { clock } = this.#ports;
    const before = this.#conditions;
    const now = clock.monotonicMs();
    const conditions = new Map<string, ActiveCondition>();
    for (const finding of findings) {
      const key = `${finding.code} ${finding.about ?? ''}`;
      const condition = before.get(key) ?? { finding, sinceMs: clock.wallMs(), foundAtMs: now, raised: false };
      condition.finding = finding;
      conditions.set(key, condition);
      if (!condition.raised && now - condition.foundAtMs >= (finding.afterMs ?? 0)) this.#raise(condition);
    }
    this.#conditions = conditions;
    for (const [key, condition] of before) if (condition.raised && !conditions.has(key)) this.#end(condition);
  }

  #raise(condition: ActiveCondition): void {
    condition.raised = true;
    this.#advise('started', condition.finding);
    const { code, severity, about, reason, remedy, isLogged } = condition.finding;
    if (isLogged === true) return;
    const fields = { alarm: code, ...(about === null ? {} : { about }) };
    const text = `${reason}${formatLargestQueues(condition.finding)}: ${remedy}`;
    if (severity === 'critical') this.#ports.log.error(text, fields);
    else this.#ports.log.warn(text, fields);
  }

  #end({ finding }: ActiveCondition): void {
    this.#advise('stopped', finding);
    const { code, about, reason, isLogged } = finding;
    if (isLogged !== true)
      this.#ports.log.info(`resolved: ${reason}`, { alarm: code, ...(about === null ? {} : { about }) });
  }

  #advise(event: 'started' | 'stopped', { code, severity, about, reason, remedy }: AlarmCondition): void {
    const details = { event, code, severity, about, reason, remedy, node: this.#ports.node };
    const host = hostOfAlarm({ code, about }) ?? defaultHost;
    this.#ports.publishAdvisory({ kind: 'Alarm', destination: null, ...(host !== defaultHost && { host }), details });
  }
}
