import { InvalidCredentialsError } from 'ldapts';
import t from 'tap';

import { LdapError } from '../../src/logins/ldap-connection.ts';
import type { LdapConnection } from '../../src/logins/ldap-connection.ts';
import { ServiceAccount, WrongPasswords } from '../../src/logins/ldap-lockouts.ts';

const minuteMs = 60_000;

/** A service account at servers that answer as the test says. */
class Bench {
  nowMs = 0;
  /** The servers that refuse the passcode, with the state of the account. */
  readonly refusing = new Map<string, string | null>();
  readonly binds: string[] = [];
  readonly account = new ServiceAccount('cn=reader', 'secret', { monotonicMs: () => this.nowMs });

  /** Resolves with whether the account is bound. */
  bindAt(server: string): Promise<boolean> {
    const bind = async (): Promise<void> => {
      this.binds.push(`${server} ${this.nowMs / minuteMs}`);
      const state = this.refusing.get(server);
      if (state !== undefined) throw new LdapError('the bind', new InvalidCredentialsError(), state);
    };
    return this.account.bind({ server, bind } as unknown as LdapConnection).then(
      () => true,
      () => false,
    );
  }
}

t.test('a wrong passcode costs one bind for all servers and logins, after pauses that grow to a day', async (t) => {
  const bench = new Bench();
  bench.refusing.set('a', null).set('b', null);
  for (; bench.nowMs < 80 * 60 * minuteMs; bench.nowMs += 30 * minuteMs) {
    await Promise.all(['a', 'b', 'a', 'b'].map((server) => bench.bindAt(server)));
  }
  t.same(
    bench.binds,
    [0, 1, 3, 7, 15, 31, 55, 79].map((hours) => `a ${hours * 60}`),
  );
  bench.refusing.clear();
  bench.account.resume();
  t.equal(await bench.bindAt('b'), true);
});

t.test('a replica that refuses the passcode does not stop the binds at one that accepts it', async (t) => {
  const bench = new Bench();
  bench.refusing.set('b', null);
  const outcomes = [];
  for (const server of ['a', 'b', 'a', 'b']) outcomes.push(await bench.bindAt(server));
  t.same([outcomes, bench.binds.length], [[true, false, true, false], 3]);
});

t.test('a locked account is tried again after a minute', async (t) => {
  const bench = new Bench();
  bench.refusing.set('a', 'the account is locked');
  await bench.bindAt('a');
  bench.refusing.clear();
  t.equal(await bench.bindAt('a'), false);
  bench.nowMs = minuteMs;
  t.equal(await bench.bindAt('a'), true);
});

t.test("a user's wrong password waits for an hour, then for two, or until the account has a new one", (t) => {
  let nowMs = 0;
  const passwords = new WrongPasswords({ monotonicMs: () => nowMs });
  const claim = { account: 'uid=ann', passcode: 'outdated', version: '1', modified: null };
  const tried: number[] = [];
  for (; nowMs <= 200 * minuteMs; nowMs += minuteMs) {
    if (passwords.has(claim)) continue;
    tried.push(nowMs / minuteMs);
    passwords.add(claim);
  }
  t.same(tried, [0, 60, 180]);
  t.equal(passwords.has({ ...claim, version: '2' }), false);
  t.end();
});

t.test('a change of an entry without a password policy allows one more bind', (t) => {
  const passwords = new WrongPasswords({ monotonicMs: () => 0 });
  const binds = ['1', '1', '2', '3', '4'].filter((modified) => {
    const claim = { account: 'uid=ann', passcode: 'outdated', version: '', modified };
    return !passwords.has(claim) && (passwords.add(claim), true);
  });
  t.same(binds, ['1', '2']);
  t.end();
});
