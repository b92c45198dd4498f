import t from 'tap';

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
