import { configJsonSchema } from '@lockstep/config';
import type { Declaration } from '@lockstep/core';
import type { DestinationKind } from '@lockstep/kernel';
import { clientFrames, headerMatrices } from '@lockstep/stomp-server';
import t from 'tap';

import type { Growth } from './grow.ts';
import { judgeGrowth } from './judge-growth.ts';
import { things } from './things.ts';

interface KeySchema {
  readonly items?: KeySchema;
  readonly properties?: Readonly<Record<string, KeySchema>>;
}

/** The types demand a thing for each kind of destination and of declaration. */
const kinds: Readonly<Record<DestinationKind | Declaration['kind'], string>> = {
  queue: 'queue',
  topic: 'topic-subscriber',
  'temp-queue': 'temporary-queue',
  'temp-topic': 'topic-subscriber',
  'named-temp-queue': 'named-temporary-queue',
  'named-temp-topic': 'named-temporary-queue',
  'remote-temp-queue': 'temporary-queue',
  'remote-temp-topic': 'topic-subscriber',
  dsub: 'durable-subscription',
  retained: 'retaining-topic',
  forward: 'durable-subscription',
  client: 'connection',
  scheduled: 'job',
  binding: 'durable-subscription',
  exclusive: 'exclusive-queue',
  'auto-delete': 'exclusive-queue',
  collector: 'collecting-queue',
  expiry: 'named-subscription',
  stream: 'stream',
  'durable-owner': 'durable-subscription',
  temporary: 'named-temporary-queue',
};

/** Headers, lists of the configuration and keys of policies that no thing uses, by the reason. */
const unused: Readonly<Record<string, string>> = {
  'every client has it, and it creates nothing':
    'accept-version host login passcode request-id on-refusal receipt content-length',
  'each connection that asks for it has that work to do': 'heart-beat',
  'it is a part of the record, which is on disk':
    'user-id timestamp correlation-id persistent lockstep-copy-of JMSXGroupSeq',
  'it is another way to write what a thing uses':
    'expires expiration AMQ_SCHEDULED_TIME destination-type x-stream-filter x-stream-match-unfiltered lockstep-typed-selector destinations.glob destinations.host',
  'it ends or returns something':
    'message-id subscription action delay requeue drain lockstep-last-seen AMQ_SCHEDULER_ACTION scheduledJobId ACTION_START_TIME ACTION_END_TIME lockstep-unschedule lockstep-strict',
  'the account counts it, and dead letters go without it before it fills the heap': 'error',
  'it is a field of a subscription':
    'consumer-window-size activemq.priority activemq.exclusive activemq.noLocal activemq.maximumPendingMessageLimit max-deliveries redelivery-delay redelivery-backoff lockstep-worker lockstep-auto-ack lockstep-pull transformation x-stream-origin',
  'it is refused, compared with the policy, or without effect':
    '_AMQ_ResourceName x-message-ttl x-max-length x-overflow x-dead-letter-exchange x-dead-letter-routing-key x-delivery-limit x-stream-max-segment-size-bytes x-stream-filter-size-bytes x-max-priority x-queue-mode x-queue-version x-queue-master-locator x-queue-leader-locator x-initial-cluster-size x-quorum-initial-group-size x-dead-letter-strategy',
  'it decides what happens at an event, and keeps nothing':
    'destinations.maxDeliveries destinations.countLostConnections destinations.deadLetter destinations.deadLetterQueue destinations.deadLetterNonPersistent destinations.deadLetterOnLoss destinations.redeliveryDelay destinations.redeliveryBackoff destinations.redeliveryDelayMax destinations.expired destinations.countUnacknowledged destinations.whenFull destinations.subscribeByName destinations.slowSubscriber destinations.sharedSubscriptions',
  'it keeps a bounded number of groups for each queue, and each has a stored message': 'destinations.strictGroupOrder',
  'it keeps a counter for each queue with a consumer, and for a bounded number of others':
    'destinations.rateLimit destinations.rateLimitPeriod destinations.maxUnacknowledged',
  'it sets a time for each consumer or queue that has messages': 'destinations.ackTimeout destinations.alarmAfter',
  'each needs a port, or another broker with heart-beats, and a broker has a few': 'listeners links',
};

/** Returns the names of each entry of the product's tables. */
function listEntries(): readonly (readonly string[])[] {
  const rules = [
    ...clientFrames.flatMap(([, ofFrames]) => ofFrames),
    ...Object.values(headerMatrices).flatMap(({ rows }) => rows.map(({ rule }) => rule)),
  ];
  const sections = (configJsonSchema() as KeySchema).properties!;
  const lists = Object.keys(sections).filter((name) => sections[name]!.items?.properties !== undefined);
  const policyKeys = Object.keys(sections['destinations']!.items!.properties!).map((key) => `destinations.${key}`);
  return [...rules.map(({ names }) => names), ...[...lists, ...policyKeys].map((name) => [name])];
}

/** Returns the headers, lists and keys of policies that the things use. */
function listUsed(): readonly string[] {
  return Object.values(things).flatMap(({ frames, beside, permanent, connect, settings }) => {
    const text = [permanent, ...[0, 1].flatMap((i) => [frames?.(i), beside?.(i), ...(connect?.(i) ?? [])])].join('\n');
    const config: { readonly destinations?: readonly object[] } = settings?.(1) ?? {};
    const keys = config.destinations?.flatMap(Object.keys).map((key) => `destinations.${key}`) ?? [];
    return [...(text.match(/^[^:\n]+(?=:)/gm) ?? []), ...Object.keys(config), ...keys];
  });
}

t.test('each header, list of the configuration, key of a policy and kind has a thing or a reason', async (t) => {
  const [entries, used] = [listEntries(), listUsed()];
  const excused = Object.values(unused).flatMap((names) => names.split(' '));
  const isIn = (names: readonly string[], known: readonly string[]): boolean =>
    names.some((one) => known.includes(one));
  t.same(
    entries.filter((names) => !isIn(names, used) && !isIn(names, excused)),
    [],
  );
  t.same(
    excused.filter((name) => used.includes(name) || !entries.flat().includes(name)),
    [],
    'no reason is outdated',
  );
  t.same(
    Object.values(kinds).filter((name) => !(name in things)),
    [],
  );
});

t.test('each cost that grows faster than the job is a finding', async (t) => {
  const times = { idlePercent: 0.5, restartMs: 500, reloadMs: 10, oneMoreMs: 0.1 };
  const usual = { count: 1000, memoryBytes: 2e6, accountBytes: 2e6, ...times };
  const judge = (changed: Partial<Growth[2]>): string => {
    const tenfold = { ...usual, count: 10_000, memoryBytes: 2e7, accountBytes: 2e7, restartMs: 900, ...changed };
    const growth: Growth = [
      { memoryBytes: 0, accountBytes: 0 },
      usual,
      { referenceIdlePercent: usual.idlePercent, ...tenfold },
    ];
    return judgeGrowth(things['queue']!, growth).join('; ');
  };
  t.equal(judge({}), '');
  t.match(judge({ memoryBytes: 2e8, accountBytes: 2e8 }), /^the memory grows/);
  t.match(judge({ idlePercent: 1.5 }), /^the idle CPU time grows/);
  t.equal(judge({ idlePercent: 1.5, referenceIdlePercent: 1.5 }), '', 'a busier machine slows both nodes');
  t.match(judge({ restartMs: 9000 }), /^a restart grows/);
  t.match(judge({ reloadMs: 1000 }), /^a reload grows/);
  t.match(judge({ oneMoreMs: 0.5 }), /^one more grows/);
  t.match(judge({ accountBytes: 8e6 }), /^each takes 2000 bytes, and the account has 667/);
  t.match(judge({ accountBytes: 8e7 }), /^each takes 2000 bytes/);
});
