/** Text from users cannot send control characters to the terminal that shows the log. */
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';

import t from 'tap';

const evil = '\u001B[2J\u009B2J\u202Egnp\nlevel: fine';
/** The control characters C0 (except line feeds), DEL and C1, and one that reverses the text. */
const controlCharacter = /[^\P{Cc}\n]|\u202E/u;
const escaped = '\\u{1b}[2J\\u{9b}2J\\u{202e}gnp\\u{a}level: fine';

const output = new URL('../../src/instance/log-output.ts', import.meta.url);
const program = `
  const { logOutput } = await import('${output.href}');
  const { stream, flush } = await logOutput(process.argv[1] === 'pretty');
  process.stdout.isTTY;
  stream.write(JSON.stringify({ level: 'info', time: '2026-01-01T00:00:00Z', user: process.argv[2], msg: process.argv[2] }) + '\\n');
  flush();
`;

async function logged(form: string): Promise<string> {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program, form, evil], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: { ...process.env, NODE_OPTIONS: '' },
  });
  return text(child.stdout);
}

t.test('control characters are escaped in the log', async (t) => {
  const pretty = await logged('pretty');
  t.match(pretty, escaped);
  t.notMatch(pretty, controlCharacter);
  t.equal(pretty.split('\n').length, 2, 'the log has one line');
  const json = await logged('json');
  t.notMatch(json, controlCharacter);
  t.match(JSON.parse(json), { user: evil, msg: evil });
});
