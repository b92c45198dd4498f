import type { HostLookups } from '@lockstep/client/connection';
import type { Clock } from '@lockstep/kernel';

import type { AlarmCheck, AlarmCondition } from '@lockstep/node';
import { EventLoopAlarms } from '../ports/event-loop.ts';
import type { EventLoopDelay } from '../ports/event-loop-delay.ts';
import { usersRemedy } from '../security/node-security.ts';
import type { NodeSecurity } from '../security/node-security.ts';
import { certificateAlarms } from './certificate-alarms.ts';
import type { CertificateFile } from './certificate-alarms.ts';
import type { ConnectionSlots } from './connection-slots.ts';
import { peerCertificateAlarms } from './peer-certificate-alarms.ts';

const usersMissing: AlarmCondition = {
  code: 'users-missing',
  severity: 'critical',
  about: null,
  reason: 'this node refuses clients and admin requests: it has no users, but other members have some',
  remedy: usersRemedy,
};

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
}

/** Returns the alarms about the process, its configuration, its certificates and missing users. */
export function processAlarms(
  security: Pick<NodeSecurity, 'lacksUsers'>,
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
    () => (security.lacksUsers === null ? [] : [usersMissing]),
    () => (loaded.refusal === null ? [] : [reloadRefused(loaded.refusal)]),
    () => certificateAlarms(loaded.certificates, clock),
    () => {
      // The signatures are checked once, and not every two seconds.
      if (checked.files !== loaded.certificates)
        checked = { files: loaded.certificates, alarms: peerCertificateAlarms(loaded.certificates) };
      return checked.alarms;
    },
  ];
}
