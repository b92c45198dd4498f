import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { relayName } from '../results.ts';
import { lockstepDialect } from '../scenario.ts';
import type { System } from './system.ts';

const program = fileURLToPath(new URL('../relay-worker.ts', import.meta.url));

/** Shows the upper limit of this machine. Supports one consumer, and no receipts of SENDs. */
export async function startRelay(): Promise<System> {
  const child = fork(program, { env: { ...process.env, NODE_OPTIONS: '' } });
  const stompPort = await new Promise<number>((resolve, reject) => {
    child.once('message', (port) => resolve(port as number));
    child.once('exit', () => reject(new Error('the bare relay did not start')));
  });
  const stop = async (): Promise<void> => {
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.disconnect();
    await gone;
  };
  return { name: relayName, dialect: lockstepDialect, nodes: [{ stompPort, process: child }], stop };
}
