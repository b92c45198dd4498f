import { commandOf } from './shared/command-line.ts';
import type { Command } from './shared/command-line.ts';

/** The measurements that `pnpm measure` lists. Each is a program of that name in `measure/`. */
export const measurements = {
  age: 'CPU time and memory of a broker that is a year old, beside a new one',
  bench: 'throughput, latency, CPU time and memory of one node and of three, optionally beside other brokers',
  'bridge-figures': 'speed of a link to ActiveMQ',
  'catch-up': 'time that a node with an empty disk needs to catch up while the others are under load',
  chat: 'idle CPU time and longest turn of a chat with 100,000 rooms, 10,000 readers and 100,000 durable subscriptions',
  'client-threads': 'CPU time of the main thread for messages and new connections, without and with client threads',
  'compaction-cost': 'effect of compaction on the time until a receipt',
  compatibility: 'behaviour of Lockstep, ActiveMQ and RabbitMQ, for docs/reference/compatibility.md',
  'deep-queue': 'memory and speed with millions of messages in one queue',
  keys: 'the memory of a million messages with keys, through a fail-over and a restore',
  everyday: 'CPU time of stored topics, transactions, requests, streams, delays and retries, beside a plain queue',
  endurance: 'growth of memory, disk use, file descriptors and latencies during hours of mixed load',
  'failover-recipe': 'time that clients wait for a silent node with the settings for a local network',
  'failover-times': 'time that clients wait when one of three nodes fails or transfers mastership',
  growth: 'memory and CPU time for each thing that clients or settings can create',
  hub: 'memory, CPU time and delays of a hub and its branches, with up to a million subscriptions',
  instructions: 'instructions for a message, in the working tree and in the revision that it is based on',
  'jms-failover': 'pauses of JMS clients when a node fails or restarts',
  jms: 'rate and CPU time with JMS clients, beside STOMP, ActiveMQ Classic and Artemis',
  'journal-bench': 'speed of the journal compared with the disk alone',
  'link-figures': 'cost of a link between two brokers',
  'longest-turns': 'time for which single requests and bursts block the event loop',
  memory: 'peak of resident memory within a budget, under loads that take all they can get',
  'network-trials': 'delivery by linked brokers while masters are killed and links are cut',
  reattach: 'time of a change of master while the other nodes have thousands of sessions',
  'recovery-times': 'time of a restart of one node with many waiting messages',
  'session-costs': 'CPU time with clients on the master, on a slave, and on all nodes',
  'standby-receipts': 'time until a receipt without a standby member, and with one that is up, slow or down',
  'standby-trials': 'takeovers under load between two sites with a slow line that loses packets',
  'surviving-clients': 'pauses of clients while another node than theirs fails',
  sustained: 'rate and slowest receipt of each second, during minutes of load beside a backlog',
  'worker-pauses': 'time without deliveries after the loss of a master, also over a link, and beside RabbitMQ',
  'virtual-hosts': 'CPU time of a message with 1,000 virtual hosts of 10 queues, and with one of 10,000 queues',
} as const;

export type MeasurementName = keyof typeof measurements;

/** The command line of one measurement. `details` follow its line of the list in its `--help`. */
export function measurement(name: MeasurementName, details: string = ''): Command {
  return commandOf(`measure ${name}`, `Measures ${measurements[name]}.${details === '' ? '' : `\n\n${details}`}`);
}
