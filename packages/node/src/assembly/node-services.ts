import type { LogMemberStatus } from '@lockstep/raft-log';
import { messageFilter } from '@lockstep/stomp-server';

import { QueueWork } from '../admin/queue-work.ts';
import { createAdminServices } from '../admin/create-admin-services.ts';
import type { AdminServices } from '../admin/create-admin-services.ts';
import { DiskHandover } from '../master/disk-handover.ts';
import { VoterDisks } from '../master/voter-disks.ts';
import { createExplainer } from '../explain/create-explainer.ts';
import type { Explainer } from '../explain/explainer.ts';
import { MemberUsers } from '../members/member-users.ts';
import { createNodeLinking } from '../links/links-of.ts';
import type { NodeLinking } from '../links/links-of.ts';
import type { NodeParts } from './node-parts.ts';
import { siteRoleOf } from '../status/node-status.ts';
import { OperatorPublisher } from '../publish/operator-publisher.ts';
import { NodeRequests } from '../requests/node-requests.ts';
import { createMonitoring } from '../watch/create-monitoring.ts';
import type { Monitoring } from '../watch/create-monitoring.ts';

/** The node's services for operators, and its links, which belong to the master. */
export interface NodeServices extends AdminServices, NodeLinking, Monitoring {
  readonly hosts: NodeParts['hostLimits'];
  readonly requests: NodeRequests;
  readonly explainer: Explainer;
  readonly publisher: OperatorPublisher;
  readonly handover: DiskHandover;
  readonly voterDisks: VoterDisks;
  /** Null: the node has no access control. */
  readonly memberUsers: MemberUsers | null;
  /** Stops the requests that the services send to other members. */
  stop(): void;
}

/** Creates the services of a node whose log is open. */
export function createNodeServices(
  node: Omit<NodeParts, 'requests' | 'voterDisks' | 'work' | 'hasHost'>,
): NodeServices {
  const { options, log, serve } = node;
  const members = (): readonly LogMemberStatus[] => log.status.members;
  const requests = new NodeRequests({
    node: options.node,
    log: options.log,
    questions: log.members.questions,
    members,
  });
  requests.lostChannel.serve((member) => {
    node.runner.masterService.handleLostChannel(member);
    return true;
  });
  const voterDisks = watchVoterDisks({ ...node, requests });
  const hasHost = (host: string): boolean => options.access?.virtualHosts?.has(host) === true;
  const work = new QueueWork({
    clock: options.clock,
    broker: node.broker,
    records: log,
    filterOf: messageFilter,
    hasHost,
  });
  const parts = { ...node, requests, voterDisks, work, hasHost };
  const linking = createNodeLinking(parts);
  const explainer: Explainer = createExplainer(parts, linking.nodeLinks, (queue) => watch.history.trendOf(queue));
  const watch = createMonitoring(parts, linking, explainer);
  const users = memberUsersOf(parts);
  const handover = new DiskHandover({
    node: options.node,
    clock: options.clock,
    log: options.log,
    requests,
    members,
    isMaster: () => node.broker.isMaster,
    pressure: () => log.disk.state.pressure,
    transfer: node.transferMastership,
  });
  const admin = createAdminServices(parts, linking);
  return {
    ...linking,
    ...watch,
    ...admin,
    hosts: node.hostLimits,
    requests,
    handover,
    voterDisks,
    memberUsers: users,
    explainer,
    stop() {
      watch.alarms.stop();
      watch.history.stop();
      users?.stop();
      handover.stop();
      admin.hostRemovals.close();
    },
    publisher: new OperatorPublisher({ clock: options.clock, serve, siteRole: () => siteRoleOf(log.status) }),
  };
}

function watchVoterDisks({
  options,
  log,
  requests,
  runner,
}: Pick<NodeParts, 'options' | 'log' | 'requests' | 'runner'>): VoterDisks {
  requests.diskUsage.serve(async () => (await log.disk.measure()) ?? 'none');
  const disks = new VoterDisks({
    clock: options.clock,
    raft: () => log.raft,
    isDead: (member) => log.dead.has(member),
    appliedBytes: () => runner.appliedBytes,
    measure: (member) => requests.diskUsage.ask(member),
  });
  runner.masterService.onCheck = () => disks.check();
  return disks;
}

/** Returns null if the node has no access control. */
function memberUsersOf({ options, log, requests, master, appliedSettings, knownUsers }: NodeParts): MemberUsers | null {
  const { node, clock, disk, access } = options;
  if (access === undefined) return null;
  const users = new MemberUsers({
    node,
    clock,
    disk,
    log: options.log,
    known: knownUsers,
    requests,
    members: () => log.status.members,
    hasUsers: () => access.hasUsers,
    knowsSettings: () => appliedSettings.isKnown && !log.isBehind,
    hasMaster: () => master() !== null,
    changed: () => access.membersChanged(),
  });
  access.compareWith(users);
  users.start();
  return users;
}
