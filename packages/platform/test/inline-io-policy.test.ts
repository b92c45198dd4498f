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

t.test('a good disk stays inline through occasional hiccups', async (t) => {
  const policy = new InlineIoPolicy();
  let onThread = 0;
  for (let sync = 0; sync < 10_000; sync++) {
    if (!policy.isShort(100)) onThread++;
    policy.recordSync(100, sync % 100 === 0 ? 12 : 0.2);
  }
  t.equal(onThread, 0);
});

t.test('a long sync prevents inline writes for a number of syncs that grows with its duration', async (t) => {
  const policy = new InlineIoPolicy();
  for (let sync = 0; sync < 10_000; sync++) policy.recordSync(100, 0.2);
  policy.recordSync(100, 64);
  t.equal(syncsUntilShort(policy), 100, 'earlier syncs have earned no more than the largest credit');
  policy.recordSync(100, 1004);
  t.equal(syncsUntilShort(policy), 10_000);
});

t.test('a slow disk blocks the event loop for a few syncs, and returns to it soon after it is fast', async (t) => {
  const policy = new InlineIoPolicy();
  let inline = 0;
  for (let sync = 0; sync < 10_000; sync++) {
    if (policy.isShort(100)) inline++;
    policy.recordSync(100, 14);
  }
  t.equal(inline, 6);
  t.equal(syncsUntilShort(policy), 100);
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
