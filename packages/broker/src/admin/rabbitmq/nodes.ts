import type { FastifyRequest } from 'fastify';
import type { Alarm, AlarmCode } from '@lockstep/node';

import { readProcessUsage } from '../../ports/process-usage.ts';
import type { AdminNode } from '../require-node.ts';
import type { ProcessFacts, Row } from './requests.ts';

/** Checks add `rabbit@` to the name that they are given, so the names have this form. */
export function nodeName(id: string): string {
  return `rabbit@${id}`;
}

/** Describes all members. Alarms are known of those that answer, and the use of resources only of this node. */
export async function describeNodes({ node }: FastifyRequest, facts: ProcessFacts | undefined): Promise<Row[]> {
  const [{ items: alarms, missing }, resources] = await Promise.all([
    node.alarms.list(),
    describeResources(node, facts),
  ]);
  const { node: own, members } = node.status();
  return members.map(({ id, alive, role }) => {
    const hasAnswered = id === own || (role !== 'witness' && !missing.includes(id));
    return {
      name: nodeName(id),
      type: 'disc',
      running: id === own || alive !== false,
      ...(hasAnswered && describeAlarms(alarms.filter((alarm) => alarm.node === id))),
      ...(id === own && resources),
    };
  });
}

/** RabbitMQ's two alarms mean that publishers are stopped for lack of memory or of disk space. */
function describeAlarms(alarms: readonly Alarm[]): Row {
  const has = (...codes: AlarmCode[]): boolean => alarms.some(({ code }) => codes.includes(code));
  return { mem_alarm: has('index-full'), disk_free_alarm: has('disk-full', 'store-full') };
}

async function describeResources(node: AdminNode, facts: ProcessFacts | undefined): Promise<Row> {
  const { memory, files, threads, uptimeMs } = await readProcessUsage();
  const { node: own, members, connections, disk } = node.status();
  const listeners = node.listeners.length;
  return {
    uptime: uptimeMs,
    mem_used: memory.used,
    mem_limit: memory.max,
    ...(files && { fd_used: files.used, fd_total: files.max }),
    ...(threads && { proc_used: threads.used, proc_total: threads.max }),
    ...(facts && { sockets_used: listeners + connections, sockets_total: listeners + facts.connectionsMax() }),
    ...(disk && { disk_free: disk.freeBytes }),
    partitions: members.filter(({ id, alive }) => id !== own && alive === false).map(({ id }) => nodeName(id)),
  };
}
