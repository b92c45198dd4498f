import type { DataWriter } from './data-writer.ts';

/*
 * The structures of OpenWire 12, in the "loose" encoding without a cache of values. A client uses another encoding only
 * if the broker offers it.
 *
 * A frame is its length in four bytes, the code of a structure in one byte, and that structure's fields in the order of
 * this table. A command begins with two more fields: `commandId` (int) and `responseRequired` (boolean).
 *
 *   type of a field      bytes
 *   boolean, byte        1
 *   int, long            4, 8; big-endian
 *   magic                8
 *   string               a boolean (false: null), a length in two bytes, the text
 *   name                 the same, for a text that many frames repeat
 *   bytes                a boolean, a length in four bytes, the bytes
 *   exception            a boolean, and two strings: the Java class and the message
 *   a structure's name   a boolean, the structure's code, its fields
 *   any                  the same, for a structure of any kind
 *   list                 a boolean, a count in two bytes, and that many of `any`
 *
 * Structures with the same fields share a row, and `codes` names their variants. Fields that the broker neither reads
 * nor sets are listed only for their place in the order.
 */
export const layouts = {
  // The connection
  WireFormatInfo: { code: 1, fields: { magic: 'magic', version: 'int', options: 'bytes' } },
  BrokerInfo: {
    code: 2,
    isCommand: true,
    fields: {
      brokerId: 'BrokerId',
      brokerUrl: 'string',
      peers: 'list',
      brokerName: 'string',
      isSlave: 'boolean',
      isMaster: 'boolean',
      isFaultTolerant: 'boolean',
      isDuplex: 'boolean',
      isNetworkConnection: 'boolean',
      connectionId: 'long',
      uploadUrl: 'string',
      networkProperties: 'string',
    },
  },
  ConnectionInfo: {
    code: 3,
    isCommand: true,
    fields: {
      connectionId: 'ConnectionId',
      clientId: 'string',
      password: 'string',
      userName: 'string',
      brokerPath: 'list',
      isMasterConnector: 'boolean',
      isManageable: 'boolean',
      isClientMaster: 'boolean',
      isFaultTolerant: 'boolean',
      isReconnect: 'boolean',
      clientIp: 'string',
    },
  },
  ConnectionControl: {
    code: 18,
    isCommand: true,
    fields: {
      close: 'boolean',
      exit: 'boolean',
      isFaultTolerant: 'boolean',
      resume: 'boolean',
      suspend: 'boolean',
      connectedBrokers: 'string',
      reconnectTo: 'string',
      rebalance: 'boolean',
      token: 'bytes',
    },
  },
  KeepAliveInfo: { code: 10, isCommand: true, fields: {} },
  ShutdownInfo: { code: 11, isCommand: true, fields: {} },
  FlushCommand: { code: 15, isCommand: true, fields: {} },

  // Answers
  Response: { code: 30, isCommand: true, fields: { correlationId: 'int' } },
  ExceptionResponse: { code: 31, isCommand: true, fields: { correlationId: 'int', exception: 'exception' } },
  DataArrayResponse: { code: 33, isCommand: true, fields: { correlationId: 'int', data: 'list' } },
  IntegerResponse: { code: 34, isCommand: true, fields: { correlationId: 'int', result: 'int' } },
  ConnectionError: { code: 16, isCommand: true, fields: { exception: 'exception', connectionId: 'ConnectionId' } },

  // What a client creates and removes
  SessionInfo: { code: 4, isCommand: true, fields: { sessionId: 'SessionId' } },
  ConsumerInfo: {
    code: 5,
    isCommand: true,
    fields: {
      consumerId: 'ConsumerId',
      isBrowser: 'boolean',
      destination: 'Destination',
      prefetch: 'int',
      pendingMessagesMax: 'int',
      dispatchAsync: 'boolean',
      selector: 'string',
      clientId: 'string',
      subscriptionName: 'string',
      noLocal: 'boolean',
      isExclusive: 'boolean',
      isRetroactive: 'boolean',
      priority: 'byte',
      brokerPath: 'list',
      additionalPredicate: 'any',
      isNetworkSubscription: 'boolean',
      optimizesAcks: 'boolean',
      noRangeAcks: 'boolean',
      networkConsumerPath: 'list',
    },
  },
  ConsumerControl: {
    code: 17,
    isCommand: true,
    fields: {
      destination: 'Destination',
      close: 'boolean',
      consumerId: 'ConsumerId',
      prefetch: 'int',
      flush: 'boolean',
      start: 'boolean',
      stop: 'boolean',
    },
  },
  ProducerInfo: {
    code: 6,
    isCommand: true,
    fields: {
      producerId: 'ProducerId',
      destination: 'Destination',
      brokerPath: 'list',
      dispatchAsync: 'boolean',
      windowBytes: 'int',
    },
  },
  TransactionInfo: {
    code: 7,
    isCommand: true,
    fields: { connectionId: 'ConnectionId', transactionId: 'any', operation: 'byte' },
  },
  DestinationInfo: {
    code: 8,
    isCommand: true,
    fields: {
      connectionId: 'ConnectionId',
      destination: 'Destination',
      operation: 'byte',
      timeout: 'long',
      brokerPath: 'list',
    },
  },
  RemoveSubscriptionInfo: {
    code: 9,
    isCommand: true,
    fields: { connectionId: 'ConnectionId', subscriptionName: 'string', clientId: 'string' },
  },
  RemoveInfo: { code: 12, isCommand: true, fields: { objectId: 'any', lastDeliveredSequence: 'long' } },

  // Messages
  Message: {
    // A blob message has three more fields, which nobody reads because it is refused.
    codes: { plain: 23, bytes: 24, map: 25, object: 26, stream: 27, text: 28, blob: 29 },
    isCommand: true,
    fields: {
      producerId: 'ProducerId',
      destination: 'Destination',
      transactionId: 'any',
      originalDestination: 'Destination',
      messageId: 'MessageId',
      originalTransactionId: 'any',
      groupId: 'string',
      groupSequence: 'int',
      correlationId: 'string',
      isPersistent: 'boolean',
      expiration: 'long',
      priority: 'byte',
      replyTo: 'Destination',
      timestamp: 'long',
      type: 'string',
      content: 'bytes',
      properties: 'bytes',
      dataStructure: 'any',
      targetConsumerId: 'ConsumerId',
      isCompressed: 'boolean',
      redeliveryCounter: 'int',
      brokerPath: 'list',
      arrival: 'long',
      userId: 'string',
      isFromBridge: 'boolean',
      isDroppable: 'boolean',
      cluster: 'list',
      brokerInTime: 'long',
      brokerOutTime: 'long',
      isFirstOfGroup: 'boolean',
    },
  },
  ProducerAck: { code: 19, isCommand: true, fields: { producerId: 'ProducerId', size: 'int' } },
  MessagePull: {
    code: 20,
    isCommand: true,
    fields: {
      consumerId: 'ConsumerId',
      destination: 'Destination',
      timeout: 'long',
      correlationId: 'string',
      messageId: 'MessageId',
    },
  },
  MessageDispatch: {
    code: 21,
    isCommand: true,
    fields: { consumerId: 'ConsumerId', destination: 'Destination', message: 'Message', redeliveryCounter: 'int' },
  },
  MessageAck: {
    code: 22,
    isCommand: true,
    fields: {
      destination: 'Destination',
      transactionId: 'any',
      consumerId: 'ConsumerId',
      ackType: 'byte',
      firstMessageId: 'MessageId',
      lastMessageId: 'MessageId',
      messageCount: 'int',
      poisonCause: 'exception',
    },
  },

  // Names and ids
  Destination: { codes: { queue: 100, topic: 101, tempQueue: 102, tempTopic: 103 }, fields: { name: 'name' } },
  MessageId: {
    code: 110,
    fields: { text: 'string', producerId: 'ProducerId', producerSequence: 'long', brokerSequence: 'long' },
  },
  LocalTransactionId: { code: 111, fields: { value: 'long', connectionId: 'ConnectionId' } },
  XaTransactionId: { code: 112, fields: { formatId: 'int', globalId: 'bytes', branchQualifier: 'bytes' } },
  ConnectionId: { code: 120, fields: { value: 'name' } },
  SessionId: { code: 121, fields: { connectionId: 'name', value: 'long' } },
  ConsumerId: { code: 122, fields: { connectionId: 'name', sessionId: 'long', value: 'long' } },
  ProducerId: { code: 123, fields: { connectionId: 'name', value: 'long', sessionId: 'long' } },
  BrokerId: { code: 124, fields: { value: 'string' } },
} as const;

/** The values of `MessageAck.ackType`. */
export const ackTypes = {
  delivered: 0,
  poison: 1,
  standard: 2,
  redelivered: 3,
  individual: 4,
  unmatched: 5,
  expired: 6,
} as const;

/** The values of `TransactionInfo.operation`. A local transaction has only `begin`, `commit` and `rollback`. */
export const transactionOperations = {
  begin: 0,
  prepare: 1,
  commit: 2,
  commitPrepared: 3,
  rollback: 4,
  recover: 5,
  forget: 6,
  end: 7,
} as const;

/** The values of `DestinationInfo.operation`. */
export const destinationOperations = { add: 0, remove: 1 } as const;

type Layouts = typeof layouts;
export type StructureKind = keyof Layouts;

/** An exception as it travels. The decoder drops the class that a client names, so that nothing can pass it on. */
export interface WireException {
  readonly className?: string;
  readonly message: string | null;
}

interface PlainFieldValues {
  readonly boolean: boolean;
  readonly byte: number;
  readonly int: number;
  readonly long: number;
  readonly magic: Buffer;
  readonly string: string | null;
  readonly name: string | null;
  readonly bytes: Buffer | null;
  readonly exception: WireException | null;
  readonly list: readonly (AnyStructure | null)[] | null;
  readonly any: AnyStructure | null;
}

export type FieldType = keyof PlainFieldValues | StructureKind;

type FieldValue<Type> = Type extends StructureKind
  ? Structure<Type> | null
  : PlainFieldValues[Type & keyof PlainFieldValues];
type Fields<Kind extends StructureKind> = Layouts[Kind]['fields'];

/** The first two fields of each command. */
export interface CommandHead {
  readonly commandId: number;
  readonly responseRequired: boolean;
}

type Identity<Kind extends StructureKind> = { readonly kind: Kind } & (Layouts[Kind] extends { codes: infer Codes }
  ? { readonly variant: keyof Codes }
  : unknown);
type Head<Kind extends StructureKind> = Layouts[Kind] extends { isCommand: true } ? CommandHead : unknown;

/** A decoded structure. Its `bytes` fields are views of the frame. */
export type Structure<Kind extends StructureKind> = Identity<Kind> &
  Head<Kind> & { readonly [Name in keyof Fields<Kind>]: FieldValue<Fields<Kind>[Name]> };

export type AnyStructure = { [Kind in StructureKind]: Structure<Kind> }[StructureKind];

/** A function writes the bytes in their place, which saves a copy. */
export type DraftBytes = Buffer | ((data: DataWriter) => void);

type DraftValue<Type> = Type extends StructureKind
  ? Draft<Type> | null
  : Type extends 'any'
    ? AnyDraft | null
    : Type extends 'bytes'
      ? DraftBytes | null
      : FieldValue<Type>;

/** A structure to encode. A field that is left out is written as null, 0 or false. */
export type Draft<Kind extends StructureKind> = Identity<Kind> &
  Partial<Head<Kind>> & { readonly [Name in keyof Fields<Kind>]?: DraftValue<Fields<Kind>[Name]> };

export type AnyDraft = { [Kind in StructureKind]: Draft<Kind> }[StructureKind];
