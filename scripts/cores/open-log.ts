import { NodeClock, NodeDisk, NodeNetwork, NodeRandom } from '@lockstep/broker';
import { Broker, defaultBrokerOptions, storedFormats } from '@lockstep/core';
import { silentLogger } from '@lockstep/kernel';
import type { NodeId } from '@lockstep/kernel';
import { SessionHost } from '@lockstep/node';
import { ReplicatedLog } from '@lockstep/raft-log';
import { InputScheduler } from '@lockstep/stomp-server';

const node = 'a' as NodeId;
const run = 'cores';
const mebibyte = 1024 * 1024;
const longMs = 3_600_000;

/**
 * Opens a log on the real disk with its state and its dispatcher, as the only node of a logical broker. Resolves when it
 * accepts requests. It has no listeners and opens no connections.
 */
export async function openLog(directory: string): Promise<SessionHost> {
  const clock = new NodeClock();
  const broker = new Broker({
    ...{ ...defaultBrokerOptions, node, run, storeBytesMax: Infinity, indexBytesMax: Infinity },
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
  });
  let log: ReplicatedLog | null = null;
  const host = new SessionHost({
    ...{ node, run, clock, broker, logger: silentLogger, windowBytes: 32 * mebibyte },
    channelLimits: { frameBytesMax: mebibyte, unsentBytesMax: mebibyte },
    ...{ leaseMs: longMs, masterWaitMs: longMs },
    log: () => log!,
    turns: new InputScheduler(clock),
  });
  log = await ReplicatedLog.open({
    ...{ node, broker: 'cores', listen: null, secret: null, about: '', clock, log: silentLogger },
    members: [{ id: node, address: { host: '127.0.0.1', port: 1 } }],
    ...{ random: new NodeRandom(), disk: new NodeDisk(directory), network: new NodeNetwork() },
    machine: {
      formats: storedFormats,
      apply: (commands, records) => host.apply(commands, records),
      snapshot: () => broker.replica.snapshot(),
      restore: () => {
        throw new Error('the log is new');
      },
      leadershipChanged: (leadership) => host.leadershipChanged(leadership),
    },
  });
  while (!host.isAccepting) await new Promise((resolve) => setTimeout(resolve, 1));
  return host;
}
