// Checks that the package leaves the process as it found it, and does not depend on its working directory.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { existsSync, mkdtempSync, rmdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

import { useEverything } from './use-everything.js';

const warnings = [];
process.on('warning', (warning) => warnings.push(warning.message));
const stop = new AbortController();
// Node.js sets up these parts, with their listeners and globals, when they are first used.
for (const stream of [process.stdout, process.stderr]) stream.write('');
const describeHost = () => ({
  globals: Reflect.ownKeys(globalThis),
  listeners: process.eventNames().map((name) => [name, process.listenerCount(name)]),
  signal: getEventListeners(stop.signal, 'abort').length,
  environment: { ...process.env },
  errors: [Error.stackTraceLimit, Error.prepareStackTrace],
  exitCode: process.exitCode,
  warnings: [...warnings],
});
const before = describeHost();

const [lockstep, clients] = [await import('lockstep'), await import('lockstep/client')];
const require = createRequire(import.meta.url);
assert.deepEqual({ ...require('lockstep') }, { ...lockstep });
assert.deepEqual({ ...require('lockstep/client') }, { ...clients });
for (const jobs of [require('lockstep/client/jobs'), await import('lockstep/client/jobs')])
  assert.deepEqual({ ...jobs }, { ...clients });
await useEverything(lockstep, clients, { log: { level: 'error', auditFile: 'audit.log' } });

const [first, second] = ['first-', 'second-'].map((name) => mkdtempSync(join(process.cwd(), name)));
process.chdir(first);
const starting = lockstep.createBroker({ data: 'data', keepAlive: '30d', limits: { connectMs: '30d' } });
process.chdir(second);
const broker = await starting;
assert.ok(existsSync(join(first, 'data')));

for (const [index, url] of broker.urls.entries()) {
  const longMs = [Infinity, 2 ** 31][index];
  const client = await clients.connect(url, { connectTimeoutMs: longMs, heartBeatMs: longMs, signal: stop.signal });
  await client.sendAll('/queue/many', Array(300).fill('x'), { signal: stop.signal });
  await client.subscribe('/queue/none', { signal: stop.signal });
  await client.close();
}
await broker.close();

// Node.js remembers the working directory until it changes.
process.chdir(second);
rmdirSync(second);
await (await lockstep.createBroker()).close();
await assert.rejects(lockstep.createBroker({ data: 'data' }), /working directory that is gone: give an absolute path/);

await once(process, 'beforeExit');
assert.deepEqual(describeHost(), before);
console.log('unchanged');
