/**
 * A STOMP client that fails over: it reconnects, renews its subscriptions, and repeats what the broker has not
 * confirmed. It works with Lockstep, ActiveMQ and RabbitMQ.
 *
 * @packageDocumentation
 */
export { connect } from './connect.ts';
export { levelOfUser } from '@lockstep/stomp-server/codec';
export type { ErrorCode } from '@lockstep/stomp-server/codec';
export { HandlerError, StompClientError } from './connection/client-error.ts';
export type { StompClientErrorCode } from './connection/client-error.ts';
export type {
  ClientSubscription,
  ClientTlsOptions,
  ClientTransaction,
  ClientWorker,
  CloseOptions,
  ConnectOptions,
  HeaderValues,
  Job,
  JobHandle,
  JobStatus,
  KeyOptions,
  MessageContent,
  MessageHandler,
  MessageToSend,
  NackOptions,
  PullOptions,
  QueueCounts,
  ReadOptions,
  ReceivedMessage,
  RequestOptions,
  RespondOptions,
  ScheduleOptions,
  SendAllOptions,
  SendOptions,
  StompClient,
  StreamPlace,
  SubmitOptions,
  SubscribeOptions,
  WorkOptions,
} from './api.ts';
