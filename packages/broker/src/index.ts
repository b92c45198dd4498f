/** `lockstep`, the program: what embeds or tests it may use of it. */
export { DataLockedError, lockDataDirectory } from './ports/data-lock.ts';
export type { DataLock } from './ports/data-lock.ts';
export { NodeClock } from './ports/node-clock.ts';
export { NodeConnection } from './ports/node-connection.ts';
export { NodeDisk } from './ports/node-disk.ts';
export { NodeNetwork } from './ports/node-network.ts';
export { NodeRandom } from './ports/node-random.ts';
export { ConfigError } from './config/config-error.ts';
export { loadConfig } from './config/load-config.ts';
export { environmentName, settings } from './config/sources.ts';
export { parseYamlFile } from './config/yaml-file.ts';
export { configurationDocument } from './config/documentation.ts';
export { configJsonSchema } from './config/json-schema.ts';
export type { Alarm } from '@lockstep/node';
export { exportBlocks, ExportFileError, ExportFileReader, readLines } from '@lockstep/node';
export { reasonCodes } from '@lockstep/node';
export type { Explanation, Reason } from '@lockstep/node';
export type { Page } from '@lockstep/node';
export type { QueueAdminResult, MessagesPage, MessageView, QueueAdminView } from '@lockstep/node';
export type { ConnectionView, SubscriptionView, TopicView } from '@lockstep/node';
export type { PolicyInForce } from './admin/policy-in-force.ts';
export type { UserView } from './security/permission-rules.ts';
export type { ChangeResult, SettingsHistoryItem, SettingsView } from './settings/answers.ts';
export type { LinkView, RemoteBacklogView } from '@lockstep/node';
export type { FiguresEvent, FiguresSample, QueueSample } from '@lockstep/node';
export { BrokerNode } from '@lockstep/node';
export type {
  BoundListener,
  BrokerNodeOptions,
  ClusterOptions,
  JournalOptions,
  LimitOptions,
  ListenerOptions,
  MembersAnswer,
  ClusterMemberStatus,
  NodeRole,
  NodeStatus,
  MemberWithRole,
  RunningNode,
} from '@lockstep/node';
export type { QueueStatus } from '@lockstep/core';
