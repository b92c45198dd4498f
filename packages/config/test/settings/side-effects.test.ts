import { stepCostPerTurn } from '@lockstep/kernel';
import type { Steps } from '@lockstep/kernel';
import type { PermissionRule, SecuritySettings } from '@lockstep/security';
import t from 'tap';

import { destinationKey } from '../../src/destination-schema.ts';
import type { SettingsEntry } from '../../src/settings/differences.ts';
import { findPermissionSideEffects } from '../../src/settings/permission-side-effects.ts';
import { PolicyChanges } from '../../src/settings/policy-changes.ts';

type Entry = Partial<PermissionRule> & { readonly match: string };

const hosts = ['/', 'shop'];

function finish<Result>(steps: Steps<Result>): Result {
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) return step.value;
    if (step.value > stepCostPerTurn) throw new Error(`one step costs ${step.value}`);
  }
}

function ofPolicies(before: SettingsEntry[], after: SettingsEntry[], names: string[] = []): string[] {
  const [old, fresh] = [before, after].map((entries) => entries.map((entry) => destinationKey.parse(entry)));
  const changes = new PolicyChanges(old!, fresh!, after);
  const queues = names.map((name) => ({ name, topic: null }));
  finish(changes.find(queues, hosts));
  return changes.sideEffects.map(({ text }) => text);
}

function securityOf(entries: Entry[] | null, groups = ['*']): Pick<SecuritySettings, 'permissions' | 'virtualHosts'> {
  return {
    permissions: entries?.map((entry) => ({ read: [], write: [], create: null, admin: [], ...entry })) ?? null,
    virtualHosts: [{ name: 'shop', groups, maxConnections: 0, maxBytes: 0 }],
  };
}

function ofPermissions(before: Entry[] | null, after: Entry[] | null, queues: string[] = []): string[] {
  const steps = findPermissionSideEffects([securityOf(before), securityOf(after)], hosts, queues);
  return finish(steps).map(({ text }) => text);
}

const cap = { match: '/queue/orders.>', maxMessages: 100 };
const retries = { match: '/queue/orders', maxDeliveries: 5 };

t.test('a destination loses the keys of the entry that no longer applies to it', async (t) => {
  t.strictSame(ofPolicies([cap], [retries, cap]), [
    '/queue/orders loses maxMessages (100 messages): entry /queue/orders applies instead of entry /queue/orders.>, and inherits nothing. Repeat the keys to keep them',
  ]);
  t.match(ofPolicies([cap], [], ['/queue/orders.a']), [
    /^\/queue\/orders\.> and \/queue\/orders\.a lose .* the defaults/,
  ]);
  t.match(ofPolicies([retries, cap], [cap, retries]), [/^\/queue\/orders loses maxDeliveries/], 'a new order');
  t.match(ofPolicies([cap], [{ match: '/queue/*.eu' }, cap]), [/^\/queue\/orders\.eu loses/], 'an overlap');
  t.match(ofPolicies([{ match: '/queue/*-eu', glob: true, maxMessages: 1 }], []), [/^\/queue\/\*-eu loses/]);
  t.match(ofPolicies([{ match: '/queue/audit', topics: ['/topic/a'] }], []), [/^\/queue\/audit loses topics/]);
  const ofAll = { ...cap, host: '*' };
  t.match(ofPolicies([ofAll], [{ match: cap.match, host: 'shop' }, ofAll]), [/^\/queue@shop\/orders\.> loses/]);
});

t.test('the keys that the operator has typed are no side effects', async (t) => {
  t.strictSame(ofPolicies([], [retries, cap], ['/queue/orders']), []);
  t.strictSame(ofPolicies([cap], [{ match: cap.match }]), []);
  for (const maxMessages of [0, 7, 100]) t.strictSame(ofPolicies([cap], [{ ...retries, maxMessages }, cap]), []);
  const ofTopics = { match: '>', slowSubscriber: 'drop-oldest' };
  t.strictSame(ofPolicies([ofTopics], [retries, ofTopics]), [], 'a queue has no keys of topics');
  t.strictSame(ofPolicies([{ ...cap, host: 'gone' }], [], ['/queue@gone/orders']), [], 'a removed host');
});

t.test('a new policy names the destinations that an earlier one keeps', async (t) => {
  t.strictSame(ofPolicies([retries], [retries, cap]), [
    'the new entry /queue/orders.> does not reach /queue/orders: entry /queue/orders applies first. Set maxMessages (100 messages) there too',
  ]);
  const capped = { ...retries, maxMessages: 100 };
  t.strictSame(ofPolicies([capped], [capped, cap]), []);
  const ofShop = { ...retries, host: 'shop' };
  t.strictSame(ofPolicies([ofShop], [ofShop, cap], ['/queue@shop/orders']), []);
  t.match(ofPolicies([ofShop], [ofShop, { ...cap, host: '*' }]), [/does not reach \/queue@shop\/orders:/]);
});

const root = { match: '>', admin: ['root'] };
const wide = { match: '/queue/>', read: ['shop', 'ops'], write: ['shop', 'ops'] };

t.test('a group loses the rights that the entry in force does not repeat', async (t) => {
  t.strictSame(ofPermissions([wide, root], [{ match: '/queue/new', read: ['billing'] }, wide, root]), [
    'the groups shop and ops lose read and write for /queue/new: entry /queue/new applies instead of entry /queue/>, and inherits nothing. Repeat the groups to keep them',
  ]);
  t.strictSame(ofPermissions([wide], [{ ...wide, write: ['ops'] }], ['/queue/a', '/queue@shop/a']), [
    'the group shop loses write for /queue/> and /queue/a (entry /queue/>)',
  ]);
  t.match(ofPermissions([wide], [{ ...wide, create: ['ops'] }]), [/^the group shop loses create for/]);
  t.match(ofPermissions([{ ...wide, read: ['*'] }], [wide]), [/^every group except shop and ops loses read for/]);
  t.match(ofPermissions([{ ...wide, watch: ['eyes'] }], [wide]), [/^the group eyes loses watch for/]);
  t.match(ofPermissions([{ ...wide, host: '*' }], [wide]), [/lose read and write for \/queue@shop\/>: no entry/]);
  t.match(ofPermissions([{ ...root, watch: ['eyes'] }], [root])[0], 'the group eyes loses watch for the whole broker');
  t.match(ofPermissions(null, [root]), [/every group loses each right that the entries do not grant/]);
  const steps = findPermissionSideEffects([securityOf(null, ['a', 'b']), securityOf(null, ['b'])], hosts, []);
  t.match(finish(steps), [{ text: 'the group a loses access to virtual host shop' }]);
});

t.test('the owner of a destination loses the rights of an entry with {user}', async (t) => {
  const own = { match: '/topic/user.{user}.>', read: ['*'] };
  t.match(ofPermissions([own], []), [/^every group loses read for \/topic\/user\.\{user\}\.>, as the user/]);
  t.match(ofPermissions([own], [{ match: '/topic/user.a_2eb.x' }, own]), [
    /loses read for \/topic\/user\.a_2eb\.x, as/,
  ]);
});

t.test('a change that only grants rights has no side effects', async (t) => {
  const more = { ...wide, read: [...wide.read, 'billing'] };
  t.strictSame(ofPermissions([wide, root], [more, root], ['/queue/a']), []);
  t.strictSame(ofPermissions([wide, root], [{ ...more, match: '/queue/a' }, wide, root], ['/queue/a']), []);
  t.strictSame(ofPermissions([wide], [{ ...wide, read: ['*'] }]), []);
  t.strictSame(ofPermissions([wide, root], [wide, root, { match: '>', host: '*', watch: ['eyes'] }]), []);
  t.strictSame(ofPermissions([wide], null), []);
});

t.test('a new permission names the destinations that an earlier one keeps', async (t) => {
  const narrow = { match: '/queue/secret', read: ['ops'] };
  t.strictSame(ofPermissions([narrow], [narrow, { match: '/queue/>', read: ['ops', 'audit'] }]), [
    'the new entry /queue/> does not reach /queue/secret: entry /queue/secret applies first. Grant read to audit there too',
  ]);
});

t.test('many queues take many steps, and ten of them are named', async (t) => {
  const queues = Array.from({ length: 5000 }, (_, i) => `/queue/orders.${i}`);
  t.match(ofPolicies([cap], [], queues), [/orders\.8 and 4991 more lose maxMessages/]);
  t.match(ofPermissions([wide], [], queues), [/orders\.8 and 4991 more: no entry/]);
});
