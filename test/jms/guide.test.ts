/** Runs the command and the program of docs/clients/jms.md. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

import t from 'tap';

import { isShortRun } from '@lockstep/testkit';

import { freePorts } from '../harness/free-ports.ts';
import { printed, printedBlock } from '../harness/manual.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';
import { javaOptionsFor } from './java.ts';

t.setTimeout(0);
const ports = await freePorts(3);
const withOwnPorts = (text: string): string => text.replaceAll(/616([123])6/g, (_, node) => String(ports[node - 1]));
const [, , ...flags] = withOwnPorts(printed('clients/jms', 'lockstep start --openwire')).split(' ');
const cluster = await ProcessCluster.start({ nodes: 1, flags });
t.teardown(async () => cluster.stop());

for (const version of isShortRun ? (['6'] as const) : (['6', '5.19'] as const)) {
  t.test(`the program sends and receives a message with client ${version}`, async (t) => {
    const source = withOwnPorts(printedBlock('clients/jms', 'class Orders'));
    const folder = t.testdir({ 'Orders.java': version === '6' ? source : source.replace('jakarta.jms', 'javax.jms') });
    const { stdout } = await promisify(execFile)('java', [...javaOptionsFor(version), join(folder, 'Orders.java')]);
    t.equal(stdout, 'order 4711\n');
  });
}
