import type { Logger } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { RepeatFolder } from '../../src/logging/repeat-folder.ts';

function setup(): { readonly lines: string[]; readonly log: RepeatFolder; pass(ms: number): Promise<unknown> } {
  const world = new SimWorld(1);
  const lines: string[] = [];
  const write =
    (level: string): Logger['warn'] =>
    (message, fields) => {
      lines.push(`${level} ${message} ${JSON.stringify(fields ?? {})}`);
    };
  const plain = { debug: write('debug'), info: write('info'), warn: write('warn'), error: write('error') };
  const log = new RepeatFolder(plain, world.host('h').start().clock);
  return { lines, log, pass: (ms) => world.simulation.runUntil(world.simulation.nowMs + ms) };
}

t.test('repeated lines about clients are folded into one per minute with a count and a sample', async (t) => {
  const { lines, log, pass } = setup();
  for (let minute = 0; minute < 3; minute++) {
    for (let port = 1; port <= 100; port++) log.info('client refused', { client: `h:${port}` });
    await pass(60_500);
  }
  t.strictSame(lines, [
    'info client refused {"client":"h:1"}',
    'info client refused {"client":"h:100","folded":99,"foldedOverSeconds":60}',
    'info client refused {"client":"h:100","folded":100,"foldedOverSeconds":60}',
    'info client refused {"client":"h:100","folded":100,"foldedOverSeconds":60}',
  ]);
  await pass(120_000);
  log.info('client refused', { client: 'h:7' });
  t.equal(lines[4], 'info client refused {"client":"h:7"}', 'after a quiet minute, the next line is written at once');
  t.equal(lines.length, 5);
});

t.test('lines are folded by cause, and causes that a client makes up are folded together', (t) => {
  const { lines, log } = setup();
  log.warn('rejected a client', { client: 'h:1', why: 'it does not use TLS' });
  log.warn('rejected a client', { client: 'h:2', why: 'no handshake within 10000 ms' });
  log.warn('rejected a client', { client: 'h:3', why: 'no handshake within 10000 ms' });
  t.equal(lines.length, 2);
  for (let i = 0; i < 10_000; i++) {
    const name = String.fromCodePoint(0x4e00 + i);
    log.warn('rejected a client', { client: 'h:4', why: `pages of ${name} are not allowed` });
  }
  t.equal(lines.length, 11);
  log.finish();
  t.match(lines[11], /"client":"h:3",.*"folded":1,/);
  t.match(lines[12], /"client":"h:4",.*"folded":9991,/);
  t.equal(lines.length, 13);
  t.end();
});

t.test('lines about the node are folded after five, regardless of numbers and destinations', async (t) => {
  const { lines, log, pass } = setup();
  for (let i = 1; i <= 50; i++) log.error(`message ${i} in /queue/${'x'.repeat(i)} can't be read`, { message: i });
  t.equal(lines.length, 5);
  await pass(60_500);
  t.match(lines[5], /^error message 50 in .*"folded":45,/);
  t.equal(lines.length, 6);
});

t.test('the last line written about a changing state has the latest state', (t) => {
  const { lines, log } = setup();
  for (let i = 0; i < 20; i++) {
    log.info('link lyon: connected');
    log.warn('link lyon is down');
  }
  log.info('link lyon: connected');
  log.finish();
  t.match(lines.slice(-2).join('\n'), /^warn link lyon is down .*\ninfo link lyon: connected /);
  t.end();
});

t.test('messages beyond a thousand kinds are folded together', (t) => {
  const { lines, log } = setup();
  const letters = (i: number): string => i.toString(2).replace(/0/g, 'o').replace(/1/g, 'l');
  for (let i = 0; i < 100_000; i++) log.warn(`warning ${letters(i)}`);
  t.equal(lines.length, 1005);
  log.finish();
  t.match(lines[1005], /"folded":98995,/);
  t.equal(lines.length, 1006);
  t.end();
});

t.test('debug lines are not folded, and the count of folded lines is written once', async (t) => {
  const { lines, log, pass } = setup();
  for (let i = 0; i < 20; i++) log.debug('debug', { client: 'h:1' });
  t.equal(lines.length, 20);
  for (let i = 0; i < 8; i++) log.warn('refused', { client: 'h:1' });
  log.finish();
  t.equal(lines[21], 'warn refused {"client":"h:1","folded":7,"foldedOverSeconds":0}');
  await pass(120_000);
  t.equal(lines.length, 22);
});
