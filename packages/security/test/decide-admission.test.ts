/** Tries every situation of a node at every entry point, against the rules and against the tables of the manual. */
import { readFileSync } from 'node:fs';

import t from 'tap';

import { decideAdmission, requestKinds } from '../src/decide-admission.ts';
import type { AdminPort, EntryPoint, AdmissionFacts, RequestKind } from '../src/decide-admission.ts';

const values: { readonly [Key in keyof AdmissionFacts]: readonly AdmissionFacts[Key][] } = {
  isWitness: [false, true],
  contact: ['no-broker', 'no-master', 'catching-up', 'caught-up', 'paused'],
  settings: ['unknown', 'known', 'unusable'],
  hasLogins: [false, true],
  needsLogins: [false, true],
  membersWithLogins: [null, [], ['b'], ['b', 'c']],
};
const situations = Object.entries(values).reduce<object[]>(
  (partial, [key, all]) => partial.flatMap((one) => all.map((value) => ({ ...one, [key]: value }))),
  [{}],
) as AdmissionFacts[];
const adminPorts: readonly AdminPort[] = ['admin', 'exposed-admin', 'anonymous-admin'];
const entryPoints: readonly EntryPoint[] = [
  { port: 'stomp' },
  { port: 'anonymous-stomp' },
  ...adminPorts.flatMap((port) => requestKinds.map((request) => ({ port, request }))),
];

type Outcome = 'anybody' | 'users' | 'nobody' | 'later';

function outcomeOf(node: AdmissionFacts, entryPoint: EntryPoint): Outcome {
  const decision = decideAdmission(node, entryPoint);
  if (typeof decision === 'string') return decision;
  return decision.cause === 'not-ready' ? 'later' : 'nobody';
}

const othersHaveLogins = ({ membersWithLogins }: AdmissionFacts): boolean => (membersWithLogins ?? []).length > 0;
const isNew = (node: AdmissionFacts): boolean =>
  node.isWitness ? !node.hasLogins && node.membersWithLogins === null : node.settings === 'unknown';

type Case = AdmissionFacts & { port: EntryPoint['port']; request?: RequestKind; outcome: Outcome; isIn: boolean };

/** Each function finds the cases that break its rule. */
const rules: Readonly<Record<string, (one: Case) => boolean>> = {
  'a node with logins is never open': (one) => one.hasLogins && one.outcome === 'anybody',
  'a node without logins never asks for one': (one) => !one.hasLogins && one.outcome === 'users',
  'an admin port beyond loopback is never open': (one) => one.port === 'exposed-admin' && one.outcome === 'anybody',
  'a node does not open what another member protects': (one) =>
    othersHaveLogins(one) && one.port !== 'anonymous-stomp' && one.outcome === 'anybody',
  'a node that needs logins admits no client without': (one) =>
    one.needsLogins && one.port === 'stomp' && one.outcome === 'anybody',
  'clients are admitted only by the latest settings': (one) =>
    one.request === undefined && one.isIn && (one.contact !== 'caught-up' || one.settings !== 'known' || one.isWitness),
  'settings that cannot be used open nothing': (one) => one.settings === 'unusable' && one.outcome === 'anybody',
  'a change is authorized only by the latest settings': (one) =>
    one.request === 'change' && one.isIn && (one.contact !== 'caught-up' || isNew(one)),
  'a node that catches up shows nothing private': (one) =>
    one.request === 'private' && one.contact === 'catching-up' && one.isIn,
  'a new member shows no contents without a login': (one) =>
    isNew(one) && one.contact !== 'no-broker' && one.outcome === 'anybody' && !/status|alarms/.test(one.request ?? ''),
  'users can always see the status': (one) => one.hasLogins && one.request === 'status' && one.outcome !== 'users',
};

t.test('every combination keeps the rules', (t) => {
  const cases = situations.flatMap((node) =>
    entryPoints.map((entryPoint): Case => {
      const outcome = outcomeOf(node, entryPoint);
      return { ...node, ...entryPoint, outcome, isIn: outcome === 'anybody' || outcome === 'users' };
    }),
  );
  t.equal(cases.length, 480 * 23);
  t.ok(cases.every(({ port, outcome }) => port !== 'anonymous-admin' || outcome === 'anybody'));
  const guarded = cases.filter(({ port }) => port !== 'anonymous-admin');
  for (const [rule, breaks] of Object.entries(rules)) t.equal(guarded.find(breaks), undefined, rule);
  t.end();
});

const manual = readFileSync(new URL('../../../docs/internals/admission.md', import.meta.url), 'utf8');

/** Returns the cells of the first table after the heading, without its head. */
function readTable(heading: string): string[][] {
  const [table = ''] = /(?:^\|.*\n)+/m.exec(manual.slice(manual.indexOf(`# ${heading}\n`))) ?? [];
  const rows = table.trim().split('\n').slice(2);
  return rows.map((row) => row.slice(2, -2).split(' | '));
}

type Rows = Readonly<Record<string, (node: AdmissionFacts) => boolean>>;

t.test('the manual says whom a node admits', (t) => {
  const rows: Rows = {
    'cannot use the settings, has local users': (node) => node.settings === 'unusable' && node.hasLogins,
    'cannot use the settings': (node) => node.settings === 'unusable',
    'has users': (node) => node.hasLogins,
    'has none, but another member has': othersHaveLogins,
    'has none, but has permissions or a port beyond loopback': (node) => node.needsLogins,
    'has none': () => true,
  };
  const table = readTable('Who is admitted');
  t.same(
    table.map(([name]) => name),
    Object.keys(rows),
  );
  const differing = situations
    .filter((node) => node.contact === 'caught-up' && !isNew(node))
    .filter((node) => {
      const [, clients, local, exposed] = table.find(([name]) => rows[name!]!(node))!;
      const anonymous = node.settings === 'unusable' ? 'nobody' : node.hasLogins ? 'users' : 'anybody';
      const expected = {
        stomp: clients,
        'anonymous-stomp': anonymous,
        admin: local,
        'exposed-admin': exposed,
        'anonymous-admin': 'anybody',
      };
      const served = entryPoints.filter((entryPoint) => 'request' in entryPoint || !node.isWitness);
      return served.some((entryPoint) => outcomeOf(node, entryPoint) !== expected[entryPoint.port]);
    });
  t.same(differing, []);
  t.end();
});

t.test('the manual says what the admin port serves until the node has caught up', (t) => {
  const hasMaster = ({ contact }: AdmissionFacts): boolean => contact === 'catching-up' || contact === 'caught-up';
  const rows: Rows = {
    'paused, new without users': (node) => node.contact === 'paused' && isNew(node) && !node.hasLogins,
    paused: (node) => node.contact === 'paused',
    'has caught up': (node) => !isNew(node) && node.contact === 'caught-up',
    'restarted, no master': (node) => !isNew(node) && !hasMaster(node),
    'restarted, catching up': (node) => !isNew(node),
    'new with local users, no master': (node) => node.hasLogins && !hasMaster(node),
    'new with local users, catching up': (node) => node.hasLogins,
    'new without users, not a member yet': (node) => node.contact === 'no-broker',
    'new without users, no master': (node) => node.contact === 'no-master',
    'new without users, catching up': () => true,
  };
  const lastKinds: Readonly<Record<string, RequestKind>> = {
    everything: 'change',
    'all but changes and backups': 'private',
    'all but changes, backups, messages and settings': 'local',
    'lists and `lockstep collect`': 'diagnosis',
    lists: 'watch',
    'status, members, metrics and alarms': 'alarms',
    'status, members and metrics': 'status',
  };
  const table = readTable('Starts and outages');
  t.same(
    table.map(([name]) => name),
    Object.keys(rows),
  );
  const differing = situations.filter((node) => {
    const [, text = ''] = table.find(([name]) => rows[name!]!(node))!;
    const kinds = requestKinds.slice(0, requestKinds.indexOf(lastKinds[text.replace('on loopback: ', '')]!) + 1);
    const servedAt = (port: AdminPort): string =>
      requestKinds.filter((request) => outcomeOf(node, { port, request }) !== 'later').join();
    return (
      servedAt('admin') !== kinds.join() ||
      servedAt('exposed-admin') !== (text.startsWith('on loopback') ? '' : kinds.join())
    );
  });
  t.same(differing, []);
  t.end();
});
