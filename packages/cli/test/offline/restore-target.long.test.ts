import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';
import type { Test } from 'tap';

import { lockstep } from '../lockstep.ts';

const head = '{"lockstep":"export","version":1,"broker":"shop"}\n';
const sha256 = createHash('sha256').update(head).digest('hex');
const backup = `${head}${JSON.stringify({ lockstep: 'end', messages: 0, sha256 })}\n`;

/** These addresses are reserved for examples, and the command does not connect to them. */
const elsewhere = 'cluster: { members: { a: 203.0.113.1:61619, b: 203.0.113.2:61619 } }';

async function restore(t: Test, yaml: string, ...flags: readonly string[]): ReturnType<typeof lockstep> {
  const directory = t.testdir({ backup, config: `broker: shop\ndata: data\n${yaml}\n` });
  return lockstep(['restore', join(directory, 'backup'), '--config', join(directory, 'config'), ...flags]);
}

t.test('a restore needs neither the users nor the secrets that the service has', async (t) => {
  const yaml = `admin: { listen: 0.0.0.0:8161, operatorsOnly: true }
permissions: [{ match: '>', admin: [ops] }]
links: [{ name: lyon, uri: 'tcp://127.0.0.1:1', login: shop, passcode: { secret: lyon } }]`;
  t.match(await restore(t, yaml), { code: 0, stdout: 'node a of broker shop' });
  t.match(await restore(t, 'dta: elsewhere'), { code: 2, stderr: "did you mean 'data'" });
});

t.test('a shared file restores the member that has an address of this machine', async (t) => {
  const withLocalB = elsewhere.replace('203.0.113.2', '127.0.0.1');
  t.match(await restore(t, withLocalB), { code: 0, stdout: 'node b of' });
  t.match(await restore(t, withLocalB.replace('a:', 'c:')), { code: 0, stdout: 'node b of' }, 'without a member a');
  t.match(await restore(t, `node: a\n${withLocalB}`), { code: 0, stdout: 'node a of' }, 'a named node comes first');
  const allLocal = 'cluster: { members: { b: 127.0.0.1:61629, a: 127.0.0.1:61619 } }';
  t.match(await restore(t, allLocal), { code: 0, stdout: 'node a of' }, 'the default of `start`');
});

t.test('if no member has one, the command asks for the node', async (t) => {
  t.match(await restore(t, elsewhere, '--yes'), { code: 2, stderr: 'name the restored one with `--node`' });
  t.notOk(existsSync(join(t.testdirName, 'data')));
  t.match(await restore(t, elsewhere, '--node', 'b'), { code: 0, stdout: 'node b of' });
  t.match(await restore(t, elsewhere, '--node', 'x'), { code: 2, stderr: 'must be one of cluster.members' });
});
