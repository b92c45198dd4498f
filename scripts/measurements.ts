import { commandOf } from './shared/command-line.ts';
import type { Command } from './shared/command-line.ts';

/** The measurements that `pnpm measure` lists. Each is a program of that name in `measure/`. */
export const measurements = {
  age: 'CPU time and memory of a broker that is a year old, beside a new one',
  bench: 'throughput, latency, CPU time and memory of one node and of three, optionally beside other brokers',
  chat: 'idle CPU time and longest turn of a chat with 100,000 rooms, 10,000 readers and 100,000 durable subscriptions',
  'client-threads': 'CPU time of the main thread for messages and new connections, without and with client threads',
  compatibility: 'behaviour of Lockstep, ActiveMQ and RabbitMQ, for docs/reference/compatibility.md',
  keys: 'the memory of a million messages with keys, through a fail-over and a restore',
  endurance: 'growth of memory, disk use, file descriptors and latencies during hours of mixed load',
  'failover-recipe': 'time that clients wait for a silent node with the settings for a local network',
  'failover-times': 'time that clients wait when one of three nodes fails or transfers mastership',
  growth: 'memory and CPU time for each thing that clients or settings can create',
  hub: 'memory, CPU time and delays of a hub and its branches, with up to a million subscriptions',
  instructions: 'instructions for a message, in the working tree and in the revision that it is based on',
  'jms-failover': 'pauses of JMS clients when a node fails or restarts',
  jms: 'rate and CPU time with JMS clients, beside STOMP, ActiveMQ Classic and Artemis',
  'link-figures': 'cost of a link between two brokers',
  memory: 'peak of resident memory within a budget, under loads that take all they can get',
  'network-trials': 'delivery by linked brokers while masters are killed and links are cut',
  'session-costs': 'CPU time with clients on the master, on a slave, and on all nodes',
  'standby-trials': 'takeovers under load between two sites with a slow line that loses packets',
  'worker-pauses': 'time without deliveries after the loss of a master, also over a link, and beside RabbitMQ',
} as const;

export type MeasurementName = keyof typeof measurements;

/** The command line of one measurement. `details` follow its line of the list in its `--help`. */
export function measurement(name: MeasurementName, details: string = ''): Command {
  return commandOf(`measure ${name}`, `Measures ${measurements[name]}.${details === '' ? '' : `\n\n${details}`}`);
}
