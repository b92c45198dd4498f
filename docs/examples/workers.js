import { fork } from 'node:child_process';

import { createBroker } from 'lockstep';
import { connect } from 'lockstep/client';

const [url] = process.argv.slice(2);

if (url === undefined) {
  const broker = await createBroker({ data: './data' });
  let worker;
  let isStopping = false;
  const startWorker = () => {
    worker = fork(process.argv[1], [broker.url]);
    worker.once('exit', () => (isStopping ? void broker.close() : startWorker()));
  };
  const stop = () => {
    isStopping = true;
    worker.kill();
  };
  startWorker();
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, stop);
  console.log(broker.url);
} else {
  const client = await connect(url);
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void client.close({ timeoutMs: 20_000 }));
  await client.work('/queue/orders', (job) => {
    console.log(`${job.text()}, attempt ${job.attempt}`); // the work
  });
}
