/** The parts of JMS and of ActiveMQ's client that the tests call. */
import type { JavaException, JavaValue } from './java.ts';

export interface JavaDestination {
  getQualifiedName(): Promise<string>;
  /** Only a temporary destination has it. */
  delete(): Promise<void>;
}

export interface JavaMessage {
  acknowledge(): Promise<void>;
  reset(): Promise<void>;
  equals(other: JavaMessage): Promise<boolean>;
  getJMSMessageID(): Promise<string>;
  getJMSTimestamp(): Promise<number>;
  getJMSExpiration(): Promise<number>;
  getJMSReplyTo(): Promise<JavaDestination>;
  setJMSReplyTo(destination: JavaDestination): Promise<void>;
  setJMSCorrelationID(id: string): Promise<void>;
  setJMSType(type: string): Promise<void>;
  getStringProperty(name: string): Promise<string | null>;
  getBooleanProperty(name: string): Promise<boolean>;
  setObjectProperty(name: string, value: JavaValue): Promise<void>;
  /** Each of the remaining methods belongs to one kind of message. */
  getText(): Promise<string>;
  setObject(name: string, value: JavaValue): Promise<void>;
  writeObject(value: JavaValue): Promise<void>;
  writeBytes(bytes: JavaValue): Promise<void>;
}

export interface JavaProducer {
  send(to: JavaDestination, message: JavaMessage, mode: number, priority: number, ttlMs: number): Promise<void>;
  send(to: JavaDestination, message: JavaMessage, onAnswer: (refusal: JavaException | null) => void): Promise<void>;
}

export interface JavaConsumer {
  receive(timeoutMs: number): Promise<JavaMessage | null>;
  receiveNoWait(): Promise<JavaMessage | null>;
  setMessageListener(listener: (message: JavaMessage) => void): Promise<void>;
  /** The number of messages in its buffer. */
  getMessageSize(): Promise<number>;
  close(): Promise<void>;
}

interface JavaBrowser {
  getEnumeration(): Promise<{ hasMoreElements(): Promise<boolean>; nextElement(): Promise<JavaMessage> }>;
  close(): Promise<void>;
}

export interface JavaSession {
  createMessage(): Promise<JavaMessage>;
  createTextMessage(text: string | null): Promise<JavaMessage>;
  createBytesMessage(): Promise<JavaMessage>;
  createMapMessage(): Promise<JavaMessage>;
  createStreamMessage(): Promise<JavaMessage>;
  createObjectMessage(object: JavaValue): Promise<JavaMessage>;
  createBlobMessage(url: object): Promise<JavaMessage>;
  createTemporaryQueue(): Promise<JavaDestination>;
  createTemporaryTopic(): Promise<JavaDestination>;
  createProducer(to: JavaDestination | null): Promise<JavaProducer>;
  createConsumer(from: JavaDestination, selector: string | null, noLocal: boolean): Promise<JavaConsumer>;
  createDurableSubscriber(
    topic: JavaDestination,
    name: string,
    selector: string | null,
    noLocal: boolean,
  ): Promise<JavaConsumer>;
  createBrowser(queue: JavaDestination, selector: string | null): Promise<JavaBrowser>;
  unsubscribe(name: string): Promise<void>;
  commit(): Promise<void>;
  rollback(): Promise<void>;
  recover(): Promise<void>;
  close(): Promise<void>;
  /** Only a session of an XA connection has it. */
  getXAResource(): Promise<JavaXaResource>;
  /** An application server calls the remaining methods, on the sessions of a connection consumer. */
  setMessageListener(listener: (message: JavaMessage) => void): Promise<void>;
  /** ActiveMQ has this spelling. */
  hasUncomsumedMessages(): Promise<boolean>;
  run(): Promise<void>;
}

export interface JavaXid {
  setFormatId(id: number): Promise<void>;
  setGlobalTransactionId(id: JavaValue): Promise<void>;
  setBranchQualifier(qualifier: JavaValue): Promise<void>;
  /** Resolves with a `byte[]`. */
  getGlobalTransactionId(): Promise<object>;
}

export interface JavaXaResource {
  start(xid: JavaXid, flags: number): Promise<void>;
  end(xid: JavaXid, flags: number): Promise<void>;
  prepare(xid: JavaXid): Promise<number>;
  commit(xid: JavaXid, isOnePhase: boolean): Promise<void>;
  rollback(xid: JavaXid): Promise<void>;
  forget(xid: JavaXid): Promise<void>;
  /** Resolves with an `Xid[]`. */
  recover(flags: number): Promise<object>;
  isSameRM(other: JavaXaResource): Promise<boolean>;
}

export interface JavaConnection {
  setClientID(id: string): Promise<void>;
  setExceptionListener(listener: (exception: JavaException) => void): Promise<void>;
  createSession(isTransacted: boolean, mode: number): Promise<JavaSession>;
  createConnectionConsumer(
    from: JavaDestination,
    selector: string | null,
    sessionPool: object,
    prefetch: number,
  ): Promise<{ close(): Promise<void> }>;
  destroyDestination(destination: JavaDestination): Promise<void>;
  /** True also for a temporary destination of which the client has not heard. */
  isDeleted(destination: JavaDestination): Promise<boolean>;
  getTransport(): Promise<{ getRemoteAddress(): Promise<string | null>; stop(): Promise<void> }>;
  /** ActiveMQ's resource adapter calls these two when it hands a pooled connection to another user. */
  doCleanup(logsOut: boolean): Promise<void>;
  changeUserInfo(user: string, password: string): Promise<void>;
  start(): Promise<void>;
  close(): Promise<void>;
}

/** What `Descriptions.java` reads of a message. */
export interface MessageDescription {
  readonly kind: string;
  readonly body: unknown;
  readonly headers: Readonly<Record<string, string>>;
  readonly properties: Readonly<Record<string, unknown>>;
}

export const sessionModes = { transacted: 0, auto: 1, client: 2, dupsOk: 3, individual: 4 } as const;
export type SessionMode = keyof typeof sessionModes;
