/** The types of the API's answers, for the console. They do not need the types of Node.js. */
export type { ChangeResult, PolicyInForce, SettingsHistoryItem, SettingsView } from '@lockstep/config';
export type { QueueStatus } from '@lockstep/core';
export type {
  Alarm,
  ClusterMemberStatus,
  ConnectionView,
  Explanation,
  FiguresEvent,
  FiguresSample,
  LinkView,
  MembersAnswer,
  MemberWithRole,
  MessagesPage,
  MessageView,
  NodeRole,
  NodeStatus,
  Page,
  QueueAdminResult,
  QueueAdminView,
  QueueSample,
  RemoteBacklogView,
  SubscriptionView,
  TopicDropView,
  TopicView,
} from '@lockstep/node';
export type { LoginTest, UserView } from '@lockstep/security';

/** An item of `GET /api/v1/hosts`. */
export interface ListedHost {
  readonly name: string;
  readonly messages: number;
  readonly bytes: number;
  readonly connections: number;
  readonly maxConnections: number;
  readonly maxBytes: number;
  readonly administers: boolean;
}
