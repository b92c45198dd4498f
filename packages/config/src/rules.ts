import { DestinationPattern, hasWildcard } from '@lockstep/core';
import { formatAddress, isLoopback, isNamedDestination, isNamedQueue, parseExchangeAddress } from '@lockstep/kernel';
import type { Address } from '@lockstep/kernel';
import { messageBytesMax, segmentBytesMax } from '@lockstep/node';
import { hasLogins, hasUserWithinLevel, USER_PLACEHOLDER } from '@lockstep/security';

import type { ConfigPath, ConfigProblem, Finding } from './config-error.ts';
import { hasValidBareName } from './destination-schema.ts';
import { placeFindings, quoteValue } from './config-error.ts';
import { checkExchanges, checkLinkedExchanges } from './exchange-schema.ts';
import { listPatterns } from './find-warnings.ts';
import { idAllowed, idPattern } from './leaves.ts';
import { listenerProtocols } from '@lockstep/node';
import { listenerKinds } from './access-schema.ts';
import type { ConfiguredListenerKind, ListenerValues } from './access-schema.ts';
import type { LinkValues } from './link-schema.ts';
import { checkFilters, checkLdap } from './login-schema.ts';
import { checkOidc } from './oidc-schema.ts';
import type { ConfigValues } from './schema.ts';
import { checkHostNames, checkHostReferences } from './host-schema.ts';

const OPEN_HINT =
  'is beyond loopback, and without users anybody could log in: bind it to 127.0.0.1, name users (in `users` or LOCKSTEP_USERS), or allow that with `anonymous: true` (or --anonymous)';

const OPEN_ADMIN_HINT =
  'is beyond loopback, and without users anybody could do everything: bind it to 127.0.0.1, name users (in `users` or LOCKSTEP_USERS), or allow that with `anonymous: true` (or --anonymous)';

function beyondLoopback(values: ConfigValues): Finding[] {
  const findings: Finding[] = [];
  const listeners = hasLogins(values) ? [] : (values.listeners ?? []);
  for (const [index, listener] of listeners.entries()) {
    for (const { kind, address } of addressesOf(listener)) {
      if (isLoopback(address.host) || listener.anonymous) continue;
      findings.push({ path: ['listeners', index, kind], given: formatAddress(address), allowed: OPEN_HINT });
    }
  }
  const { admin } = values;
  if (admin !== undefined && !isLoopback(admin.listen.host) && !admin.anonymous && !hasLogins(values)) {
    findings.push({ path: ['admin', 'listen'], given: formatAddress(admin.listen), allowed: OPEN_ADMIN_HINT });
  }
  return findings;
}

function userLevels(values: ConfigValues): Finding[] {
  const queues = (values.destinations ?? []).map(({ deadLetterQueue }, index) => {
    return { path: ['destinations', index, 'deadLetterQueue'], pattern: deadLetterQueue };
  });
  return [...listPatterns(values), ...queues].flatMap(({ path, pattern }): Finding[] => {
    const isPermission = path[0] === 'permissions';
    if (isPermission ? !hasUserWithinLevel(pattern) : !pattern.includes(USER_PLACEHOLDER)) return [];
    const allowed = isPermission
      ? 'must have {user} as a whole level, between dots, as in /topic/user.{user}.>'
      : 'cannot contain {user}, which works only in `permissions`; in a pattern, * matches the level of every user';
    return [{ path, given: pattern, allowed }];
  });
}

function collectedTopics({ destinations = [] }: ConfigValues): Finding[] {
  return destinations.flatMap(({ match, glob, topics = [], selector }, index): Finding[] => {
    const path = ['destinations', index];
    if (topics.length === 0) {
      const allowed = 'needs `topics`: it selects among the messages that a queue collects from topics';
      return selector === undefined ? [] : [{ path: [...path, 'selector'], given: quoteValue(selector), allowed }];
    }
    if (isNamedQueue(match) && hasValidBareName(match) && !hasWildcard(match) && glob !== true) return [];
    const allowed = 'must name one queue without wildcards, such as /queue/audit, if the entry has `topics`';
    return [{ path: [...path, 'match'], given: quoteValue(match), allowed }];
  });
}

function policyCombinations({ destinations = [] }: ConfigValues): Finding[] {
  return destinations.flatMap(({ match, glob, countUnacknowledged, whenFull, maxMessages, maxBytes }, index) => {
    const findings: Finding[] = [];
    if (glob === true && hasWildcard(match.replaceAll('*', 'x'))) {
      const allowed = 'cannot have > if the entry has `glob: true`: use *, which then matches any characters';
      findings.push({ path: ['destinations', index, 'match'], given: quoteValue(match), allowed });
    }
    if (countUnacknowledged === false && whenFull === 'wait' && maxMessages + maxBytes > 0) {
      const allowed = 'needs another `whenFull` than `wait`: set reject, reject-publish, drop-oldest or dead-letter';
      findings.push({ path: ['destinations', index, 'countUnacknowledged'], given: 'false', allowed });
    }
    return findings;
  });
}

function adminPort({ admin, tls }: ConfigValues): Finding[] {
  if (admin?.operatorsOnly === true && admin.anonymous) {
    const allowed = 'needs logins: remove it, or `anonymous` (or --anonymous)';
    return [{ path: ['admin', 'operatorsOnly'], given: 'true', allowed }];
  }
  if (admin?.tls !== true || tls !== undefined) return [];
  return [{ path: ['admin', 'tls'], given: 'true', allowed: 'needs a certificate: see tls' }];
}

function addressesOf(
  listener: ListenerValues,
): readonly { readonly kind: ConfiguredListenerKind; readonly address: Address }[] {
  return listenerKinds.flatMap((kind) => {
    const address = listener[kind];
    return address === undefined ? [] : [{ kind, address }];
  });
}

function listeners(values: ConfigValues): Finding[] {
  const findings: Finding[] = [];
  for (const [index, listener] of (values.listeners ?? []).entries()) {
    const find = (key: string, given: string, allowed: string): void => {
      findings.push({ path: ['listeners', index, key], given, allowed });
    };
    const [first, second] = addressesOf(listener);
    if (first === undefined) {
      const allowed = `a listener must name its address with one of the keys ${listenerKinds.join(', ')}`;
      findings.push({ path: ['listeners', index], given: '', allowed });
      continue;
    }
    const { kind } = first;
    if (second !== undefined) {
      find(second.kind, formatAddress(second.address), `needs a listener of its own: this one already has ${kind}`);
    }
    const isSecure = listenerProtocols[kind].hasTls;
    const tls = listener.tls ?? values.tls;
    if (isSecure && tls === undefined) find(kind, formatAddress(first.address), 'needs a certificate: see tls');
    if (!isSecure && listener.tls !== undefined)
      find('tls', '', `is for stomps, wss and openwires only, not for ${kind}`);
    if (listener.clientCertificates !== 'none') {
      const { clientCertificates } = listener;
      if (!isSecure) find('clientCertificates', clientCertificates, `must be none: ${kind} has no TLS`);
      else if (tls !== undefined && tls.ca === undefined) {
        const key = listener.tls === undefined ? 'tls.ca' : `listeners.${index}.tls.ca`;
        find('clientCertificates', clientCertificates, `needs ${key}, the authorities that sign them`);
      }
    }
    if (listener.detectOpenWire && listenerProtocols[kind].protocol !== 'stomp')
      find('detectOpenWire', 'true', `is for stomp and stomps only, not for ${kind}`);
    if (listener.origins !== undefined && kind !== 'ws' && kind !== 'wss') {
      find('origins', quoteValue(listener.origins), `is for ws and wss only, not for ${kind}`);
    }
  }
  return findings;
}

function access({ users }: ConfigValues): Finding[] {
  const findings: Finding[] = [];
  const seen = new Set<string>();
  for (const [index, { name }] of (users ?? []).entries()) {
    if (seen.has(name)) {
      findings.push({
        path: ['users', index, 'name'],
        given: quoteValue(name),
        allowed: 'is already the name of another user',
      });
    }
    seen.add(name);
  }
  return findings;
}

function permissionsWithoutUsers(values: ConfigValues): Finding[] {
  if (values.permissions === undefined || hasLogins(values)) return [];
  const allowed = 'needs users: without them, every login is accepted and can do everything';
  return [{ path: ['permissions'], given: '', allowed }];
}

/** Drained queues are emptied completely, so they can't overlap with `static` (the other direction) or `exclude`. */
function drained({ peer, drain, static: statics, exclude }: LinkValues, index: number): Finding[] {
  return drain.flatMap((text, i): Finding[] => {
    const find = (allowed: string): Finding[] => [
      { path: ['links', index, 'drain', i], given: quoteValue(text), allowed },
    ];
    if (peer === 'lockstep') {
      return find(
        "needs `peer: activemq` or `peer: stomp`: to fetch a queue from another Lockstep broker, add it to `static` of that broker's link to this one",
      );
    }
    const pattern = DestinationPattern.parse(text);
    if (!isNamedQueue(text)) return find('must be a queue, such as /queue/orders: topics store no messages');
    const other = [...exclude, ...statics].find((one) => pattern?.overlaps(one) === true);
    return other === undefined ? [] : find(`overlaps ${other} in ${exclude.includes(other) ? 'exclude' : 'static'}`);
  });
}

/** A broker with `peer: stomp` does not report its consumers, so its destinations must be listed by name. */
function listed({ peer, include, static: statics, drain }: LinkValues, index: number): Finding[] {
  if (peer !== 'stomp') return [];
  const path = ['links', index];
  if (include.length + statics.length + drain.length === 0) {
    const allowed = 'must list destinations if the link has `peer: stomp`, for example [/queue/orders, /topic/prices]';
    return [{ path: [...path, 'include'], given: '', allowed }];
  }
  const allowed =
    'must be a name without wildcards if the link has `peer: stomp`, such as /queue/orders or /topic/prices';
  const isName = (text: string): boolean => isNamedDestination(text) && !hasWildcard(text);
  const find = (key: string, names: readonly string[]): Finding[] =>
    names.flatMap((text, i) =>
      isName(text) || (key === 'include' && parseExchangeAddress(text) !== null)
        ? []
        : [{ path: [...path, key, i], given: quoteValue(text), allowed }],
    );
  return [...find('include', include), ...find('static', statics), ...find('drain', drain)];
}

function links({ links: given }: ConfigValues): Finding[] {
  const findings: Finding[] = [];
  const seen = new Set<string>();
  for (const [index, link] of (given ?? []).entries()) {
    const { name, tls } = link;
    findings.push(...listed(link, index), ...drained(link, index));
    if (seen.has(name)) {
      findings.push({
        path: ['links', index, 'name'],
        given: quoteValue(name),
        allowed: 'is already the name of another link',
      });
    }
    seen.add(name);
    if ((tls?.cert === undefined) !== (tls?.key === undefined)) {
      findings.push({ path: ['links', index, 'tls'], given: '', allowed: 'needs both cert and key, or neither' });
    }
  }
  return findings;
}

export function checkMembership(values: ConfigValues): Finding[] {
  const { node, cluster } = values;
  if (cluster.members === undefined) {
    if (cluster.listen === undefined) return [];
    const allowed = 'needs cluster.members (--members), which names the nodes that may connect there';
    return [{ path: ['cluster', 'listen'], given: formatAddress(cluster.listen), allowed }];
  }
  const findings: Finding[] = [];
  const ids = Object.keys(cluster.members);
  for (const id of ids) {
    if (!idPattern.test(id)) {
      findings.push({
        path: ['cluster', 'members', id],
        given: quoteValue(id),
        allowed: `a member's id must be ${idAllowed}`,
      });
    }
  }
  if (!ids.includes(node)) {
    const allowed = `must be one of cluster.members, which are: ${ids.join(', ')}`;
    findings.push({ path: ['node'], given: quoteValue(node), allowed });
  }
  const seen = new Map<string, string>();
  for (const [id, address] of Object.entries(cluster.members)) {
    const text = formatAddress(address);
    const other = seen.get(text);
    if (other !== undefined) {
      const allowed = `is already the address of member '${other}'; each member needs its own`;
      findings.push({ path: ['cluster', 'members', id], given: text, allowed });
    }
    seen.set(text, id);
  }
  return findings;
}

function provenMembers({ cluster }: ConfigValues): Finding[] {
  const { secret, secretFile } = cluster;
  if (secret !== undefined && secretFile !== undefined) {
    const allowed =
      'must not be given with cluster.secretFile (--secret-file, LOCKSTEP_SECRET_FILE): remove one of them';
    return [{ path: ['cluster', 'secret'], given: '', allowed }];
  }
  if ((secret ?? secretFile ?? cluster.tls) !== undefined || cluster.members === undefined) return [];
  const addresses: { readonly path: ConfigPath; readonly address: Address }[] = [];
  if (cluster.listen !== undefined) addresses.push({ path: ['cluster', 'listen'], address: cluster.listen });
  for (const [id, address] of Object.entries(cluster.members)) {
    addresses.push({ path: ['cluster', 'members', id], address });
  }
  const open = addresses.find(({ address }) => !isLoopback(address.host));
  if (open === undefined) return [];
  const allowed =
    'is beyond loopback, where anybody could pose as a member: name a file with a shared secret in cluster.secretFile (--secret-file), give the secret in LOCKSTEP_SECRET, or name certificates in cluster.tls';
  return [{ path: open.path, given: formatAddress(open.address), allowed }];
}

function timing({ cluster }: ConfigValues): Finding[] {
  if (cluster.heartbeatMs * 3 <= cluster.electionMs) return [];
  const allowed = `must be at most a third of cluster.electionMs, which is ${cluster.electionMs}ms`;
  return [{ path: ['cluster', 'heartbeatMs'], given: `${cluster.heartbeatMs}ms`, allowed }];
}

function halfSent({ limits }: ConfigValues): Finding[] {
  const { halfSentBytes, bodyBytes, headerBytes } = limits;
  const least = bodyBytes + headerBytes;
  if (halfSentBytes === undefined || halfSentBytes >= least) return [];
  const allowed = `must be at least limits.bodyBytes and limits.headerBytes together, which is ${least}`;
  return [{ path: ['limits', 'halfSentBytes'], given: String(halfSentBytes), allowed }];
}

/** Checks the limits that the layers below impose on frames and segments. */
function carried({ limits, journal }: ConfigValues): Finding[] {
  const findings: Finding[] = [];
  const bytes = limits.headerBytes + limits.bodyBytes;
  if (bytes > messageBytesMax) {
    const key = limits.bodyBytes < limits.headerBytes ? 'headerBytes' : 'bodyBytes';
    const allowed = `allows frames of up to ${bytes} bytes, but an entry of the journal holds only ${messageBytesMax}: set it to at most ${messageBytesMax - bytes + limits[key]} (128MiB of body and 512KiB of headers fit), and send larger messages in parts`;
    findings.push({ path: ['limits', key], given: String(limits[key]), allowed });
  }
  if (journal.segmentBytes > segmentBytesMax) {
    const allowed = `must be at most ${segmentBytesMax} (2GiB): the node reads each journal file as a whole when it starts`;
    findings.push({ path: ['journal', 'segmentBytes'], given: String(journal.segmentBytes), allowed });
  }
  return findings;
}

/**
 * Minimum for the hard limit, in segments. Even an empty journal uses several, so a lower limit would always be
 * exceeded.
 */
const segmentsMin = 8;

function diskLimits({ journal }: ConfigValues): Finding[] {
  const { segmentBytes, softLimitBytes, hardLimitBytes } = journal;
  const findings: Finding[] = [];
  const least = segmentsMin * segmentBytes;
  if (hardLimitBytes !== undefined && hardLimitBytes < least) {
    const allowed = `must be at least ${segmentsMin} times journal.segmentBytes, which is ${least}`;
    findings.push({ path: ['journal', 'hardLimitBytes'], given: String(hardLimitBytes), allowed });
  }
  if (softLimitBytes !== undefined && hardLimitBytes !== undefined && softLimitBytes > hardLimitBytes) {
    const allowed = `must be at most journal.hardLimitBytes, which is ${hardLimitBytes}`;
    findings.push({ path: ['journal', 'softLimitBytes'], given: String(softLimitBytes), allowed });
  }
  return findings;
}

/** Checks the rules between keys, except those of `findUnprotected`. */
export function checkRules(
  values: ConfigValues,
  origin: (path: ConfigPath) => string,
  isStored: boolean,
): ConfigProblem[] {
  const rules = [
    adminPort,
    listeners,
    access,
    checkLdap,
    checkOidc,
    collectedTopics,
    policyCombinations,
    checkHostNames,
    checkExchanges,
    links,
    checkLinkedExchanges,
    checkMembership,
    provenMembers,
    timing,
    halfSent,
    carried,
    diskLimits,
    // Stored settings are exempt from these rules, because version 0.3.0 accepted settings that break them. Refusing
    // such settings would close the broker after an upgrade.
    ...(isStored ? [] : [checkFilters, userLevels, checkHostReferences]),
  ];
  return placeFindings(
    rules.flatMap((rule) => rule(values)),
    origin,
  );
}

/** Finds the keys that would be unprotected, because the configuration has no users. */
export function findUnprotected(values: ConfigValues, origin: (path: ConfigPath) => string): ConfigProblem[] {
  return placeFindings([...beyondLoopback(values), ...permissionsWithoutUsers(values)], origin);
}
