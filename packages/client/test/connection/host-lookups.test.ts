import t from 'tap';

import { HostLookups } from '../../src/connection/host-lookups.ts';
import type { ResolvedHost, SystemResolver } from '../../src/connection/host-lookups.ts';
import { ClientBench } from '../support.ts';

/** A resolver whose answers and delays a test sets, in simulated time. */
class ScriptedResolver implements SystemResolver {
  readonly ADDRCONFIG = 0;
  readonly bench = new ClientBench();
  readonly clock = this.bench.world.host('resolver').start().clock;
  readonly lookups = new HostLookups(this, this.clock);
  readonly asked: string[] = [];
  delayMs = 1;
  /** Null: the lookup fails. */
  address: string | null = '10.0.0.1';

  lookup(host: string, _: unknown, callback: Parameters<SystemResolver['lookup']>[2]): void {
    this.asked.push(host);
    const { address } = this;
    this.clock.setTimer(this.delayMs, () => {
      if (address === null) callback(Object.assign(new Error('failed'), { code: 'EAI_AGAIN' }), []);
      else callback(null, [{ address, family: 4 }]);
    });
  }

  /** The address or the error, and how long the caller has waited. */
  resolve(host: string, waitMs = 1000, lookups = this.lookups): Promise<{ result: string; ms: number }> {
    const fromMs = this.clock.monotonicMs();
    return this.bench.run(async () => {
      const result = await lookups.resolve(host, waitMs).then(addressOf, ({ message }: Error) => message);
      return { result, ms: Math.round((this.clock.monotonicMs() - fromMs) / 100) * 100 };
    });
  }

  pass(ms: number): Promise<void> {
    return this.bench.run(() => new Promise<void>((resolve) => void this.clock.setTimer(ms, resolve)));
  }
}

function addressOf({ lookup }: ResolvedHost): Promise<string> {
  return new Promise((resolve) => {
    if (lookup === undefined) resolve('no lookup');
    else lookup('', {}, (_, address) => resolve(address as string));
  });
}

t.test('a slow name has one pending lookup in the process, whose result serves a later call', async (t) => {
  const system = new ScriptedResolver();
  system.delayMs = 10_000;
  t.same(await system.resolve('c'), { result: 'the lookup of the host name c has had no answer for 1.0 s', ms: 1000 });
  await system.resolve('c');
  const other = new HostLookups(system, system.clock);
  t.same(await system.resolve('c', Infinity, other), { result: '10.0.0.1', ms: 8000 });
  t.same(system.asked, ['c']);
  t.same(await system.resolve('c'), { result: '10.0.0.1', ms: 0 });
  t.match(system.lookups.problems, [{ reason: 'the lookup of the host name c takes 10.0 s' }]);
  await system.pass(10_100);
});

t.test('the last good address stays in use while lookups fail or are slow', async (t) => {
  const system = new ScriptedResolver();
  await system.resolve('b');
  t.same(system.lookups.problems, []);
  system.address = null;
  t.same(await system.resolve('b'), { result: '10.0.0.1', ms: 0 });
  const reason = 'the lookup of the host name b fails with EAI_AGAIN';
  t.same(system.lookups.problems, [{ host: 'b', reason, addresses: ['10.0.0.1'] }]);
  system.delayMs = 5000;
  t.same(await system.resolve('b'), { result: '10.0.0.1', ms: 100 });
  await system.pass(100);
  t.same(await system.resolve('b'), { result: '10.0.0.1', ms: 0 });
  await system.pass(36_000);
  t.same(system.lookups.problems, [], 'a name that is not in use is not reported');
});

t.test('a name that has moved gives its new address at once', async (t) => {
  const system = new ScriptedResolver();
  system.address = null;
  t.same(await system.resolve('a'), { result: 'the lookup of the host name a fails with EAI_AGAIN', ms: 0 });
  for (const address of ['10.0.0.1', '10.0.0.2']) {
    system.address = address;
    t.same(await system.resolve('a'), { result: address, ms: 0 });
  }
  t.same(system.lookups.problems, []);
});

t.test('IP addresses are not looked up', async (t) => {
  const system = new ScriptedResolver();
  for (const host of ['127.0.0.1', '::1']) t.equal((await system.resolve(host)).result, 'no lookup');
  t.same(system.asked, []);
});
