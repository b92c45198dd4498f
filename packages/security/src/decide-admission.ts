import { formatList, unknownSettings } from '@lockstep/node';

/** All facts about a node that decide whom it admits. */
export interface AdmissionFacts {
  /** A witness does not learn the broker's settings, only whether other members have users. */
  readonly isWitness: boolean;
  /**
   * - `no-broker`: the node has not founded or joined a broker, so it holds nothing and can ask nobody.
   * - `caught-up`: at some time since its start, the node has applied all of a master's revisions of the settings. It
   *   stays `caught-up` when it loses that master. A witness only needs to have a master.
   * - `paused`: the node has a master, but takes no revisions from it, because its disk is full. That can last for days.
   */
  readonly contact: 'no-broker' | 'no-master' | 'catching-up' | 'caught-up' | 'paused';
  /** `unusable`: the latest revision is not valid at this node, which has only its local users then. */
  readonly settings: 'unknown' | 'known' | 'unusable';
  /** Whether it has users, a directory or an issuer, from its file or from the broker's settings. */
  readonly hasLogins: boolean;
  /** Whether it has permissions, or a port beyond loopback that is not `anonymous`. */
  readonly needsLogins: boolean;
  /** The other members that have logins; null: none has answered. */
  readonly membersWithLogins: readonly string[] | null;
}

/** A listener for clients. An `anonymous` one accepts clients without a login. */
export type ClientPort = 'stomp' | 'anonymous-stomp';
/** `exposed`: beyond loopback. */
export type AdminPort = 'admin' | 'exposed-admin' | 'anonymous-admin';

/**
 * The kinds of admin requests. A port that serves one kind serves all earlier ones.
 * - `status`: status, members and metrics
 * - `alarms`: alarms and the event stream
 * - `watch`: all other lists
 * - `diagnosis`: the data of `lockstep collect`
 * - `local`: other requests that concern only this node
 * - `private`: messages and password hashes, which a master supplies if there is one
 * - `change`: requests that wait for a master, which may have removed the user while this node was down
 */
export const requestKinds = ['status', 'alarms', 'watch', 'diagnosis', 'local', 'private', 'change'] as const;
export type RequestKind = (typeof requestKinds)[number];

export interface EntryPointRefusal {
  /** `not-ready` ends when the node has caught up. The others need an operator. */
  readonly cause: 'not-ready' | 'no-logins' | 'logins-elsewhere' | 'unusable-settings';
  readonly reason: string;
}

/** Whom an entry point admits, or why it admits nobody. `anybody` needs no login, and no permissions apply. */
export type AdmissionDecision = 'anybody' | 'users' | EntryPointRefusal;

/** Remedy for `logins-elsewhere`. */
export const usersRemedy = 'start it with their `users` and `permissions` (--config FILE)';

const withoutSettings: EntryPointRefusal = { cause: 'not-ready', reason: unknownSettings };
const notCaughtUp: EntryPointRefusal = {
  cause: 'not-ready',
  reason:
    'there is no master, or this node has not caught up with it since its start: check the broker with `lockstep status`',
};
const paused: EntryPointRefusal = {
  cause: 'not-ready',
  reason:
    'this node has paused because its disk is full, so its users and permissions may be outdated: use another node, and see the alarm `disk-full`',
};
const noLogins: EntryPointRefusal = {
  cause: 'no-logins',
  reason:
    'the broker has no users, and this node needs some, because it listens beyond loopback or has permissions: add one with `lockstep users add` at an admin port on loopback, or in `users` of its file',
};
const unusableSettings: EntryPointRefusal = {
  cause: 'unusable-settings',
  reason:
    "this node cannot use the broker's settings, so it does not know the users and permissions: use another node, and see the alarm `settings-incomplete`",
};

/** What a connection or request arrives at. */
export type EntryPoint = { readonly port: ClientPort } | { readonly port: AdminPort; readonly request: RequestKind };

/** Decides whom a node admits. The table in docs/internals/admission.md shows the results. */
export function decideAdmission(node: AdmissionFacts, entryPoint: EntryPoint): AdmissionDecision {
  if (entryPoint.port === 'anonymous-admin') return 'anybody';
  return 'request' in entryPoint
    ? admitRequest(node, entryPoint.port, entryPoint.request)
    : admitClient(node, entryPoint.port);
}

function admitClient(node: AdmissionFacts, port: ClientPort): AdmissionDecision {
  if (node.settings === 'unusable') return unusableSettings;
  if (node.settings === 'unknown') return withoutSettings;
  const refusal = port === 'anonymous-stomp' ? null : findMissingLogins(node, node.needsLogins);
  if (refusal !== null) return refusal;
  if (node.isWitness || node.contact !== 'caught-up') return notCaughtUp;
  return node.hasLogins ? 'users' : 'anybody';
}

function admitRequest(node: AdmissionFacts, port: AdminPort, request: RequestKind): AdmissionDecision {
  const isExposed = port === 'exposed-admin';
  const isInformed = knowsLogins(node);
  if (!isInformed && !node.hasLogins && isExposed) return withoutSettings;
  if (requestKinds.indexOf(request) > requestKinds.indexOf(findLastServed(node)))
    return node.contact === 'paused' ? paused : isInformed || request === 'change' ? notCaughtUp : withoutSettings;
  if (node.hasLogins) return 'users';
  if (node.settings === 'unusable') return unusableSettings;
  // A node that needs users and has none keeps an admin port on loopback open, so that `lockstep users add` can add the
  // first user.
  return findMissingLogins(node, isExposed) ?? 'anybody';
}

/** Whether the node can tell if the broker requires logins. */
function knowsLogins({ isWitness, settings, hasLogins, membersWithLogins }: AdmissionFacts): boolean {
  return isWitness ? hasLogins || membersWithLogins !== null : settings !== 'unknown';
}

function findLastServed(node: AdmissionFacts): RequestKind {
  const { contact, hasLogins } = node;
  if (contact === 'paused') return hasLogins || knowsLogins(node) ? 'alarms' : 'status';
  const hasMaster = contact === 'catching-up' || contact === 'caught-up';
  if (knowsLogins(node)) return contact === 'caught-up' ? 'change' : hasMaster ? 'local' : 'private';
  // From here on, the node does not know the broker's settings. While it has no master, it has no data of the broker
  // that a request could reveal, so its local users may make more kinds of requests.
  if (hasLogins) return hasMaster ? 'watch' : 'private';
  if (contact === 'no-broker') return 'diagnosis';
  return hasMaster ? 'status' : 'alarms';
}

/**
 * Returns the refusal of a node without logins; null: it needs none. If other members have logins, this node refuses
 * too, because it would open queues that are protected everywhere else.
 */
function findMissingLogins(
  { hasLogins, membersWithLogins }: AdmissionFacts,
  isNeeded: boolean,
): EntryPointRefusal | null {
  if (hasLogins) return null;
  const members = membersWithLogins ?? [];
  if (members.length === 0) return isNeeded ? noLogins : null;
  const others = members.length === 1 ? `node ${members[0]} has` : `nodes ${formatList(members)} have`;
  return { cause: 'logins-elsewhere', reason: `this node has no users, and ${others} some: ${usersRemedy}` };
}
