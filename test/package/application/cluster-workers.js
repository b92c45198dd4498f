// Starts a broker in each of two workers, as PM2 would, and prints their addresses.
const cluster = require('node:cluster');
const { once } = require('node:events');

const { createBroker } = require('lockstep');

async function runPrimary() {
  const workers = [cluster.fork(), cluster.fork()];
  for (const [urls] of await Promise.all(workers.map((worker) => once(worker, 'message')))) console.log(...urls);
  for (const worker of workers) worker.send('stop');
}

async function runWorker() {
  const broker = await createBroker({ admin: 0 });
  process.send([...broker.urls, broker.adminUrl]);
  await once(process, 'message');
  await broker.close();
  cluster.worker.disconnect();
}

void (cluster.isPrimary ? runPrimary() : runWorker());
