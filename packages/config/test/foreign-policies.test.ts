import t from 'tap';

import { DestinationPolicies } from '@lockstep/node';

import { editEntry } from '../src/settings/edit-document.ts';
import { configErrors, load } from './load.ts';

const yamlOf = (entries: readonly object[]): { yaml: string } => ({ yaml: JSON.stringify({ destinations: entries }) });
const policiesOf = (...entries: object[]) => new DestinationPolicies(load(yamlOf(entries)).destinations);
const warningsOf = (...entries: object[]): readonly string[] => load(yamlOf(entries)).warnings;

t.test('only an entry with `glob` matches within a level', async (t) => {
  const names = ['errors-user1', 'a.b-user.c', '*-user?*', 'errors-user', 'errors'];
  const matched = (entry: object): string[] => names.filter((name) => policiesOf(entry).ruleOf(`/queue/${name}`));
  t.same(matched({ match: '/queue/*-user?*', glob: true }), names.slice(0, 3));
  t.same(matched({ match: '/queue/*-user?*' }), ['*-user?*']);
  t.same(matched({ match: '/queue/error_', glob: true }), []);
  t.same(matched({ match: '/topic/*', glob: true }), []);
});

t.test('a new entry goes before a glob that covers it, and hidden entries get a warning', async (t) => {
  const glob = { match: '/queue/a.*-user*', glob: true };
  const edit = { section: 'destinations', name: '/queue/a.b-user', action: 'set', values: {} } as const;
  t.same(editEntry({ destinations: [glob] }, edit), { destinations: [{ match: edit.name }, glob] });
  t.match(warningsOf(glob, { match: edit.name }), [/destinations.1.match.*never applies/]);
  t.match(warningsOf({ match: '/queue/a.>' }, glob), [/destinations.1.match.*never applies/]);
  t.same(warningsOf({ match: '/queue/a.*' }, glob, { match: '/queue/a.>' }), []);
});

t.test('keys that cannot work together are reported', async (t) => {
  const errorsOf = (entry: object): readonly string[] => configErrors(yamlOf([{ match: '/queue/a', ...entry }]));
  t.match(errorsOf({ match: '/queue/a*.>', glob: true }), [/cannot have >/]);
  t.match(errorsOf({ match: '/queue/a*', glob: true, topics: ['/topic/a'] }), [/must name one queue/]);
  t.match(errorsOf({ maxMessages: 3, countUnacknowledged: false }), [/needs another `whenFull`/]);
  t.match(warningsOf({ match: '/queue/a', deleteIdle: '1h' }), [/has no effect on plain queues/]);
  t.match(warningsOf({ match: '/queue/a', deleteIdleQueues: true }), [/has no effect without a time/]);
  t.match(warningsOf({ match: '/queue/a', deadLetterQueue: 'a.#.b' }), [/no client can subscribe to this name/]);
  t.same(warningsOf({ match: '/queue/>', deleteIdle: '1h' }), []);
});

t.test('keys that cannot apply to the destinations of their entry get a warning', async (t) => {
  t.match(warningsOf({ match: '/queue/a', stream: true, maxMessages: 5 }), [/maxMessages.*set `retain` instead/]);
  t.match(warningsOf({ match: '/queue/a', sharedSubscriptions: true }), [/has no effect on queues/]);
  t.match(warningsOf({ match: '/topic/a', subscribeByName: true }), [/has no effect on topics/]);
  t.match(warningsOf({ match: '/queue/a', rateLimitPeriod: '1m' }), [/has no effect without `rateLimit`/]);
  t.same(warningsOf({ match: '/queue/a', stream: true, maxBytes: 0, retainBytes: '1GiB' }), []);
  t.same(warningsOf({ match: '/queue/a', retainFor: '1h' }), [], 'a client can make the queue a stream');
});

t.test('patterns and keys that have no effect on a forward queue get a warning', async (t) => {
  t.match(
    warningsOf({ match: '/forward/>', maxMessages: 5 }).join(),
    /matches nothing: write one entry for each broker/,
  );
  t.match(warningsOf({ match: '/forward/b', timeToLive: '1s' }).join(), /timeToLive.*has no effect on \/forward\/b/);
  t.same(warningsOf({ match: '/forward/b', maxMessages: 5, maxBytes: '1MiB', whenFull: 'drop-oldest' }), []);
});

t.test('an entry that makes A::A a stream without A gets a warning', async (t) => {
  const [alias, all] = ['/queue/a::a', '/queue/>'].map((match) => ({ match, stream: true })) as [object, object];
  const warning = /destinations.0.match.*ordinary queue \/queue\/a get nothing/;
  t.match(warningsOf(alias), [warning]);
  t.match(warningsOf(alias, { match: '/queue/a' }, all), [warning]);
  t.same(warningsOf(alias, all), []);
  t.same(warningsOf({ match: '/queue/a::a' }, { match: '/queue/a::b', stream: true }), []);
});

t.test('an entry that names the queue of a virtual topic makes it collect, if its policy says so', async (t) => {
  const queue = '/queue/Consumer.A.VirtualTopic.X';
  t.same(policiesOf({ match: queue }).collectors, []);
  t.same(policiesOf({ match: '/queue/Consumer.A.VirtualTopic.>', collectVirtualTopic: true }).collectors, []);
  t.same(policiesOf({ match: queue, collectVirtualTopic: true }).collectors, [
    { queue, topic: '/topic/VirtualTopic.X', selector: '' },
  ]);
});
