import { defaultHost, isHostName } from '@lockstep/kernel';
import { ANONYMOUS_GROUP } from '@lockstep/security';

import { ADMIN_GROUP, freeName, MOVE_LINK, toId } from '../converted-broker.ts';
import type { ConvertedBroker, ConvertedHost } from '../converted-broker.ts';
import { formatKeys } from '../report.ts';
import type { Report, Verdict } from '../report.ts';
import { groupOf } from './access.ts';
import type { RabbitMqUser } from './access.ts';
import type { Conf } from './conf-files.ts';
import { fieldsOf, textOf } from './definitions.ts';
import type { Definition, Definitions } from './definitions.ts';

/** These become aliases of the default host, because Lockstep's commands send the host of their URI in CONNECT. */
const LOCAL_NAMES = ['localhost', '127.0.0.1'];

/** What all virtual hosts share. */
export interface Server {
  readonly node: ConvertedBroker;
  readonly users: ReadonlyMap<string, RabbitMqUser>;
  readonly anonymous: string | null;
  readonly conf: Conf;
  readonly version: number | null;
}

/** Returns the virtual host of the STOMP clients that name none. */
export function defaultVhostOf(conf: Conf): string {
  return conf.get('stomp.default_vhost')?.value ?? '/';
}

/** Returns `maxConnections`, and reports the limits, which an export has both in `vhosts` and in `parameters`. */
function convertLimits(
  vhost: string,
  name: string,
  { vhosts, parameters }: Definitions,
): { readonly max: number | undefined; readonly verdicts: readonly Verdict[] } {
  const given = parameters.filter((one) => one.vhost === vhost && one.text('component') === 'vhost-limits');
  const sources = [
    vhosts.find((one) => one.name === vhost)?.fields['limits'],
    ...given.map(({ fields }) => fields['value']),
  ];
  const limits = Object.entries(Object.fromEntries(sources.flatMap((one) => Object.entries(fieldsOf(one)))))
    // A negative value means no limit.
    .filter(([, value]) => /^\d{1,9}$/.test(textOf(value)));
  const connections = limits.find(([key]) => key === 'max-connections')?.[1];
  const max = connections === undefined ? undefined : Number(connections);
  const verdicts = limits.map(([key]): Verdict => {
    if (key !== 'max-connections')
      return ['todo', `Lockstep has no equivalent of ${key}. \`maxBytes\` limits the messages of a virtual host.`];
    if (name === defaultHost)
      return [
        'todo',
        'The default host has no limit of its own, and admits its users. `limits.connections` limits all connections of a node.',
      ];
    if (max === 0)
      return [
        'todo',
        'It accepts no connections, so its `groups` has only the administrators. Add the groups of its users to open it.',
      ];
    return ['converted', `${formatKeys({ maxConnections: max })}, which counts at each node.`];
  });
  for (const parameter of given)
    parameter.report(...(verdicts.length > 0 ? verdicts : [['unneeded', 'It sets no limit.'] as const]));
  return { max, verdicts };
}

function describeName(vhost: string, name: string, defaultVhost: string): Verdict {
  if (name === defaultHost) return ['converted', 'The default host, which clients get without `host` in CONNECT.'];
  if (name === vhost) return ['converted', 'An entry of `virtualHosts`, for the users with permissions in it.'];
  const cause =
    vhost === defaultHost
      ? `Here, \`host:/\` selects the default host, which is ${defaultVhost}.`
      : 'Lockstep allows no such name.';
  return ['todo', `${cause} This virtual host has the name ${name}: let its clients send that as \`host\`.`];
}

/** Joins RabbitMQ's virtual hosts into one Lockstep broker with several virtual hosts. */
export class VirtualHosts {
  readonly #definitions: Definitions;
  readonly #server: Server;
  readonly #vhosts: readonly string[];
  readonly #hosts: ConvertedHost[] = [];
  readonly #verdicts = new Map<string, readonly Verdict[]>();

  constructor(vhosts: readonly string[], definitions: Definitions, server: Server) {
    this.#vhosts = vhosts;
    this.#definitions = definitions;
    this.#server = server;
  }

  /** Returns the name that the virtual host has in Lockstep. */
  nameOf(vhost: string): string {
    if (vhost === defaultVhostOf(this.#server.conf)) return defaultHost;
    const isTaken = (name: string): boolean => [...this.#vhosts, ...this.#hosts.map((one) => one.name)].includes(name);
    return isHostName(vhost) ? vhost : freeName(toId(vhost, 'root'), isTaken);
  }

  /** `login`: the user of the links at RabbitMQ. */
  add(vhost: string, content: ConvertedBroker, login: string | undefined): void {
    const { users, anonymous, conf } = this.#server;
    const name = this.nameOf(vhost);
    const permitted = this.#definitions.permissions.flatMap((one) => (one.vhost === vhost ? one.text('user') : []));
    const members = [...new Set(permitted)].flatMap((user) => users.get(user) ?? []);
    const { max, verdicts } = convertLimits(vhost, name, this.#definitions);
    const groups = members.flatMap((user) => [
      groupOf(user.name),
      ...(user.name === anonymous ? [ANONYMOUS_GROUP] : []),
    ]);
    const watchers = members.flatMap((user) => (user.watches === 'own' ? groupOf(user.name) : []));
    this.#hosts.push({
      name,
      groups: [...(max === 0 ? [] : groups), ADMIN_GROUP],
      watchers,
      maxConnections: max || undefined,
      content,
    });
    const isClosed = content.move !== undefined && login !== undefined && users.size > 0 && !permitted.includes(login);
    const closed: Verdict[] = isClosed
      ? [['todo', `The link's user ${login} has no permissions in it. Grant them at RabbitMQ.`]]
      : [];
    this.#verdicts.set(vhost, [describeName(vhost, name, defaultVhostOf(conf)), ...verdicts, ...closed]);
  }

  /** Returns the broker with all added hosts, and reports them. `place`: the file of the definitions. */
  join(place: string, report: Report): ConvertedBroker {
    const { node, conf } = this.#server;
    const taken = new Set(node.laterLinks.map(({ name }) => name));
    for (const { name, content } of this.#hosts) {
      if (content.move === undefined || name === defaultHost) continue;
      const link = freeName(`${MOVE_LINK}-${toId(name, 'host')}`, (one) => taken.has(one));
      taken.add(link);
      content.move = { ...content.move, name: link, localHost: name };
    }
    for (const [vhost, verdicts] of this.#verdicts) {
      const definition: Definition | undefined = this.#definitions.vhosts.find(({ name }) => name === vhost);
      if (definition !== undefined) definition.report(...verdicts);
      else for (const verdict of verdicts) report.add(place, vhost, verdict);
    }
    const defaultVhost = defaultVhostOf(conf);
    conf.report(conf.get('stomp.default_vhost'), [
      'converted',
      `${defaultVhost} is the default host, and \`hosts\` has its name.`,
    ]);
    const local = LOCAL_NAMES.filter((name) => !this.#vhosts.includes(name) && name !== defaultVhost);
    const hosts = [...(defaultVhost === defaultHost ? [] : [defaultVhost]), ...local];
    report.add('broker.yaml', `hosts: [${hosts.join(', ')}]`, [
      'todo',
      "These values of `host` in CONNECT select the default host. Lockstep's commands and client send the host of their URI, so add the names of this broker. Unlike at RabbitMQ, a user without permissions in any host can connect to the default one, and an administrator to every host, but neither send nor read.",
    ]);
    const accesses = this.#hosts.map(({ content }) => content.access!);
    const users = [...new Set(accesses.flatMap((access) => access.users))];
    const access = { users, permissions: [], anonymous: accesses.some(({ anonymous }) => anonymous) };
    return { ...node, access, hosts, virtualHosts: this.#hosts };
  }
}
