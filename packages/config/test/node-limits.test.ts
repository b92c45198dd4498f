import { fc } from '@lockstep/testkit';
import t from 'tap';

import { descriptorShares, messageBytesMax, nodeLimits, openFilesWanted } from '@lockstep/node';
import { load } from './load.ts';

const mebibyte = 1024 * 1024;

t.test('for all valid limits, each layer accepts everything that the layer above can pass to it', async (t) => {
  const sizes = fc.record({
    headerBytes: fc.integer({ min: 1024, max: 8 * mebibyte }),
    bodyBytes: fc.integer({ min: 1024, max: messageBytesMax - 8 * mebibyte }),
    transactionBytes: fc.integer({ min: 1024, max: 2 ** 40 }),
  });
  await fc.assert(
    fc.property(sizes, (given) => {
      const { limits } = load({ yaml: `limits: ${JSON.stringify(given)}` });
      const { broker, channel, log } = nodeLimits(limits);
      return (
        broker.messageBytesMax <= broker.commandBytesMax &&
        broker.commandBytesMax <= log.payloadBytesMax &&
        broker.messageBytesMax <= broker.requestBytesMax &&
        broker.requestBytesMax <= broker.waitingBytesMax &&
        broker.requestBytesMax <= channel.frameBytesMax &&
        limits.halfSentBytes >= 2 * broker.messageBytesMax
      );
    }),
    { numRuns: 200 },
  );
  t.throws(() => nodeLimits({ ...load({}).limits, bodyBytes: messageBytesMax }), /fits into an entry/);
});

t.test('a node accepts the messages of members with other limits', (t) => {
  const small = load({ yaml: 'limits: { bodyBytes: 1KiB, headerBytes: 1KiB, transactionBytes: 1KiB }' }).limits;
  const large = load({ yaml: 'limits: { bodyBytes: 128MiB, transactionBytes: 2GiB }' }).limits;
  const [one, other] = [nodeLimits(small), nodeLimits(large)];
  t.same(one.channel, other.channel);
  t.same(one.log, other.log);
  t.equal(
    one.broker.commandBytesMax,
    other.broker.commandBytesMax,
    'the master refuses only commands that the log cannot hold',
  );
  t.end();
});

t.test('the limits for connections leave enough open files for the journal', (t) => {
  for (const openFilesMax of [256, 1024, 20_000, 1_048_576]) {
    const { clients, admin, peers } = descriptorShares(openFilesMax);
    t.ok(clients + admin + peers <= openFilesMax - 100, `${openFilesMax}: ${clients} clients`);
    t.ok(Math.min(clients, admin, peers) > 0);
  }
  const wanted = openFilesWanted(10_000);
  t.ok(descriptorShares(wanted).clients >= 10_000, 'the number that the warning recommends is enough');
  t.end();
});
