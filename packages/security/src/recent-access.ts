import type { Access } from '@lockstep/core';
import { RecentMap } from '@lockstep/kernel';

import type { ConnectionAccess } from './connection-access.ts';
import type { Grantee } from './permission-rules.ts';
import type { SecuritySettings, VirtualHostSettings } from './security-settings.ts';

/** What the admin port needs to know of the settings in force, or of proposed settings. See `NodeSecurity`. */
export interface PortSecurity extends Pick<SecuritySettings, 'hosts' | 'permissions'> {
  readonly virtualHosts: ReadonlyMap<string, VirtualHostSettings>;
  isOperator(who: Grantee): boolean;
}

/**
 * What a monitoring tool sees at a route of the admin API: whether it sees the whole broker, and which virtual hosts.
 * `isFiltered`: of the whole broker, it gets the totals, but only its own connections and destinations. A string is the
 * reason why it sees nothing.
 */
export type MonitorView =
  | { readonly isWhole: boolean; readonly isFiltered?: boolean; readonly hosts: readonly string[] }
  | string;

export interface Monitor {
  readonly route: string;
  /** Null: the tool has needed no login. */
  readonly login: Access | null;
  /** Returns what the admin port would show this tool under the given settings. */
  readonly viewUnder: (security: PortSecurity, login: Access) => MonitorView;
}

const sentHostsMax = 100;
const loginsPerHostMax = 50;
const monitorsMax = 200;
/** The longest value of `host` that is remembered. Neither a virtual host nor a server has a longer name. */
const lengthMax = 255;

/**
 * Remembers the clients and monitoring tools that have connected since the node's start. The preview of a change of the
 * settings uses them, because the change can shut out a client that is not connected at that moment.
 */
export class RecentAccess {
  /**
   * The logins, grouped by the `host` that they have sent. Each group has its own limit, so that many users with one
   * value do not displace the logins with other values.
   */
  readonly #logins = new RecentMap<string | null, RecentMap<string, ConnectionAccess>>(sentHostsMax);
  readonly #monitors = new RecentMap<string, Monitor>(monitorsMax);

  get logins(): readonly ConnectionAccess[] {
    return [...this.#logins.values()].flatMap((ofHost) => [...ofHost.values()]);
  }

  get monitors(): readonly Monitor[] {
    return [...this.#monitors.values()];
  }

  noteLogin(access: ConnectionAccess): void {
    const { sentHost, link } = access.greeting;
    if ([sentHost, link, access.user].some((text) => text !== null && text.length > lengthMax)) return;
    const ofHost = this.#logins.get(sentHost) ?? new RecentMap<string, ConnectionAccess>(loginsPerHostMax);
    this.#logins.setNewest(sentHost, ofHost);
    ofHost.setNewest(`${access.user} ${link}`, access);
  }

  noteMonitor(monitor: Monitor): void {
    this.#monitors.setNewest(`${monitor.route} ${monitor.login?.user}`, monitor);
  }
}
