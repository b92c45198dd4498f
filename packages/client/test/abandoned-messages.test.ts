import t from 'tap';

import type { ReceivedMessage } from '../src/api/receiving.ts';
import { ClientBench, codeOf, LOCKSTEP } from './support.ts';

for (const isSettled of [false, true])
  t.test(
    `the message of a refused commit ${isSettled ? 'can be rejected in place' : 'returns by itself'}`,
    async (t) => {
      const bench = new ClientBench();
      const broker = await bench.broker('one');
      broker.connectedHeaders = LOCKSTEP;
      broker.onFrame = (frame, session) => {
        if (frame.command !== 'COMMIT') return false;
        session.say('ERROR', { 'receipt-id': frame.header('receipt')!, refused: 'temporary', message: 'full' });
        return true;
      };
      const client = await bench.connect('tcp://one:61613');
      const messages = await bench.run(() => client.subscribe('/queue/a'));
      broker.session.deliver(broker.frames[1]!.header('id')!, '1');
      const message = (await bench.run(() => messages.next())).value!;
      const transaction = client.begin();
      transaction.ack(message);
      t.equal(await bench.run(() => codeOf(transaction.commit())), 'refused');
      broker.forget();
      if (isSettled) await bench.run(() => message.nack());
      await bench.pass(30_000);
      t.same(broker.said, isSettled ? ['NACK ack-1'] : ['DISCONNECT', 'CONNECT', 'SUBSCRIBE /queue/a']);
    },
  );

for (const what of ['a second commit waits', 'the subscription has ended', 'a handler still runs'] as const)
  t.test(`after a refused commit, the connection stays if ${what}`, async (t) => {
    const bench = new ClientBench();
    const broker = await bench.broker('one');
    broker.connectedHeaders = LOCKSTEP;
    broker.onFrame = (frame, session) => {
      if (frame.command !== 'COMMIT') return false;
      broker.onFrame = ({ command }) => command === 'COMMIT';
      session.say('ERROR', { 'receipt-id': frame.header('receipt')!, refused: 'temporary', message: 'full' });
      return true;
    };
    const client = await bench.connect('tcp://one:61613');
    const commit = (message: ReceivedMessage): Promise<string> => {
      const transaction = client.begin();
      transaction.ack(message);
      return codeOf(transaction.commit());
    };
    const handler = (job: ReceivedMessage): Promise<unknown> => commit(job).then(() => new Promise(() => {}));
    const consume = async (): Promise<unknown> => {
      if (what === 'a handler still runs') return client.work('/queue/a', handler);
      for await (const message of await client.subscribe('/queue/a')) {
        await commit(message);
        return what === 'a second commit waits' ? commit(message) : null;
      }
      return null;
    };
    void consume();
    await bench.pass(100);
    broker.session.deliver(broker.frames[1]!.header('id')!, '1');
    await bench.pass(30_000);
    t.same([broker.said.includes('COMMIT'), broker.said.includes('DISCONNECT')], [true, false]);
  });
