/** Runs the programs of the client guide and of the README, with other ports. */
import { readFile, writeFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { spawn } from 'node:child_process';
import t from 'tap';

import { connect } from '@lockstep/client';

import { clientPrograms } from '../harness/manual.ts';
import { ProcessCluster } from '../harness/process-cluster.ts';

// The suite's runner limits the time of this file.
t.setTimeout(0);

const cluster = await ProcessCluster.start();
t.teardown(async () => cluster.stop(!t.passing()));

/** The output of each program, in the order of the guide. */
const outputs = [
  'ready\norder 1\nSyntaxError\norder 2\n',
  '12 done\n',
  'full sync of ann\n',
  '{"short":true}\n',
  '6\n',
  'ann\n',
  'welcome, ann\n',
  'hello en\n',
  '24\n',
  'apples: 3 €\n',
  '1\nUnrecoverableError no server for bob@example.invalid\n',
  '6\n',
];

async function readPrograms(): Promise<string[]> {
  const ports = cluster.nodes.map(({ stompPort }) => String(stompPort));
  const text = await readFile(new URL('../../README.md', import.meta.url), 'utf8');
  const blocks = [...text.matchAll(/^```[jt]s\n(.*?)^```$/gms)].map(([, program = '']) => program);
  return [...clientPrograms(), ...blocks].map((program) =>
    program
      .replaceAll("'lockstep/client'", "'@lockstep/client'")
      // The failing jobs of the first program must not come back during the test.
      .replace('attempts: 5, onError', 'attempts: 1, onError')
      .replace(/:616([123])3\b/g, (_, digit: string) => `:${ports[Number(digit) - 1]}`),
  );
}

/** Runs a program from a folder in which it finds the package. Calls back at each line that it prints. */
async function run(program: string, index: number, onLine: (line: string, stop: () => void) => void): Promise<string> {
  const file = join(import.meta.dirname, `../node_modules/.guide-${index}.mjs`);
  // Node.js does not strip types in that folder.
  await writeFile(file, stripTypeScriptTypes(program));
  const child = spawn(process.execPath, [file], { stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
    for (const line of text.trim().split('\n')) onLine(line, () => child.kill('SIGTERM'));
  });
  await new Promise((resolve) => child.once('close', resolve));
  return output;
}

t.test('every program of the guide prints the documented output', async (t) => {
  const programs = await readPrograms();
  t.equal(programs.length, outputs.length);
  const client = await connect(cluster.failoverUri);
  t.teardown(async () => client.close());
  for (const [index, program] of programs.entries()) {
    const output = await run(program, index, (line, stop) => {
      if (line === 'ready') void client.sendAll('/queue/orders', ['{"number":1}', 'no JSON', '{"number":2}']);
      if (line === 'order 2') stop();
    });
    t.equal(output, outputs[index], `program ${index + 1}`);
  }
});
