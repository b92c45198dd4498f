import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import t from 'tap';

import { AlarmWatch } from '../harness/alarm-watch.ts';
import { ProgramRun } from '../harness/program-runs.ts';

/** Debian's libfaketime; the system puts its own folder for libraries in place of `$LIB`. */
const library = '/usr/$LIB/faketime/libfaketime.so.1';

t.test('a node raises an alarm when the clock of its machine is set', async (t) => {
  const directory = t.testdir({ clock: '+0\n' });
  const clock = join(directory, 'clock');
  // These variables affect only the node, which is started next.
  Object.assign(process.env, {
    LD_PRELOAD: library,
    FAKETIME_TIMESTAMP_FILE: clock,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  });
  const ports = ['--stomp', '127.0.0.1:0', '--admin', '127.0.0.1:0'];
  const node = new ProgramRun(['start', '--data', join(directory, 'data'), ...ports]);
  delete process.env['LD_PRELOAD'];
  t.teardown(async () => {
    node.child.kill('SIGKILL');
    await node.ended;
  });
  const ready = JSON.parse(await node.line(/"msg":"ready"/)) as Readonly<Record<'admin' | 'stomp', string>>;
  await node.line(/"role":"master"/);
  const portOf = (address: string): number => Number(address.split(':')[1]);
  const ofNode = { stompPort: portOf(ready.stomp), adminPort: portOf(ready.admin) };
  const alarms = await AlarmWatch.at({ ...ofNode, log: () => node.lines.join('\n') });
  t.teardown(() => alarms.close());
  writeFileSync(clock, '+3600\n');
  t.match(await alarms.raised('clock-jump'), { reason: "this machine's clock was set forwards by 60 min" });
});
