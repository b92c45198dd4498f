import t from 'tap';

import { InlineIoPolicy } from '../src/inline-io-policy.ts';

const syncsUntilShort = (policy: InlineIoPolicy): number => {
  let syncs = 0;
  for (; !policy.isShort(100); syncs++) policy.recordSync(100, 0.2);
  return syncs;
};

t.test('up to 16 KiB are written inline', async (t) => {
  const policy = new InlineIoPolicy();
  t.ok(policy.isShort(16 * 1024));
  t.notOk(policy.isShort(16 * 1024 + 1));
});

t.test('a slow sync prevents inline writes for a number of syncs that grows with its duration', async (t) => {
  const policy = new InlineIoPolicy();
  policy.recordSync(100, 10);
  const short = syncsUntilShort(policy);
  policy.recordSync(100, 1000);
  t.equal(short, 250);
  t.equal(syncsUntilShort(policy), 25_000);
});

t.test('a slow sync of much data does not prevent inline writes of little data', async (t) => {
  const policy = new InlineIoPolicy();
  policy.recordSync(1024 * 1024, 50);
  t.ok(policy.isShort(100));
});

t.test('a hint prevents inline writes for a few syncs', async (t) => {
  const policy = new InlineIoPolicy();
  policy.avoidBlocking();
  t.equal(syncsUntilShort(policy), 3);
});
