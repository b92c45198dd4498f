import { leaveReasons } from '@lockstep/core';
import type { QueueAccount } from '@lockstep/core';
import type { Test } from 'tap';

import type { ProcessCluster } from '../harness/process-cluster.ts';
import { readQueueCounts } from '../harness/queue-counts.ts';
import { RawClient } from '../harness/raw-client.ts';
import { clientLogin } from '../harness/secured-setup.ts';
import { until } from '../harness/until.ts';

const queue = '/queue/counted';

/** Sends and acknowledges so many messages of a queue that no other client uses. */
export async function useCountedQueue(cluster: ProcessCluster, sends: number, acks: number): Promise<void> {
  const client = await RawClient.accepted(
    cluster.nodes[0]!.stompPort,
    `CONNECT\naccept-version:1.2\nhost:h\nlogin:${clientLogin.login}\npasscode:${clientLogin.passcode}\n\n\0`,
    cluster.ca,
  );
  client.say(`SEND\ndestination:${queue}\n\ncounted\0`.repeat(sends));
  client.say(`SUBSCRIBE\nid:0\ndestination:${queue}\nack:client-individual\n\n\0`);
  await until(`${acks} messages`, () => client.count('MESSAGE') >= acks);
  for (const { headers } of client.frames.filter(({ command }) => command === 'MESSAGE').slice(0, acks))
    client.say(`ACK\nid:${headers['ack']}\n\n\0`);
  client.say('DISCONNECT\nreceipt:end\n\n\0');
  await client.receipt('end');
  client.drop();
}

/** Returns the account of a queue whose messages have left only by acknowledgement. */
export function accountOf(entered: number, acknowledged: number): QueueAccount {
  const left = Object.fromEntries(leaveReasons.map((reason) => [reason, 0])) as QueueAccount['left'];
  return { entered, left: { ...left, acknowledged } };
}

/** Returns the account of the queue of `useCountedQueue`, as the master has it. */
export async function askAccount(cluster: ProcessCluster): Promise<QueueAccount | null> {
  const answer = await cluster.ask(cluster.nodes[0]!, '/api/v1/queues/counted');
  const { account = null } = (await answer.json()) as { readonly account?: QueueAccount | null };
  return account;
}

/** Checks the account of that queue on every node. */
export async function checkCounts(
  t: Test,
  cluster: ProcessCluster,
  account: QueueAccount,
  what: string,
): Promise<void> {
  const depth = account.entered - account.left.acknowledged;
  t.same(
    await readQueueCounts(cluster, [queue]),
    cluster.nodes.map(({ id }) => ({ node: id, queue, depth, account })),
    what,
  );
}
