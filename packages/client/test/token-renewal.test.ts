import t from 'tap';

import { ClientBench, FAILOVER, LOCKSTEP } from './support.ts';

/** The seconds at which the broker gets new tokens, if they live for 100 s and the issuer's clock differs by `skew`. */
async function renewals(skew: number, isIssuerDown: (second: number) => boolean = () => false): Promise<number[]> {
  const bench = new ClientBench();
  const one = await bench.broker('one');
  one.connectedHeaders = LOCKSTEP;
  const startMs = bench.nowMs;
  const second = (): number => Math.round((bench.nowMs - startMs) / 1000);
  const seconds: number[] = [];
  one.onFrame = (frame) => (frame.header('destination') === '/session/token' && seconds.push(second()), false);
  const passcode = async (): Promise<string> => {
    if (isIssuerDown(second())) throw new Error('down');
    const iat = bench.nowMs / 1000 + skew;
    return `e30.${Buffer.from(JSON.stringify({ iat, exp: iat + 100 })).toString('base64url')}.x`;
  };
  await bench.connect(FAILOVER, { passcode });
  await bench.pass(130_000);
  return seconds;
}

t.test('a token is renewed after half of its life, whatever the clock of the machine says', async (t) => {
  for (const skew of [0, 7200, -7200]) t.same(await renewals(skew), [50, 100]);
});

t.test('the client asks again while the source of its tokens fails', async (t) => {
  t.same(await renewals(0, (second) => second > 0 && second < 70), [75, 125]);
  t.equal((await renewals(0, (second) => second < 5)).length, 2, 'also for the first connection');
});

t.test('a source of tokens that is too slow is named in the error', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const connecting = bench.connect('tcp://one:61613', { passcode: () => new Promise<string>(() => {}) });
  await t.rejects(connecting, { code: 'unreachable', message: /passcode did not return within 3000 ms/ });
});

t.test('an error page in place of a token is not sent, and the client reconnects afterwards', async (t) => {
  const bench = new ClientBench();
  await bench.broker('one');
  const two = await bench.broker('two');
  const token = `e30.${btoa('{"exp":9999999999}')}.x`;
  let answer = token;
  const client = await bench.connect(FAILOVER, { passcode: async () => answer });
  answer = '<h1>502 Bad Gateway</h1>';
  bench.world.host('one').kill();
  await bench.pass(600_000);
  t.same(two.said, []);
  answer = token;
  await bench.until(() => client.isConnected);
  t.equal(two.frames[0]!.header('passcode'), token);
});
