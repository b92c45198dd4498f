import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';

import { createBroker } from 'lockstep';
import { connect } from 'lockstep/client';

const { STOMP_PORT = '61613' } = process.env;
const [url] = process.argv.slice(2);
// Not `process.once`: the worker gets the signal twice, from systemd or the terminal and from its parent.
const onStop = (stop) => process.on('SIGINT', stop).on('SIGTERM', stop);

if (url === undefined) {
  const broker = await createBroker({ data: './data', listeners: [{ stomp: STOMP_PORT }] });
  let worker;
  let isStopping = false;
  onStop(() => {
    isStopping = true;
    worker.kill();
  });
  console.log(broker.url);
  for (;;) {
    worker = fork(process.argv[1], [broker.url]);
    await Promise.all([once(worker, 'exit'), setTimeout(1000)]); // at most one start a second
    if (isStopping) break;
  }
  await broker.close();
} else {
  const client = await connect(url);
  onStop(() => void client.close({ timeoutMs: 20_000 }));
  await client.work('/queue/orders', (job) => {
    console.log(`${job.text()}, attempt ${job.attempt}`); // the work
  });
}
