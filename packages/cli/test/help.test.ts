import t from 'tap';

import { lockstep } from './lockstep.ts';

t.test('help prints the options of a command, or a page of the manual by any of its names', async (t) => {
  for (const name of ['networks', 'operate/networks', 'docs/operate/networks.md#links'])
    t.match(await lockstep(['help', name]), { code: 0, stdout: /^# Networks of brokers\n/ }, name);
  t.match(await lockstep(['help', 'operate/configuration']), { code: 0, stdout: /^# Configuration\n/ });
  t.match(await lockstep(['help', 'members', 'add']), { code: 0, stdout: /^Usage: lockstep members add/ });
  t.match(await lockstep(['help', 'backup']), { stdout: /^Usage: lockstep backup[^]*lockstep help operate\/backup/ });
  t.match(await lockstep(['help']), { code: 0, stdout: /^Usage: lockstep [^]*operate: .*networks/ });
  t.match(await lockstep(['help', '../../README']), { code: 2, stderr: /there is no command or page[^]*quickstart/ });
});
