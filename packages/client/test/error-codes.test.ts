// The client acts on the code of an ERROR, whatever its text says.
import t from 'tap';

import { ClientBench, codeOf, FAILOVER, LOCKSTEP } from './support.ts';

t.test('a refused call has the code of the broker, even one that this client does not know', async (t) => {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = LOCKSTEP;
  one.onFrame = (frame, session) => {
    if (frame.command !== 'SEND') return false;
    const refusal = { message: 'SEND /queue/a: the queue is full: 1', 'error-code': frame.header('wanted')! };
    session.say('ERROR', { ...refusal, 'receipt-id': frame.header('receipt')!, refused: 'permanent' });
    return true;
  };
  const client = await bench.connect('tcp://one:61613');
  for (const wanted of ['forbidden', 'of-a-later-version']) {
    const refused = { code: 'refused', errorCode: wanted };
    await bench.run(() => t.rejects(client.send('/queue/a', 'x', { headers: { wanted } }), refused));
  }
});

for (const code of ['login-expired', 'timed-out']) {
  t.test(`no send is blamed for ${code}, however often that ends the connection`, async (t) => {
    const bench = new ClientBench();
    const one = await bench.broker('one');
    one.onFrame = (frame, session) => {
      const isCut = frame.command === 'SEND' && one.sessions.length < 4;
      if (isCut) session.refuse({ message: 'other words', 'error-code': code });
      return isCut;
    };
    const client = await bench.connect('failover:(tcp://one:61613)');
    t.equal(await bench.run(() => codeOf(client.send('/queue/a', 'x'))), 'fine');
  });
}

t.test('the code of a refused CONNECT decides whether the client tries another node', async (t) => {
  for (const [code, message, outcome] of [
    ['unavailable', 'other words', 'fine'],
    ['limit-reached', 'other words', 'fine'],
    ['login-refused', 'CONNECT: no access to virtual host try again later', 'refused'],
  ] as const) {
    const bench = new ClientBench();
    const one = await bench.broker('one');
    await bench.broker('two');
    one.onFrame = (_, session) => (session.refuse({ message, 'error-code': code }), true);
    t.equal(await bench.run(() => codeOf(bench.open(FAILOVER))), outcome, code);
  }
});
