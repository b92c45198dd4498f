import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { CommandError, exitCodes } from '@lockstep/platform/program';
import t from 'tap';

import { findRunningNodes, writeClusterFile } from '../../src/cluster/cluster-file.ts';
import { LocalNodes } from '../../src/cluster/local-nodes.ts';

const nodes = ['a', 'b', 'c'].map((id, i) => ({ id, admin: `127.0.0.1:${i + 1}` }));

t.test('a read goes to the next node that answers, and a change only to the first', async (t) => {
  const notes = t.capture(console, 'error');
  const asked: string[] = [];
  const request = async (admin: string): Promise<string> => {
    asked.push(admin.slice(-1));
    if (admin !== nodes[2]!.admin) throw new CommandError(exitCodes.unreachable, `cannot connect to ${admin}`);
    return 'answer';
  };
  const local = new LocalNodes(nodes);
  t.same([await local.ask(false, request), await local.ask(false, request)], ['answer', 'answer']);
  t.same(notes.args(), [['lockstep: node a does not answer, so node c was asked (--admin 127.0.0.1:3)']]);
  await t.rejects(new LocalNodes(nodes).ask(true, request), /127.0.0.1:1\n.* --admin 127.0.0.1:2 \(node b\)/);
  t.equal(asked.join(''), '12331');
});

t.test('only the nodes of a running cluster with that admin port are found', async (t) => {
  const directory = t.testdir({});
  t.same(findRunningNodes(directory, '127.0.0.1:1'), []);
  writeClusterFile(directory, [...nodes, { id: 'd', admin: 'elsewhere.example:1' }]);
  t.same(findRunningNodes(directory, '127.0.0.1:1'), nodes);
  t.same(findRunningNodes(directory, '127.0.0.1:4'), []);
  for (const text of ['{', '{"nodes":["a"],"admin":["127.0.0.1:1"],"pid":2147483647}']) {
    writeFileSync(join(directory, 'cluster.json'), text);
    t.same(findRunningNodes(directory, '127.0.0.1:1'), []);
  }
});
