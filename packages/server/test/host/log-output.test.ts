import { spawn } from 'node:child_process';
import { once } from 'node:events';
import t from 'tap';

const output = new URL('../../src/host/log-output.js', import.meta.url);

/** Writes more than a pipe holds, and exits. */
const program = `
  const { logOutput } = await import('${output.href}');
  process.stdout.isTTY;
  const { stream, flush } = await logOutput(false);
  for (let i = 0; i < 2000; i++) stream.write('x'.repeat(1000) + '\\n');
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

t.test('a reader of the log gets all lines before the program exits', async (t) => {
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let bytes = 0;
  child.stdout.on('data', (chunk: Buffer) => (bytes += chunk.length));
  await once(child, 'close');
  t.equal(bytes, 2000 * 1001);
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
