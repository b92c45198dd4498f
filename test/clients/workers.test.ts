import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ProcessCluster } from '../harness/process-cluster.ts';

const program = fileURLToPath(new URL('programs/workers.py', import.meta.url));
const config = 'destinations:\n  - { match: /queue/strict, strictGroupOrder: true, redeliveryDelay: 3s }\n';

for (const failsOver of isShortRun ? [true] : [false, true]) {
  t.test(`workers with stomp.py recover at a slave${failsOver ? ', through a fail-over' : ''}`, async (t) => {
    const cluster = await ProcessCluster.start({ config });
    t.teardown(() => cluster.stop());
    const master = await cluster.settled();
    const slave = cluster.nodes.find((node) => node !== master)!;
    const python = spawn('/usr/bin/python3', [program, `${master.stompPort}`, `${slave.stompPort}`], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    t.teardown(() => void python.kill());
    const lines: string[] = [];
    for await (const line of createInterface(python.stdout)) {
      lines.push(line);
      if (line !== 'half') continue;
      if (failsOver) await cluster.kill(master);
      if (failsOver) await cluster.master(master);
      python.stdin.write('\n');
    }
    t.same(lines, [
      'half',
      "one_result (['RECEIPT', 'ERROR'], ['result'])",
      'shared_again 3',
      "behind_a_backlog ['short']",
      'batch_twice []',
      "deadly_job ['kill']",
      'closed_group first',
      "strict_group ['a1', 'a2', 'a3']",
    ]);
  });
}
