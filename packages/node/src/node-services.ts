import type { Broker } from '@lockstep/core';
import type { Connection, NodeId } from '@lockstep/kernel';
import type { ReplicatedLog, AnswerQuestion, MemberQuestions } from '@lockstep/raft-log';
import type { AccessControl } from '@lockstep/stomp-server';

import type { ClientLimitCounters } from './alarms/limit-alarms.ts';
import { createAdminServices } from './admin/create-admin-services.ts';
import type { AdminServices } from './admin/create-admin-services.ts';
import type { AppliedSettings } from './applied-settings.ts';
import { DiskHandover } from './disk-handover.ts';
import { createExplainer } from './explain/create-explainer.ts';
import type { Explainer } from './explain/explainer.ts';
import { LoginProbe } from './login-probe.ts';
import { MemberUsers } from './member-users.ts';
import { createNodeLinking } from './links/links-of.ts';
import type { NodeLinking } from './links/links-of.ts';
import { OperatorPublisher } from './publish/operator-publisher.ts';
import type { SessionHost } from './session-host.ts';
import type { BrokerNodeOptions } from './node-options.ts';
import type { NodeStatus, Readiness } from './status-types.ts';
import { createMonitoring } from './watch/create-monitoring.ts';
import type { Monitoring } from './watch/create-monitoring.ts';
import type { TopicDrops } from './watch/topic-drops.ts';

export interface NodeServicesHost {
  readonly options: BrokerNodeOptions;
  readonly log: ReplicatedLog;
  readonly broker: Broker;
  readonly host: SessionHost;
  readonly appliedSettings: AppliedSettings;
  readonly topicDrops: TopicDrops;
  readonly clientLimits: ClientLimitCounters;
  readonly status: () => NodeStatus;
  readonly readiness: () => Readiness;
  /** The node that this node considers to be the master; null if there is none. */
  readonly master: () => NodeId | null;
  /** Serves the connection like that of a client. */
  readonly serve: (connection: Connection, access: AccessControl) => void;
  readonly transferMastership: (to: NodeId) => Promise<void>;
}

/** The node's services for operators, and its links, which belong to the master. */
export interface NodeServices extends AdminServices, NodeLinking, Monitoring {
  readonly explainer: Explainer;
  readonly publisher: OperatorPublisher;
  readonly handover: DiskHandover;
  /** Nothing is asked of other members any more. */
  stop(): void;
}

/** Creates the services of a node whose log is open. */
export function createNodeServices(node: NodeServicesHost): NodeServices {
  const { options, log, serve } = node;
  const parts = { ...node, questions: new RequestRouter(log.members.questions) };
  const linking = createNodeLinking(parts);
  const watch = createMonitoring({ ...parts, links: linking.links, backlogs: linking.backlogs });
  const users = memberUsersOf(parts);
  const handover = new DiskHandover({
    node: options.node,
    clock: options.clock,
    log: options.log,
    questions: parts.questions,
    members: () => log.status.members,
    isMaster: () => node.broker.isMaster,
    pressure: () => log.disk.state.pressure,
    transfer: node.transferMastership,
  });
  return {
    ...linking,
    ...watch,
    ...createAdminServices(parts),
    handover,
    explainer: createExplainer({ ...parts, links: linking.nodeLinks }),
    stop() {
      watch.alarms.stop();
      watch.history.stop();
      users?.stop();
      handover.stop();
    },
    publisher: new OperatorPublisher({ clock: options.clock, serve }),
  };
}

/** Returns null if the node has no access control. */
function memberUsersOf({
  options,
  log,
  questions,
  master,
  appliedSettings,
}: NodeServicesHost & { readonly questions: RequestRouter }): MemberUsers | null {
  const { node, clock, network, access } = options;
  if (access === undefined) return null;
  const probe = new LoginProbe({ clock, network, listenersOf: (member) => log.aboutMember(member) });
  const users = new MemberUsers({
    node,
    clock,
    questions,
    members: () => log.status.members,
    hasUsers: () => access.hasUsers,
    knowsSettings: () => appliedSettings.isKnown,
    hasMaster: () => master() !== null,
    asksForLogin: (member) => probe.asksForLogin(member),
    changed: () => access.membersChanged(),
  });
  access.compareWith(users);
  users.start();
  return users;
}

/**
 * Lets several handlers answer the questions that members ask each other. Each handler returns null for questions that
 * it does not know.
 */
class RequestRouter implements MemberQuestions {
  readonly #questions: MemberQuestions;
  readonly #handlers: AnswerQuestion[] = [];
  readonly askLeader: MemberQuestions['askLeader'];
  readonly ask: MemberQuestions['ask'];

  constructor(questions: MemberQuestions) {
    this.#questions = questions;
    this.askLeader = (question) => questions.askLeader(question);
    this.ask = (member, question, timeoutMs) => questions.ask(member, question, timeoutMs);
    this.#questions.onQuestion((question, asLeader) => this.#answer(question, asLeader));
  }

  onQuestion(answer: AnswerQuestion): void {
    this.#handlers.push(answer);
  }

  async #answer(question: unknown, asLeader: boolean): Promise<unknown> {
    for (const handler of this.#handlers) {
      const answer = await handler(question, asLeader);
      if (answer !== null) return answer;
    }
    return null;
  }
}
