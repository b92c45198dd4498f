import type { ChangeResult, Difference, FileOverride, SettingsLoss } from '@lockstep/api';
import type { SettingsRevision } from '@lockstep/core';
import { everyHost, runInTurns } from '@lockstep/kernel';
import type { Clock } from '@lockstep/kernel';
import { exceedsLoss, formatList } from '@lockstep/node';
import type { RunningNode, SettingsCheck } from '@lockstep/node';
import { findReleasedLinkUsers, hasLogins, HostPermissions, isRuleOfBroker } from '@lockstep/security';
import type { SecuritySettings } from '@lockstep/security';

import { ConfigError } from '../config-error.ts';
import { checkDocument } from '../load-config.ts';
import type { NodeSettings } from '../load-config.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { findAccessWarnings } from './access-warnings.ts';
import { findDifferences, summarizeDifferences } from './differences.ts';
import { editEntry, SettingsRefusal } from './edit-document.ts';
import { describeExchangeChanges } from './exchange-changes.ts';
import { describeEntries } from './file-overrides.ts';
import { findLinkWarnings } from './link-warnings.ts';
import { findEffect } from './find-effect.ts';
import { explainOpenings, findOpenings } from './find-openings.ts';
import { checkHostChanges, findHostChanges, awaitRemovals } from './host-changes.ts';
import type { HostChanges } from './host-changes.ts';
import { describeReturningPasswords, findReturningPasswords } from './returning-passwords.ts';
import { inheritedNote, isWithoutLinks, keepLinks } from './test-broker.ts';

export interface SettingsPorts {
  readonly clock: Clock;
  /** The configuration of this node, without the broker's settings. */
  readonly local: () => NodeSettings;
}

export interface ChangeRequest {
  /** Returns the new document. @throws SettingsRefusal, ConfigError */
  readonly edit: (document: SettingsDocument) => SettingsDocument | Promise<SettingsDocument>;
  /** Null: the request has no login. */
  readonly author: string | null;
  /** The revision that must still be the latest; absent: any. */
  readonly baseRevision?: number | undefined;
  readonly dryRun: boolean;
  /** Whether the change may open the broker, or delete all its settings. */
  readonly allowOpen: boolean;
  /** Whether the change may remove a virtual host that has messages. */
  readonly force?: boolean;
  /** The most that the change may remove of the stored messages; absent: any amount. */
  readonly acceptedLoss?: SettingsLoss | undefined;
  /** Whether a whole document may change the links of a broker that was restored under another id. */
  readonly withLinks?: boolean;
  /**
   * An `adoption` copies entries from a node's file into the broker's settings. So, unlike the other kinds, it is not
   * refused if the members' files still set the changed keys.
   */
  readonly kind: 'document' | 'entry' | 'adoption';
}

type SettingsNode = Pick<RunningNode, 'queues' | 'services'>;

/** Each revision is one entry of the log, and each node parses it in one turn. */
export const documentCharactersMax: number = 4 * 1024 * 1024;
/** How often a change without a base revision is tried, if concurrent changes keep taking the next revision first. */
const attemptsMax = 20;

export function documentOf({ document }: SettingsRevision): SettingsDocument {
  return JSON.parse(document) as SettingsDocument;
}

/** Checks a change of the broker's settings with all members, and makes it. @throws SettingsRefusal */
export async function changeSettings(
  node: SettingsNode,
  ports: SettingsPorts,
  request: ChangeRequest,
): Promise<ChangeResult> {
  for (let attempt = 1; ; attempt++) {
    const latest = await node.services.settings.readForChange();
    if ('why' in latest) throw new SettingsRefusal(latest.why, latest.reason);
    if ((request.baseRevision ?? latest.revision) !== latest.revision)
      throw await describeConflict(node, request.baseRevision!, latest);
    const lacksLinks = isWithoutLinks(latest) && request.withLinks !== true;
    const { document, addedHosts, removedHosts, ...plan } = await planChange(
      node,
      ports,
      request,
      documentOf(latest),
      lacksLinks && request.kind === 'document',
    ).catch(refuseInvalid);
    const { acceptedLoss } = request;
    if (acceptedLoss !== undefined && exceedsLoss(plan.loss, acceptedLoss)) throw describeGreaterLoss(plan);
    const releasesLinks = isWithoutLinks(latest) && !lacksLinks;
    if (request.dryRun || (plan.differences.length === 0 && !releasesLinks))
      return { done: true, revision: latest.revision, changed: false, ...plan, pending: [] };
    const revision = latest.revision + 1;
    const { hostRemovals } = node.services;
    const keepsMessages = request.force !== true;
    const outcome = await node.services.settings.add({
      revision,
      atMs: Math.floor(ports.clock.wallMs()),
      author: request.author ?? '',
      changes: [
        summarizeDifferences(plan.differences) || 'links released',
        ...(lacksLinks ? [inheritedNote(latest)] : []),
      ].join('\n'),
      document,
      addedHosts,
      removedHosts,
      keepsMessages,
      ...(acceptedLoss !== undefined && { acceptedLoss }),
    });
    if (outcome.done) {
      const warnings = [...plan.warnings, ...(await awaitRemovals(hostRemovals, removedHosts))];
      return { done: true, revision, changed: true, ...plan, warnings, pending: outcome.pending };
    }
    if (outcome.why !== 'outdated' || attempt === attemptsMax) throw new SettingsRefusal(outcome.why, outcome.reason);
  }
}

function refuseInvalid(error: unknown): never {
  throw error instanceof ConfigError ? new SettingsRefusal('refused', error.message) : error;
}

function describeGreaterLoss({ effect, loss }: Pick<ChangeResult, 'effect' | 'loss'>): SettingsRefusal {
  const reason = `nothing was changed, because the change now removes other messages than its preview said: ${effect.text}`;
  return new SettingsRefusal('outdated', reason, { loss });
}

async function describeConflict(node: SettingsNode, base: number, latest: SettingsRevision): Promise<SettingsRefusal> {
  const { value: old } = await node.services.settings.read(base);
  const earlier = base === 0 ? {} : old === null ? null : documentOf(old);
  const differences = earlier === null ? [] : findDifferences(earlier, documentOf(latest));
  const since = differences.length === 0 ? '' : `; changed since then:\n${summarizeDifferences(differences)}`;
  const reason = `nothing was changed: the change is based on revision ${base}, and the latest is ${latest.revision}${since}`;
  return new SettingsRefusal('outdated', reason, { revision: latest.revision, differences });
}

/** @throws SettingsRefusal, ConfigError */
async function planChange(
  node: SettingsNode,
  ports: SettingsPorts,
  request: ChangeRequest,
  old: SettingsDocument,
  keepsLinks: boolean,
): Promise<
  Omit<ChangeResult, 'done' | 'revision' | 'changed' | 'pending'> & HostChanges & { readonly document: string }
> {
  const local = ports.local();
  const wanted = await request.edit(old);
  const { document: edited, notes: linkNotes } = keepsLinks ? keepLinks(old, wanted) : { document: wanted, notes: [] };
  const { length } = JSON.stringify(edited);
  if (length > documentCharactersMax)
    throw new SettingsRefusal(
      'refused',
      `the settings have ${length} characters; the limit is ${documentCharactersMax}`,
    );
  const warnings = [...checkDocument(edited), ...linkNotes];
  const { document, notes } = withoutReleasedLinks(local, old, edited);
  warnings.push(...notes);
  const text = JSON.stringify(document);
  // The passwords of an adoption are in force already, through a node's file.
  const history = request.kind === 'adoption' ? [] : node.services.settings.localRevisions;
  const returning = await runInTurns(ports.clock, findReturningPasswords(history, old, document));
  const differences = findDifferences(old, document, returning);
  warnings.push(...describeReturningPasswords(returning));
  const [before, after] = [local.withDocument(old), local.withDocument(document)];
  const review =
    differences.length === 0 ? unreviewed : await reviewChange(node, request, { old, document, differences });
  if (differences.length > 0) warnings.push(...checkAdministrators(before.security, after.security, request));
  if (review.problems.length > 0) throw new SettingsRefusal('refused', review.problems.join('\n'));
  warnings.push(...(await describeExchangeChanges(node, ports.clock, before.exchanges, after.exchanges)));
  const hosts = findHostChanges(before.security, after.security);
  warnings.push(
    ...(await checkHostChanges(node.services.hostRemovals, hosts, request.force === true || request.dryRun)),
  );
  const { effect, loss, missing, flows } = await findEffect(node, ports.clock, document, [before, after]);
  warnings.push(...findAccessWarnings(before.security, after.security), ...flows);
  const links = differences.length === 0 ? [] : ((await node.services.links.list()) ?? []);
  warnings.push(...findLinkWarnings(before, after, links));
  for (const id of differences.length === 0 ? [] : missing.filter((one) => !review.missing.includes(one)))
    warnings.push(`the effect lacks the clients of node ${id}, which is too busy to describe them`);
  return {
    document: text,
    ...hosts,
    differences,
    effect,
    loss,
    warnings: [...review.openings, ...warnings, ...review.warnings],
    needsAllowOpen: review.openings.length > 0,
    overrides: review.overrides,
  };
}

/**
 * Removes `link` from the users that the change takes out of their last virtual host (`findReleasedLinkUsers`).
 * @throws ConfigError
 */
function withoutReleasedLinks(
  local: NodeSettings,
  old: SettingsDocument,
  edited: SettingsDocument,
): { readonly document: SettingsDocument; readonly notes: readonly string[] } {
  const before = local.withDocument(old).security;
  const notes: string[] = [];
  let document = edited;
  if (before.virtualHosts === undefined) return { document, notes };
  for (const name of findReleasedLinkUsers(before, local.withDocument(edited).security)) {
    // A user in a node's file cannot be changed here. That node refuses the change when the members check it.
    if (local.security.users.some((user) => user.name === name)) continue;
    document = editEntry(document, { section: 'users', name, action: 'change', values: { link: null } });
    notes.push(
      `${name} has no virtual host left, and its links would get all destinations of the default host: it loses \`link\`, so remove that from your files too`,
    );
  }
  return { document, notes };
}

/** Returns warnings. @throws SettingsRefusal if the broker would be closed to all administrators */
function checkAdministrators(before: SecuritySettings, after: SecuritySettings, request: ChangeRequest): string[] {
  const { users, permissions } = after;
  if (!hasLogins(after)) return [];
  const rules = new HostPermissions(after);
  const administrators = users.filter(
    ({ name, password, groups }) => password !== null && rules.administersBroker({ user: name, groups }),
  );
  if (administrators.length === 0) {
    // No entry of `users` is an administrator, but a user of LDAP or with a token may be one. The broker does not know
    // the members of their groups, so it only checks that some group could administer it.
    const groups = ['', ...(permissions?.find(isRuleOfBroker)?.admin ?? []), ...(after.restricted?.except ?? [])];
    const hasAdminGroup = groups.some((group) => rules.administersBroker({ user: null, groups: [group] }));
    if (hasAdminGroup && hasLogins({ ...after, users: [] }))
      return ['only users of the directory or the issuer can administer the broker: add one for emergencies'];
    const remedy =
      "a user with a password needs a group that has `admin` in the permission with match: '>', and must not be restricted";
    const old = before.permissions?.find(isRuleOfBroker);
    const fresh = after.permissions?.find(isRuleOfBroker);
    const hint =
      old?.host === everyHost && fresh !== undefined && fresh.host === undefined
        ? ". The administrators are in the entry with host '*': to change that entry, add --host '*'"
        : '';
    throw new SettingsRefusal('refused', `nobody could administer the broker with these settings: ${remedy}${hint}`);
  }
  const names = formatList(administrators.slice(0, 5).map(({ name }) => name));
  if (!hasLogins(before)) return [`clients and commands need a login with these settings; administrators: ${names}`];
  const wasUser = before.users.some(({ name }) => name === request.author);
  if (!wasUser || administrators.some(({ name }) => name === request.author)) return [];
  return [`${request.author} cannot administer the broker with these settings; administrators: ${names}`];
}

interface PlannedChange {
  readonly old: SettingsDocument;
  readonly document: SettingsDocument;
  readonly differences: readonly Difference[];
}

/** What a change means for the members, each of which has a file of its own. */
interface Review {
  /** Why members cannot use the changed settings. */
  readonly problems: readonly string[];
  readonly openings: readonly string[];
  readonly overrides: readonly FileOverride[];
  readonly warnings: readonly string[];
  /** The members that do not answer. */
  readonly missing: readonly string[];
}

const unreviewed: Review = { problems: [], openings: [], overrides: [], warnings: [], missing: [] };

/** Asks all members about the change. @throws SettingsRefusal if it opens the broker without `allowOpen` */
async function reviewChange(node: SettingsNode, request: ChangeRequest, change: PlannedChange): Promise<Review> {
  const { old, document, differences } = change;
  const { items, missing } = await node.services.settings.check(JSON.stringify(document));
  const openings = findOpenings({
    before: old,
    after: document,
    isSingleEntry: request.kind === 'entry',
    withoutLocalLogins: [...items.filter((check) => !check.hasLocalLogins).map((check) => check.node), ...missing],
  });
  if (openings.length > 0 && !request.allowOpen) throw new SettingsRefusal('refused', explainOpenings(openings));
  const changesUsers = differences.some(({ section }) => section === 'users');
  const witnesses = changesUsers && request.kind !== 'adoption' ? await node.services.settings.checkWitnesses() : [];
  const overrides = [
    ...items.flatMap((check) => findOverride(check, change)),
    ...witnesses.flatMap((check) => findOverride({ ...check, localKeys: [] }, change)),
  ];
  return {
    problems: items.flatMap((check) => findProblems(check, request.kind === 'adoption' ? [] : differences, document)),
    openings: openings.map((opening) => opening.replace(/^it /, 'the change ')),
    overrides,
    missing,
    warnings: [
      ...overrides.map(
        (one) =>
          `node ${one.node} overrides the change with ${describeEntries(one)} of its own: delete that from its file, and reload the node`,
      ),
      ...missing.map((id) => `node ${id} does not answer, so its file and its secrets were not checked`),
    ],
  };
}

function findOverride(check: SettingsCheck, { document, differences }: PlannedChange): FileOverride[] {
  const names = new Set(differences.filter(({ section }) => section === 'users').map(({ name }) => name));
  const users = check.prevailingUsers.filter((name) => names.has(name));
  const keys = changedLocalKeys(check, differences).filter((key) => !Object.hasOwn(document, key));
  return users.length + keys.length === 0 ? [] : [{ node: check.node, users, keys }];
}

function changedLocalKeys({ localKeys }: SettingsCheck, differences: readonly Difference[]): readonly string[] {
  return localKeys.filter((key) => key !== 'users' && differences.some(({ section }) => section === key));
}

function findProblems(check: SettingsCheck, differences: readonly Difference[], document: SettingsDocument): string[] {
  const twice = changedLocalKeys(check, differences).filter((key) => Object.hasOwn(document, key));
  const remedy =
    'delete that there and reload the node; `lockstep settings adopt` first copies the entries into the broker';
  const ofFile =
    twice.length === 0 ? [] : [`its file still sets ${describeEntries({ users: [], keys: twice })}: ${remedy}`];
  return [...check.problems, ...ofFile].map((line) => `node ${check.node}: ${line}`);
}
