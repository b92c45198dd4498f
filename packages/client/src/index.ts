/**
 * A STOMP client that fails over: it reconnects, renews its subscriptions, and repeats what the broker has not
 * confirmed. It works with Lockstep, ActiveMQ and RabbitMQ.
 *
 * @packageDocumentation
 */
export { connect } from './connect.ts';
export { levelOfUser } from '@lockstep/stomp-server/codec';
export type { ErrorCode } from '@lockstep/stomp-server/codec';
export { HandlerError, StompClientError, UnrecoverableError } from './connection/client-error.ts';
export type { StompClientErrorCode } from './connection/client-error.ts';
export type { ClientTlsOptions, CloseOptions, ConnectOptions } from './api/connecting.ts';
export type {
  JobHandle,
  JobStatus,
  QueueCounts,
  QueueScheduleOptions,
  ScheduleOptions,
  StoredError,
  SubmitOptions,
} from './api/jobs.ts';
export type {
  FailedJob,
  JobQueue,
  JobRejection,
  QueueJob,
  QueueOptions,
  RetryCounts,
  SchemaIssue,
  StandardSchema,
} from './api/queues.ts';
export type {
  ClientSubscription,
  NackOptions,
  PullOptions,
  ReadOptions,
  ReceivedMessage,
  StreamPlace,
  SubscribeOptions,
} from './api/receiving.ts';
export type {
  HeaderValues,
  KeyOptions,
  MessageContent,
  MessageToSend,
  RequestOptions,
  SendAllOptions,
  SendOptions,
} from './api/sending.ts';
export type { ClientTransaction, StompClient } from './api/stomp-client.ts';
export type { ClientWorker, Job, MessageHandler, RespondOptions, WorkOptions } from './api/workers.ts';
