import { temporaryName, temporarySecretDigits } from '@lockstep/kernel';
import { SimWorld } from '@lockstep/testkit';
import t from 'tap';

import { programLog } from '../../src/logging/program-log.ts';
import type { ProgramLog } from '../../src/logging/program-log.ts';

type Line = Record<string, unknown>;

function setup(level: 'debug' | 'info' | 'error'): { readonly lines: Line[]; readonly log: ProgramLog } {
  const lines: Line[] = [];
  const output = { write: (text: string): void => void lines.push(JSON.parse(text) as Line) };
  const clock = new SimWorld(1).host('h').start().clock;
  return { lines, log: programLog({ level, broker: 'paris', node: 'b', clock, output }) };
}

t.test('each line is JSON with level, time, broker and node', (t) => {
  const { lines, log } = setup('info');
  log.info('hello', { port: 1 });
  const { time, ...rest } = lines[0] ?? {};
  t.match(time, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/);
  t.strictSame(rest, { level: 'info', broker: 'paris', node: 'b', port: 1, msg: 'hello' });
  t.end();
});

t.test('lines below the level are left out, except for the line that scripts wait for', (t) => {
  const { lines, log } = setup('error');
  log.info('hidden');
  log.warn('hidden');
  log.always('ready', { stomp: '127.0.0.1:1' });
  log.error('shown');
  log.fatal('shown too', { advice: 'do this' });
  t.strictSame(
    lines.map(({ level, msg }) => `${String(level)} ${String(msg)}`),
    ['info ready', 'error shown', 'fatal shown too'],
  );
  t.end();
});

t.test('no line has the secret of a temporary destination', (t) => {
  const { lines, log } = setup('info');
  const about = temporaryName('queue', 7, 'owner', '1'.repeat(temporarySecretDigits));
  log.warn(`${about} has no consumer`, { alarm: 'no-consumer', about });
  log.always('frame refused', { refusal: `SEND ${about}: the queue is full` });
  t.match(lines, [
    { msg: '/remote-temp-queue/7.owner has no consumer', about: '/remote-temp-queue/7.owner' },
    { refusal: 'SEND /remote-temp-queue/7.owner: the queue is full' },
  ]);
  t.end();
});
