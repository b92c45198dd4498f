import type { MembersAnswer } from '@lockstep/api';
import type { NodeId } from '@lockstep/kernel';
import type { LogMemberStatus, MembersView } from '@lockstep/raft-log';

import type { Alarm, AlarmCondition } from './types.ts';

/**
 * How long two members may distrust each other without an alarm. After certificates or the secret are replaced, the
 * nodes notice the new files within 5 s, and not all at the same moment.
 */
const distrustMs = 10_000;
/**
 * How long a running member may be unreachable without an alarm. A member that restarts can have a new address, and
 * name servers may return the old address for this long.
 */
const silenceMs = 30_000;

export const distrustRemedy =
  "give all members the same secret, and in `cluster.tls.ca` every authority that has signed a member's certificate; replace expired certificates";
const silenceRemedy =
  'open the peer ports in both directions, and check the address in `lockstep members` from both machines';

export interface ConnectionAlarmPorts {
  readonly node: NodeId;
  readonly isMaster: () => boolean;
  /** The members as this node sees them. */
  readonly members: () => readonly LogMemberStatus[];
  /** See `MemberControl.view`. */
  readonly askMaster: () => Promise<MembersView>;
}

/**
 * Reports running members with which this node cannot connect. While the master serves, slaves do not need each other,
 * so nothing else would show the problem before the next election.
 *
 * A member that is down is the master's alarm `member-down`. So a slave that has no connection with a member asks the
 * master whether that member runs. For example, b cannot reach c. If the master a reaches c, b raises the alarm. If c is
 * being restarted, a does not reach it either, and b stays silent.
 */
export class ConnectionAlarms {
  readonly #ports: ConnectionAlarmPorts;
  #reachedByMaster: readonly NodeId[] = [];
  #isAsking = false;

  constructor(ports: ConnectionAlarmPorts) {
    this.#ports = ports;
  }

  /** Returns the alarms by the master's last answer, and asks it again if a member is still disconnected. */
  check(): readonly AlarmCondition[] {
    const { node, isMaster, members } = this.#ports;
    const all = members();
    const mustAsk = !isMaster() && all.some(({ connectionProblem }) => connectionProblem?.isConnected === false);
    if (mustAsk) void this.#ask();
    else this.#reachedByMaster = [];
    return all.flatMap(({ id, connectionProblem }): readonly AlarmCondition[] => {
      if (connectionProblem === undefined) return [];
      const { text, isDistrust, isConnected } = connectionProblem;
      if (!isConnected && !this.#reachedByMaster.includes(id)) return [];
      const problem = isConnected ? 'cannot open a new connection to' : 'cannot connect with';
      return [
        {
          code: 'members-disconnected',
          severity: 'warning',
          about: id,
          reason: `node ${node} ${problem} the running node ${id}, so a fail-over or restart may stop the broker: ${text}`,
          remedy: isDistrust ? distrustRemedy : silenceRemedy,
          afterMs: isDistrust ? distrustMs : silenceMs,
        },
      ];
    });
  }

  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    const { confirmed, members } = await this.#ports.askMaster();
    this.#reachedByMaster = confirmed ? members.filter(({ alive }) => alive).map(({ id }) => id) : [];
    this.#isAsking = false;
  }
}

/**
 * Adds the alarms `members-disconnected` to the list of members, as obstacles. Otherwise the list would not show that
 * two slaves refuse each other, because the master sees both as alive.
 */
export function withConnectionAlarms(answer: MembersAnswer, alarms: readonly Alarm[]): MembersAnswer {
  const members = answer.members.map((member) => {
    const alarm = alarms.find(({ code, node }) => code === 'members-disconnected' && node === member.id);
    if (alarm === undefined || member.obstacle !== undefined) return member;
    return { ...member, obstacle: `it cannot connect with node ${alarm.about!}: see \`lockstep alarms\`` };
  });
  return { ...answer, members };
}
