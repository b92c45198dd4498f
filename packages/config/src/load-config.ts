import type { z } from 'zod';

import { assert, defaultHost, exchangesByHost, suggestName } from '@lockstep/kernel';
import type { Address, BrokerId, ExchangeEntry, NodeId } from '@lockstep/kernel';
import type {
  ClusterOptions,
  DestinationRule,
  DuplicateOptions,
  JournalOptions,
  LimitOptions,
  LinkSettings,
} from '@lockstep/node';
import { programHeapBytes } from '@lockstep/node';
import type { SecuritySettings } from '@lockstep/security';

import { listenerKinds } from './access-schema.ts';
import type { ConfiguredListenerKind, ListenerValues, TlsValues } from './access-schema.ts';
import { ConfigError, formatProblem, placeFindings } from './config-error.ts';
import type { ConfigPath, ConfigProblem } from './config-error.ts';
import { findWarnings } from './find-warnings.ts';
import { linkSettings } from './link-schema.ts';
import { loginSettings } from './login-schema.ts';
import { checkMembership, checkRules, findUnprotected } from './rules.ts';
import { configSchema, knownKeys } from './schema.ts';
import type { ClusterTlsValues } from './cluster-schema.ts';
import type { ConfigValues, LimitValues, LogLevel } from './schema.ts';
import { findPrivateValues, overlayDocument, pickDocument, resolveSecrets } from './settings-document.ts';
import type { SettingsDocument } from './settings-document.ts';
import { defaultAdminAddress, defaultListenerAddresses, getIn, mergeSources, PathReader } from './sources.ts';
import type { ConfigSources, MergedSources } from './sources.ts';
import { mayHoldSecret, showUnlessSecret } from './without-secrets.ts';
import type { YamlFile } from './yaml-file.ts';

const DEFAULT_PEERS: Address = { host: '127.0.0.1', port: 61_619 };

const mebibyte = 1024 ** 2;
const gibibyte = 1024 ** 3;

/** Absolute paths. */
interface CertificatePaths {
  readonly cert: string;
  readonly key: string;
  readonly ca: string | null;
}

export interface ListenerSettings {
  readonly kind: ConfiguredListenerKind;
  readonly listen: Address;
  readonly advertise: Address | null;
  /** Left out: the listener is in the network without a name. */
  readonly network?: string;
  readonly anonymous: boolean;
  readonly proxyProtocol: boolean;
  /** Left out: the listener serves only the protocol of its kind. */
  readonly detectOpenWire?: true;
  readonly clientCertificates: 'none' | 'optional' | 'required';
  /** Origins of the web pages that may connect; null: not configured. */
  readonly origins: readonly string[] | null;
  /** Its own certificate; left out: that of the node. */
  readonly tls?: CertificatePaths;
}

/** A file that a key of `ldap` or `oidc` names. */
export interface LoginFile {
  /** Example: `ldap.ca`. */
  readonly key: string;
  /** Absolute. */
  readonly path: string;
}

/** All settings of a node. */
export interface NodeSettings extends SettledValues {
  /** Warnings for the log about settings that are probably mistakes. */
  readonly warnings: readonly string[];
  /**
   * `unprotected` describes the keys that need users, if the configuration has no users. `missingSecrets` describes the
   * named secrets that have no value.
   */
  readonly unprotected: readonly string[];
  readonly missingSecrets: readonly string[];
  /** The keys of the broker's settings that the node's own configuration sets. */
  readonly localKeys: readonly string[];
  /** Returns the keys of the broker's settings as they are written in the node's file, with their secrets. */
  readonly fileEntries: () => SettingsDocument;
  /** Returns the node's own configuration together with these settings of the broker. @throws ConfigError */
  readonly withDocument: (document: SettingsDocument) => NodeSettings;
}

interface SettledValues {
  readonly broker: BrokerId;
  readonly node: NodeId;
  /** Absolute path of the data directory. */
  readonly data: string;
  readonly listeners: readonly ListenerSettings[];
  readonly admin: Address | null;
  /** Whether the admin port accepts requests without a login. */
  readonly adminIsOpen: boolean;
  /** Whether the admin port refuses users without `admin` or `watch`. */
  readonly adminIsForOperators: boolean;
  /** Whether the admin port uses HTTPS, with the certificate in `tls`. */
  readonly adminIsSecure: boolean;
  /** Addresses and ranges of the trusted proxies in front of the admin port. */
  readonly adminProxies: readonly string[];
  /** Additional host names for requests to the admin port; null: not configured. */
  readonly adminHosts: readonly string[] | null;
  readonly cluster: Omit<ClusterOptions, 'secret' | 'tls'>;
  readonly slaveClients: 'serve' | 'refuse';
  readonly clientThreads: number | 'auto';
  readonly keepAliveMs: number;
  readonly destinations: readonly DestinationRule[];
  readonly exchanges: readonly ExchangeEntry[];
  readonly duplicates: DuplicateOptions;
  readonly links: readonly LinkSettings[];
  /** Absolute path. */
  readonly secretFile: string | null;
  /** The secret of the members, if it is not in a file. */
  readonly secret: string | null;
  /** Absolute paths. */
  readonly clusterTls: ClusterTlsValues | null;
  /** The certificate of the admin port, and of the listeners without their own. */
  readonly tls: CertificatePaths | null;
  readonly security: SecuritySettings;
  readonly loginFiles: readonly LoginFile[];
  readonly journal: JournalOptions;
  readonly limits: LimitOptions;
  /** `auditFile`: absolute path; null: none. */
  readonly log: { readonly level: LogLevel; readonly pretty: boolean; readonly auditFile: string | null };
}

/**
 * Merges, validates and completes the configuration. @throws ConfigError with the position, the given value and the
 * allowed values of each mistake
 */
export function loadConfig(sources: ConfigSources): NodeSettings {
  const { settings, values, unprotected, missingSecrets } = load(sources, null);
  // A node that joins a cluster learns the broker's users later, and refuses clients until then.
  const mayJoin = settings.cluster.members.length > 1;
  const isProtected =
    unprotected.length === 0 ||
    (!values.cluster.witness && (mayJoin || sources.brokerHasUsers?.(settings.data) === true));
  const problems = [...(isProtected ? [] : unprotected), ...missingSecrets];
  if (problems.length > 0) throw new ConfigError(problems.map((problem) => ({ ...problem, isOfNode: true })));
  return settings;
}

/**
 * Validates the settings of a broker by themselves, and returns warnings. `file`: the file that they come from.
 * @throws ConfigError
 */
export function checkDocument(values: SettingsDocument, file?: YamlFile): readonly string[] {
  const yaml = file ?? { name: '/dev/null', values, scalars: [], oddBlank: null, locate: () => '' };
  const problems = findPrivateValues(values, (path) => yaml.locate(path));
  if (problems.length > 0) throw new ConfigError(problems);
  const anyMachine = { environment: {}, flags: {}, anonymous: false, memoryBytes: gibibyte, workingDirectory: '' };
  const paths = { resolvePath: (_directory: string, path: string) => path, exists: () => false };
  return load({ file: { yaml, directory: '' }, ...anyMachine, ...paths }, null).settings.warnings;
}

/** The node that a configuration describes, and the place of its data. */
export interface NodeIdentity {
  readonly broker: string;
  readonly node: string;
  /** False: `node` is the default. */
  readonly isNodeNamed: boolean;
  readonly isWitness: boolean;
  readonly members: Readonly<Record<string, Address>>;
  readonly data: string;
}

/**
 * Loads only the node's identity, for commands that open no ports. The rules for a running node are not checked,
 * because the operator's shell may lack the variables with users and secrets that the service has.
 * @throws ConfigError
 */
export function loadNodeIdentity(sources: ConfigSources): NodeIdentity {
  const { merged, values } = parse(sources, null);
  const { broker, node, cluster } = values;
  const isNodeNamed = getIn(merged.values, ['node']) !== undefined;
  const paths = new PathReader(sources, merged);
  const data = paths.read(['data'], values.data);
  const findings = isNodeNamed && cluster.members !== undefined ? checkMembership(values) : [];
  const problems = [...placeFindings(findings, (path) => merged.origin(path)), ...paths.problems];
  if (problems.length > 0) throw new ConfigError(problems);
  return { broker, node, isNodeNamed, isWitness: cluster.witness, members: cluster.members ?? {}, data };
}

interface Loaded {
  readonly settings: NodeSettings;
  readonly values: ConfigValues;
  readonly unprotected: readonly ConfigProblem[];
  readonly missingSecrets: readonly ConfigProblem[];
}

interface Parsed extends Pick<Loaded, 'values' | 'missingSecrets'> {
  /** Without the settings of the broker. */
  readonly local: MergedSources;
  readonly merged: MergedSources;
}

/** Checks each value by itself. @throws ConfigError */
function parse(sources: ConfigSources, document: SettingsDocument | null): Parsed {
  const yaml = sources.file?.yaml ?? null;
  const local = mergeSources(yaml, sources.environment, sources.flags);
  const named = document === null ? local : overlayDocument(local, document);
  const { values: resolved, missing: missingSecrets } = resolveSecrets(named, local.values, sources.environment);
  const merged = { ...named, values: resolved };
  const parsed = configSchema.safeParse(merged.values);
  if (!parsed.success) {
    const problems = parsed.error.issues.flatMap((issue) => problemsOf(issue, merged, yaml));
    const cause = yaml?.oddBlank ?? null;
    throw new ConfigError(cause === null ? problems : [cause, ...problems]);
  }
  const misread = yaml === null || document !== null ? [] : misreadNumbers(yaml, merged, parsed.data);
  if (misread.length > 0) throw new ConfigError(misread);
  const values = sources.anonymous ? withAnonymousListeners(parsed.data) : parsed.data;
  return { local, merged, values, missingSecrets };
}

/** `document`: the settings of the broker; null: they are left out. @throws ConfigError */
function load(sources: ConfigSources, document: SettingsDocument | null): Loaded {
  const yaml = sources.file?.yaml ?? null;
  const { local, merged, values, missingSecrets } = parse(sources, document);
  const origin = (path: ConfigPath): string => merged.origin(path);
  const unprotected = findUnprotected(values, origin);
  const broken = checkRules(values, origin, document !== null);
  if (broken.length > 0) throw new ConfigError([...unprotected, ...broken]);
  const paths = new PathReader(sources, merged);
  const settled = settle(values, (path, text) => paths.read(path, text), sources);
  if (paths.problems.length > 0) throw new ConfigError(paths.problems);
  const security = {
    ...settled.security,
    users: settled.security.users.map((user) =>
      sources.isHashedHere === undefined ? user : { ...user, isHashedHere: sources.isHashedHere(user.password) },
    ),
    ...(unprotected.length === 0 ? {} : { needsUsers: true }),
    ...(document?.['users'] === undefined ? {} : { isReplicated: true }),
  };
  const settings: NodeSettings = {
    ...settled,
    security,
    warnings: findWarnings(yaml, values, merged),
    unprotected: unprotected.map(formatProblem),
    missingSecrets: missingSecrets.map(formatProblem),
    localKeys: Object.keys(pickDocument(local.values)),
    fileEntries: () => pickDocument(yaml?.values ?? {}),
    withDocument: (other) => load(sources, other).settings,
  };
  return { settings, values, unprotected, missingSecrets };
}

function withAnonymousListeners(values: ConfigValues): ConfigValues {
  return {
    ...values,
    listeners: values.listeners?.map((listener) => ({ ...listener, anonymous: true })),
    admin: values.admin === undefined ? undefined : { ...values.admin, anonymous: true },
  };
}

function problemsOf(issue: z.core.$ZodIssue, merged: MergedSources, file: YamlFile | null): ConfigProblem[] {
  const path = issue.path as ConfigPath;
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => unknownKey([...path, key], merged));
  const given = getIn(merged.values, path);
  const hint = spellingHint(file, path, given, 'expected' in issue && issue.expected === 'string');
  return [
    {
      where: merged.origin(path),
      key: path.join('.'),
      given: given === undefined ? null : showUnlessSecret(path, given),
      allowed: given === undefined ? `is missing; it ${issue.message}` : `${issue.message}${hint}`,
    },
  ];
}

function sectionOf(path: ConfigPath): readonly string[] {
  return path.filter((step) => typeof step === 'string');
}

function unknownKey(path: ConfigPath, merged: MergedSources): ConfigProblem {
  const name = String(path[path.length - 1]);
  const section = sectionOf(path.slice(0, -1));
  const where = merged.origin(path);
  const key = path.join('.');
  const known = knownKeys[section.join('.')] ?? [];
  if (getIn(merged.values, path) === null && mayHoldSecret(path.slice(0, -1))) {
    // In `{ name: ann, password:secret }`, the secret is part of the key, so the key is not shown.
    const allowed = 'a key has no value; write `key: value`, with a space after the colon';
    return { where, key: path.slice(0, -1).join('.'), given: null, allowed };
  }
  const meant = suggestName(name, known);
  const hint = meant === undefined ? `known keys: ${known.join(', ')}` : `did you mean '${meant}'?`;
  return { where, key, given: null, allowed: `there is no such key; ${hint}` };
}

function settle(
  values: ConfigValues,
  absolute: (path: ConfigPath, text: string) => string,
  { memoryBytes, heapBytes }: Pick<ConfigSources, 'memoryBytes' | 'heapBytes'>,
): SettledValues {
  const { cluster, journal, log, limits, listeners, exchanges = [] } = values;
  const exchangeNames = exchangesByHost(exchanges);
  const { sendWait, transactionAge, ...otherLimits } = limits;
  const processBytes = limits.processBytes ?? memoryBytes;
  const node = values.node as NodeId;
  return {
    broker: values.broker as BrokerId,
    node,
    data: absolute(['data'], values.data),
    listeners: listeners?.map((listener, index) => listenerSettings(listener, index, absolute)) ?? defaultListeners(),
    admin: values.admin?.listen ?? (listeners === undefined ? defaultAdminAddress : null),
    adminIsForOperators: values.admin?.operatorsOnly ?? false,
    adminIsOpen: values.admin?.anonymous ?? false,
    adminIsSecure: values.admin?.tls ?? false,
    adminProxies: values.admin?.trustedProxies ?? [],
    adminHosts: values.admin?.hosts ?? null,
    cluster: settleCluster(cluster, node),
    slaveClients: values.slaveClients,
    clientThreads: values.clientThreads,
    keepAliveMs: values.keepAlive,
    tls: values.tls === undefined ? null : certificatePaths(['tls'], values.tls, absolute),
    ...settleSecurity(values, absolute),
    destinations: values.destinations ?? [],
    exchanges,
    links: (values.links ?? []).map((link, i) =>
      linkSettings(link, exchangeNames.of(link.localHost ?? defaultHost), (key, file) =>
        absolute(['links', i, ...key], file),
      ),
    ),
    duplicates: { idsMax: values.duplicates.ids ?? null, ageMs: values.duplicates.age },
    secretFile: cluster.secretFile === undefined ? null : absolute(['cluster', 'secretFile'], cluster.secretFile),
    secret: cluster.secret ?? null,
    clusterTls: cluster.tls === undefined ? null : tlsPaths(cluster.tls, absolute),
    journal: {
      ...journal,
      cacheBytes: journal.cacheBytes ?? Math.min(64 * mebibyte, Math.max(mebibyte, Math.floor(processBytes / 32))),
      snapshotBytes: journal.snapshotBytes ?? journal.segmentBytes,
      softLimitBytes: journal.softLimitBytes ?? null,
      hardLimitBytes: journal.hardLimitBytes ?? null,
    },
    limits: {
      ...otherLimits,
      sendWaitMs: sendWait,
      transactionAgeMs: transactionAge,
      ...settleTopicBacklogs(limits),
      ...settleMemory(limits, processBytes, heapBytes),
    },
    log: { ...log, auditFile: log.auditFile === undefined ? null : absolute(['log', 'auditFile'], log.auditFile) },
  };
}

function settleCluster(cluster: ConfigValues['cluster'], node: NodeId): SettledValues['cluster'] {
  const members = Object.entries(cluster.members ?? { [node]: DEFAULT_PEERS }).map(([id, address]) => ({
    id: id as NodeId,
    address,
  }));
  const memberAddress = members.find(({ id }) => id === node)?.address ?? DEFAULT_PEERS;
  return {
    members,
    // The node listens for other nodes even if `members` lists only itself, because other nodes may join later.
    listen: cluster.members === undefined ? null : (cluster.listen ?? memberAddress),
    witness: cluster.witness,
    holdsFeatureLevel: cluster.holdFeatureLevel,
    refusedMeansDead: cluster.refusedMeansDead,
    electionMs: cluster.electionMs,
    heartbeatMs: cluster.heartbeatMs,
    leaseMs: cluster.lease,
    masterWaitMs: cluster.masterWait,
    portsWithoutMaster: cluster.portsWithoutMaster,
    standbyLagMs: cluster.standbyLag,
  };
}

/** Each path of `ldap` and `oidc` names a file that the node reads. */
function settleSecurity(
  values: ConfigValues,
  absolute: (path: ConfigPath, text: string) => string,
): Pick<SettledValues, 'security' | 'loginFiles'> {
  const loginFiles: LoginFile[] = [];
  const security = {
    users: (values.users ?? []).map((user) => ({ ...user, password: user.password ?? null })),
    permissions: values.permissions?.map((rule) => ({ ...rule, create: rule.create ?? null })) ?? null,
    hosts: values.hosts ?? null,
    ...(values.anonymousNeedsPermissions && { anonymousNeedsPermissions: true }),
    ...(values.restricted && { restricted: values.restricted }),
    ...(values.xaRecovery && { xaRecovery: values.xaRecovery }),
    ...(values.populateJMSXUserID && { populateJMSXUserID: true }),
    ...(values.virtualHosts && { virtualHosts: values.virtualHosts }),
    ...loginSettings(values, (key, text) => {
      const path = absolute(key, text);
      loginFiles.push({ key: key.join('.'), path });
      return path;
    }),
  };
  return { security, loginFiles };
}

/** A team that has limited the backlogs of subscribers gets a spool only if it asks for one. */
function settleTopicBacklogs({
  topicBacklogBytes,
  topicSpoolBytes,
}: LimitValues): Required<Pick<LimitOptions, 'topicBacklogBytes' | 'topicSpoolBytes'>> {
  return {
    topicBacklogBytes: topicBacklogBytes ?? 16 * mebibyte,
    topicSpoolBytes: topicSpoolBytes ?? (topicBacklogBytes === undefined ? 1024 * mebibyte : 0),
  };
}

/**
 * Derives the memory limits from the budget of the process. Node.js sizes its heap for the whole machine, so if
 * `limits.processBytes` is set, the heap counts only up to half of that budget.
 */
function settleMemory(
  limits: LimitValues,
  processBytes: number,
  heapBytes: number | undefined,
): Pick<LimitOptions, 'halfSentBytes' | 'indexBytes' | 'heapBytes'> & { readonly processBytes: number } {
  const halfBytes = Math.floor(processBytes / 2);
  // The index of waiting messages gets half of the budget, less up to 64 MiB. The process must stay below the first
  // step of `memorySteps` even with a full index, and the program and its caches need room as well.
  const indexBytes = halfBytes - Math.min(64 * mebibyte, Math.max(0, halfBytes - 64 * mebibyte));
  const heapBytesMax = limits.processBytes === undefined ? Infinity : halfBytes - programHeapBytes;
  return {
    processBytes,
    halfSentBytes: limits.halfSentBytes ?? defaultHalfSentBytes(limits, processBytes),
    indexBytes: limits.indexBytes ?? indexBytes,
    ...(heapBytes !== undefined && { heapBytes: Math.min(heapBytes, heapBytesMax) }),
  };
}

/**
 * At least twice the maximum frame size, because a frame without `content-length` can need that much memory while it
 * arrives.
 */
function defaultHalfSentBytes({ headerBytes, bodyBytes }: LimitValues, memoryBytes: number): number {
  const share = Math.min(gibibyte, Math.floor(memoryBytes / 8));
  return Math.max(share, 2 * (headerBytes + bodyBytes));
}

function listenerSettings(
  listener: ListenerValues,
  index: number,
  absolute: (path: ConfigPath, text: string) => string,
): ListenerSettings {
  const { anonymous, proxyProtocol, clientCertificates, network } = listener;
  const kind = listenerKinds.find((one) => listener[one] !== undefined);
  const listen = kind === undefined ? undefined : listener[kind];
  assert(kind !== undefined && listen !== undefined, 'every listener has an address');
  const others = {
    advertise: listener.advertise ?? null,
    origins: listener.origins ?? null,
    ...(network && { network }),
    ...(listener.detectOpenWire && { detectOpenWire: true as const }),
  };
  const tls = listener.tls && certificatePaths(['listeners', index, 'tls'], listener.tls, absolute);
  return { kind, listen, anonymous, proxyProtocol, clientCertificates, ...others, ...(tls && { tls }) };
}

function defaultListeners(): readonly ListenerSettings[] {
  const plain = { anonymous: false, proxyProtocol: false, clientCertificates: 'none' } as const;
  return defaultListenerAddresses.map((one) => ({ ...one, ...plain, advertise: null, origins: null }));
}

function certificatePaths(
  section: ConfigPath,
  { cert, key, ca }: TlsValues,
  absolute: (path: ConfigPath, text: string) => string,
): CertificatePaths {
  const at = (name: string, text: string): string => absolute([...section, name], text);
  return { cert: at('cert', cert), key: at('key', key), ca: ca === undefined ? null : at('ca', ca) };
}

function tlsPaths(tls: ClusterTlsValues, absolute: (path: ConfigPath, text: string) => string): ClusterTlsValues {
  const at = (key: keyof ClusterTlsValues): string => absolute(['cluster', 'tls', key], tls[key]);
  return { cert: at('cert'), key: at('key'), ca: at('ca') };
}

const THOUSANDS = /^\d{1,3}(?:[.,'_ ]\d{3})+(?!\d)/;

/**
 * Finds unquoted text that YAML parses as a number and that would change: `01` to `1`, `1.10` to `1.1`. `values`:
 * parsed by the schema.
 */
function misreadNumbers(file: YamlFile, merged: MergedSources, values: unknown): readonly ConfigProblem[] {
  return file.scalars.flatMap(({ path, isKey, value, text }): ConfigProblem[] => {
    if (typeof value !== 'number' || String(value) === text || !merged.fromFile(path)) return [];
    const where = merged.origin(path);
    const problem = { where, key: path.join('.'), given: text };
    if (isKey || typeof getIn(values, path) === 'string') {
      return [{ ...problem, allowed: `must be written "${text}": without quotes, YAML reads the number ${value}` }];
    }
    return THOUSANDS.test(text) ? [{ ...problem, allowed: separatorsHint }] : [];
  });
}

const separatorsHint = 'must be written without thousands separators, for example 500000';

/** Returns a hint for the error message if the value would be valid in another notation; otherwise an empty text. */
function spellingHint(file: YamlFile | null, path: ConfigPath, given: unknown, wantsText: boolean): string {
  if (wantsText && (typeof given === 'number' || typeof given === 'boolean')) return '; put it in quotes';
  if (typeof given !== 'string' && typeof given !== 'number') return '';
  const key = path.join('.');
  const typed = file?.scalars.find((scalar) => !scalar.isKey && scalar.path.join('.') === key);
  return THOUSANDS.test(typed?.value === given ? typed.text : String(given)) ? `; it ${separatorsHint}` : '';
}
