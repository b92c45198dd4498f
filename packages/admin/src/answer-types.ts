/** The types of the API's answers, for the console. They do not need the types of Node.js. */
import type { QueueStatus } from '@lockstep/core';
import type { Exchange } from '@lockstep/kernel';

export type { ChangeResult, PolicyInForce, SettingsHistoryItem, SettingsView } from '@lockstep/config';
export type { QueueContents, QueueStatus } from '@lockstep/core';
export type {
  Alarm,
  ClusterMemberStatus,
  ConnectionView,
  ScheduleView,
  XaBranchView,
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

/** An item of `GET /api/v1/queues`. */
export interface QueueRow extends QueueStatus {
  /** Only for `with=policy`: the `match` of the policy that applies; null: none does. */
  readonly policyMatch?: string | null;
}

/** An item of `GET /api/v1/hosts/queues`. Its names are those that the clients of its host use. */
export interface HostQueue extends QueueRow {
  readonly host: string;
}

/** An item of `GET /api/v1/hosts/connections`. */
export interface HostConnections {
  readonly host: string;
  readonly node: string;
  readonly connections: number;
}

/** A way by which messages leave an exchange. */
export interface ExchangeBinding {
  /** `/exchange/NAME/KEY`. */
  readonly address: string;
  readonly topic: string;
  /** Null: connected clients subscribe to the topic. */
  readonly queue: string | null;
  readonly consumers: number;
  readonly messages: number;
}

/** An item of `GET /api/v1/exchanges`. */
export interface ListedExchange {
  readonly name: string;
  readonly type: Exchange['type'];
  /** The pattern of its topics; null: each exchange that the name covers has a topic of its own. */
  readonly topics: string | null;
  readonly isBuiltIn: boolean;
  readonly bindings: { readonly items: readonly ExchangeBinding[]; readonly count: number };
}
