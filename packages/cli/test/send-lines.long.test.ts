import t from 'tap';

import { lockstep } from './lockstep.ts';
import { directoryForNodes, started } from './program.ts';

const node = started(['start', '--data', directoryForNodes(t), '--stomp', '127.0.0.1:0']);
t.teardown(async () => {
  node.child.kill('SIGKILL');
  await node.ended;
});
const uri = `tcp://${String((await node.serving())['stomp'])}`;

t.test('send --lines sends each line when it arrives', async (t) => {
  const { child, ended } = started(['send', '--lines', uri, '/queue/lines']);
  child.stdin.write('one\r\n\ntw');
  t.match(await lockstep(['receive', uri, '/queue/lines', '--count', '2']), { stdout: /^one\n\n$/ });
  child.stdin.end('o');
  t.match(await ended, { code: 0, stdout: '3 messages sent' });
  t.match(await lockstep(['receive', uri, '/queue/lines']), { stdout: /^two\n$/ });
});

t.test('a refusal ends send --lines while its input stays open, and its hint is printed', async (t) => {
  const { child, ended } = started(['send', '--lines', uri, '/queue/lines', '--header', 'priority:high']);
  child.stdin.write('one\n');
  t.match(await ended, { code: 1, stderr: /the broker refused: .*priority.*\n\S/ });
});

t.test('send --lines takes no other bodies', async (t) => {
  t.match(await lockstep(['send', '--lines', uri, 'q', 'body']), { code: 2, stderr: /give no body and no --count/ });
});

t.test('send without a body says that it does not read its input', async (t) => {
  const { child, ended } = started(['send', uri, '/queue/piped']);
  child.stdin.write('{"a":1}\n');
  t.match(await ended, { code: 0, stderr: /standard input is not read, so the message is empty: add `--file -`/ });
  t.equal((await started(['send', uri, '/queue/piped', 'body']).ended).stderr, '');
});
