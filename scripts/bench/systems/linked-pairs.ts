/** Two brokers of one product, with one node each. The first passes a queue's messages on to consumers at the second. */
import { freePorts, Network } from '@lockstep/test/harness';

import { makeQueue } from '../make-queue.ts';
import { lockstepDialect } from '../scenario.ts';
import type { LockstepBuild } from './lockstep.ts';
import { startActiveMq, startRabbitMq } from './peers.ts';
import type { System } from './system.ts';

export async function linkLockstep({ product, program }: LockstepBuild): Promise<System> {
  const launch = { build: program };
  const network = await Network.start([
    { name: 'near', launch },
    { name: 'far', links: ['near'], launch },
  ]);
  const nodes = ['near', 'far'].map((name) => network.broker(name).nodes[0]!);
  return { name: product, dialect: lockstepDialect, nodes, stop: () => network.stop() };
}

export async function linkActiveMq(): Promise<System> {
  const [nearPort = 0, farPort = 0] = await freePorts(2);
  const near = await startActiveMq({ port: nearPort });
  const far = await orStop(near, startActiveMq({ port: farPort, to: nearPort }));
  return pairOf('ActiveMQ 5.17, network of brokers', near, far);
}

/** A shovel moves one named queue. Its quorum queues, and its default `on-confirm`, promise the same as a link. */
export async function linkRabbitMq(queue: string): Promise<System> {
  const [nearPort = 0, farPort = 0] = await freePorts(2);
  const near = await startRabbitMq('near', 1, 'quorum', { amqpPort: nearPort });
  const far = await orStop(near, startRabbitMq('far', 1, 'quorum', { amqpPort: farPort }));
  const pair = pairOf('RabbitMQ 4.2, shovel', near, far);
  const shovel = {
    'src-uri': 'amqp://',
    'src-queue': queue,
    'dest-uri': `amqp://127.0.0.1:${farPort}`,
    'dest-queue': queue,
  };
  for (const one of [near, far])
    await orStop(pair, makeQueue(one, one.dialect, `destination:/queue/${queue}\n${one.dialect.queue}`));
  await orStop(pair, near.control('set_parameter', 'shovel', 'bench', JSON.stringify(shovel)));
  return pair;
}

function pairOf(name: string, near: System, far: System): System {
  const stop = async (): Promise<void> => {
    await Promise.all([near.stop(), far.stop()]);
  };
  return { name, dialect: near.dialect, nodes: [...near.nodes, ...far.nodes], stop };
}

/** Stops the system if the next step of its set-up fails. */
async function orStop<Result>(system: System, step: Promise<Result>): Promise<Result> {
  try {
    return await step;
  } catch (error) {
    await system.stop();
    throw error;
  }
}
