/**
 * A client that runs in a container of the image, as `node --eval PROGRAM MODE URI QUEUE`. It imports nothing else.
 *
 * - `send` sends numbers until its input ends, and prints each one that the broker has confirmed.
 * - `drain` prints and acknowledges all messages of the queue.
 */
// oxlint-disable-next-line import/no-nodejs-modules -- the pace of a load
import { setTimeout as pause } from 'node:timers/promises';

import type * as Client from '@lockstep/client';

const installed = '/opt/lockstep/lib/node_modules/lockstep/build/lib/client.js';
const paceMs = 50;
const endMark = 'end';

const { connect } = (await import(installed)) as typeof Client;
const [mode, uri = '', queue = ''] = process.argv.slice(1);
const client = await connect(uri, { login: 'ann', passcode: 'PASSWORD' });

if (mode === 'send') {
  process.stdin.resume();
  for (let number = 1; !process.stdin.readableEnded; number++) {
    await client.send(queue, String(number));
    process.stdout.write(`${number}\n`);
    await pause(paceMs);
  }
} else {
  await client.send(queue, endMark);
  for await (const message of await client.subscribe(queue)) {
    await message.ack();
    if (message.text() === endMark) break;
    process.stdout.write(`${message.text()}\n`);
  }
}
await client.close();
