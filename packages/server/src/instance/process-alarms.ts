import type { HostLookups } from '@lockstep/client/connection';
import type { Clock } from '@lockstep/kernel';
import type { AlarmCheck, AlarmCondition } from '@lockstep/node';
import type { EventLoopDelay } from '@lockstep/platform';
import { usersRemedy } from '@lockstep/security';
import type { EntryPointRefusal, NodeSecurity } from '@lockstep/security';

import { certificateAlarms, peerCertificateAlarms } from './certificate-alarms.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import type { ConnectionSlots } from './connection-slots.ts';

function usersMissing(refusal: EntryPointRefusal | null): readonly AlarmCondition[] {
  const alarm = { code: 'users-missing', severity: 'critical', about: null } as const;
  if (refusal === null) return [];
  if (refusal.cause === 'logins-elsewhere') {
    const reason = 'this node refuses clients and admin requests: it has no users, but other members have some';
    return [{ ...alarm, reason, remedy: usersRemedy }];
  }
  if (refusal.cause === 'unusable-settings') {
    const reason = "this node refuses clients: it cannot use the broker's settings, which have the users";
    return [{ ...alarm, reason, remedy: 'upgrade the node, or correct what the alarm `settings-incomplete` names' }];
  }
  const reason = 'this node refuses clients: it has no users, and listens beyond loopback or has permissions';
  return [{ ...alarm, reason, remedy: 'add a user with `lockstep users add`, or to `users` in the file of this node' }];
}

function settingsIncomplete(gaps: readonly string[]): AlarmCondition {
  return {
    code: 'settings-incomplete',
    severity: 'warning',
    about: null,
    reason: `this node cannot use all settings of the broker: ${gaps.join('; ')}`,
    remedy: 'give the node what it lacks, then send SIGHUP to the process, or restart it for a new variable',
  };
}

function reloadRefused(reason: string): AlarmCondition {
  return {
    code: 'reload-refused',
    severity: 'warning',
    about: null,
    reason: `the last reload of the configuration was refused: ${reason}`,
    remedy: 'correct the file, then send SIGHUP to the process; the node may not start again with this file',
    isLogged: true,
  };
}

/** Returns an alarm for each host name of a member or link whose lookups are slow or fail. */
export function lookupAlarms({ problems }: Pick<HostLookups, 'problems'>): readonly AlarmCondition[] {
  return problems.map(({ host, reason, addresses }) => ({
    code: 'name-lookup',
    severity: 'warning',
    about: host,
    reason: addresses.length === 0 ? reason : `${reason}; its last address (${addresses.join(', ')}) stays in use`,
    remedy: 'check the name, the name servers of this machine, and whether the host is running',
  }));
}

/** What the alarms need to know about the configuration. */
export interface LoadedConfiguration {
  readonly certificates: readonly CertificateFile[];
  /** Why the last reload was refused; null: it was not. */
  readonly refusal: string | null;
  /** Why parts of the broker's settings are not in force. */
  readonly gaps: readonly string[];
}

/** Returns the alarms about the process, its configuration, its certificates and missing users. */
export function processAlarms(
  security: Pick<NodeSecurity, 'findRefusal'>,
  loaded: LoadedConfiguration,
  clock: Clock,
  slots: Pick<ConnectionSlots, 'alarms'>,
  eventLoopDelay: Pick<EventLoopDelay, 'takeLongestMs'>,
): readonly AlarmCheck[] {
  const eventLoop = new EventLoopAlarms(eventLoopDelay);
  let checked: { readonly files: readonly CertificateFile[]; readonly alarms: readonly AlarmCondition[] } = {
    files: [],
    alarms: [],
  };
  return [
    ...slots.alarms(clock),
    () => eventLoop.find(),
    () => usersMissing(security.findRefusal({ port: 'stomp' })),
    () => (loaded.refusal === null ? [] : [reloadRefused(loaded.refusal)]),
    () => (loaded.gaps.length === 0 ? [] : [settingsIncomplete(loaded.gaps)]),
    () => certificateAlarms(loaded.certificates, clock),
    () => {
      // The signatures are verified only when the files in force change, and not at each check of the alarms.
      if (checked.files !== loaded.certificates)
        checked = { files: loaded.certificates, alarms: peerCertificateAlarms(loaded.certificates) };
      return checked.alarms;
    },
  ];
}

const stallMs = 1000;
/** Number of checks for which a stall is reported. */
const reportedChecks = 30;

/** Raises an alarm after the event loop was blocked for long. */
export class EventLoopAlarms {
  readonly #delay: Pick<EventLoopDelay, 'takeLongestMs'>;
  #stall: { readonly ms: number; looks: number } | null = null;

  constructor(delay: Pick<EventLoopDelay, 'takeLongestMs'>) {
    this.#delay = delay;
  }

  find(): readonly AlarmCondition[] {
    const longestMs = this.#delay.takeLongestMs();
    if (longestMs >= stallMs) this.#stall = { ms: longestMs, looks: 0 };
    if (this.#stall === null || this.#stall.looks++ >= reportedChecks) return [];
    return [
      {
        code: 'event-loop',
        severity: 'warning',
        about: null,
        reason: `this process was blocked for ${(this.#stall.ms / 1000).toFixed(1)} s`,
        remedy:
          'check whether the machine lacks CPU time or memory (swap), or was suspended; during such a pause the slaves elect another master',
      },
    ];
  }
}
