import { spawn } from 'node:child_process';
import { once } from 'node:events';
import t from 'tap';

const output = new URL('../../src/instance/log-output.ts', import.meta.url);

/** Writes many times what a pipe holds, and exits. Another thread writes the first line, and all others wait for it. */
const program = `
  const { logOutput } = await import('${output.href}');
  process.stdout.isTTY;
  const { stream, flush } = await logOutput(false);
  stream.write('first\\n');
  for (let i = 0; i < 4000; i++) stream.write('x'.repeat(1000) + '\\n');
  flush();
  process.exit(3);
`;

t.test('the program exits even if the reader of its log has stalled', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => child.kill('SIGKILL'));
  const [code] = await once(child, 'exit');
  t.equal(code, 3);
});

t.test('a reader that lags gets all buffered lines before the program exits', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let text = '';
  child.stdout.on('data', (chunk: Buffer) => (text += chunk.toString()));
  await once(child, 'close');
  t.equal(text.replace('first\n', '').length, 4000 * 1001);
});

t.test('the program exits even if the reader of its log has closed the pipe', async (t) => {
  const lastLine = `
    const { logOutput } = await import('${output.href}');
    const { stream, flush } = await logOutput(false);
    process.stdin.resume().once('end', () => {
      for (const line of ['stopping\\n', 'stopped\\n']) stream.write(line);
      flush();
      process.exit(3);
    });
  `;
  const child = spawn(process.execPath, ['--input-type=module', '-e', lastLine], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.teardown(() => child.kill('SIGKILL'));
  const exit = once(child, 'exit');
  child.stdout.destroy();
  await once(child.stdout, 'close');
  child.stdin.end();
  t.equal((await exit)[0], 3);
});
