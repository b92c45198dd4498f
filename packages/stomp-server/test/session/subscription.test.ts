import { fc } from '@lockstep/testkit';
import t from 'tap';
import { TransitMap } from '@lockstep/kernel';
import { Subscription } from '../../src/session/subscribe/subscription.ts';
import type { UnacknowledgedMessage } from '../../src/session/subscribe/subscription.ts';

function hold(subscription: Subscription, number: number): UnacknowledgedMessage {
  return subscription.hold(String(number), number, number);
}

function ids(messages: Iterable<UnacknowledgedMessage>): string[] {
  return [...messages].map(({ messageId }) => messageId);
}

t.test('a cumulative ACK settles all messages up to its own that are in no transaction, oldest first', async () => {
  const step = fc.record({
    what: fc.constantFrom('hold', 'ack', 'in t', 'in u', 'abort', 'commit'),
    which: fc.nat(40),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const subscription = new Subscription(new TransitMap(), 1, 's', '/queue/a', 'client', 0);
      let orders = 0;
      let free: UnacknowledgedMessage[] = [];
      const open = new Map<string, UnacknowledgedMessage[]>([
        ['t', []],
        ['u', []],
      ]);
      for (const { what, which } of steps) {
        if (what === 'hold') {
          const one = hold(subscription, ++orders);
          free.push(one);
        } else if (what === 'abort' || what === 'commit') {
          const id = which % 2 === 0 ? 't' : 'u';
          const taken = open.get(id)!;
          open.set(id, []);
          for (const one of taken) subscription.endTransaction(one, what === 'commit');
          if (what === 'abort') free = [...free, ...taken].sort((a, b) => a.order - b.order);
        } else if (free.length > 0) {
          const index = which % free.length;
          const transaction = what === 'ack' ? null : what.slice(3);
          const taken = subscription.settleUpTo(free[index]!, transaction);
          const expected = free.splice(0, index + 1);
          if (ids(taken).join() !== ids(expected).join())
            throw new Error(`took ${ids(taken).join()}, not ${ids(expected).join()}`);
          if (transaction !== null) open.get(transaction)!.push(...taken);
        }
      }
      const all = ids(subscription.all()).sort();
      return (
        all.join() ===
        ids([...free, ...open.get('t')!, ...open.get('u')!])
          .sort()
          .join()
      );
    }),
  );
});

for (const mode of ['client', 'client-individual'] as const) {
  // Each round acknowledges a message in a transaction and aborts, which costs a client only thirty bytes. If a round
  // took time for each unacknowledged message, the node would be busy for minutes.
  t.test(`${mode}: the time to restore a message does not depend on the number of messages`, async () => {
    const subscription = new Subscription(new TransitMap(), 1, 's', '/queue/a', mode, 0);
    const first = hold(subscription, 0);
    for (let i = 1; i < 65_000; i++) hold(subscription, i);
    for (let round = 0; round < 20_000; round++)
      subscription.endTransaction(subscription.settleUpTo(first, 't')[0]!, false);
    t.same(ids(subscription.settleUpTo(first, null)), ['0']);
  });
}

t.test('a subscription keeps no settled messages', async () => {
  const subscription = new Subscription(new TransitMap(), 1, 's', '/queue/a', 'client', 0);
  for (let i = 0; i < 100_000; i++) {
    const one = hold(subscription, i);
    if (subscription.settleUpTo(one, null).length !== 1) t.fail(`${i} was not settled`);
  }
  t.notOk(subscription.oldest);
});

t.test('a redelivery keeps its ack id and replaces the earlier delivery, also in a transaction', async (t) => {
  const byAckId = new TransitMap<string, UnacknowledgedMessage>();
  const first = new Subscription(byAckId, 1, 'a', '/topic/t', 'client-individual', 0);
  const second = new Subscription(byAckId, 2, 'b', '/topic/t', 'client-individual', 0);
  first.hold('7', 1, 1);
  const earlier = second.hold('7', 1, 2);
  second.settleUpTo(earlier, 't');
  const again = second.hold('7', 1, 3);
  t.same([again.ackId, again.repeated], ['7.2', true]);
  second.endTransaction(earlier, false);
  t.equal(second.find('7'), again);
  second.settleUpTo(again, null);
  t.notOk(second.oldest);
  first.close();
  t.equal(byAckId.size, 0);
});
