// Generates what a JMS client sends: mostly valid commands that refer to each other, and some damage.
import { deflateSync } from 'node:zlib';

import { DataWriter, encodePrimitiveMap, encodeStructure } from '@lockstep/openwire-server';
import type { AnyDraft, Draft } from '@lockstep/openwire-server';
import type { SimRandom } from '@lockstep/testkit';

/** No frame of the broker may have this name of a class. */
export const clientClassName = 'org.example.Gadget';

const connectionId = 'ID:fuzz-1-1-1:1';
/** The number of the first delivery after a login at the start of `FuzzClock`. */
const firstSequence = 1_700_000_001_000_001;
const names = ['a', 'a', 'a', 'b', 'a,topic://b', 'a.>', '', '?', 'ID:t:1', 'ActiveMQ.Advisory.TempQueue'];

function drawDestination(random: SimRandom): Draft<'Destination'> {
  const variant = random.chance(0.7) ? 'queue' : random.pick(['topic', 'tempQueue', 'tempTopic'] as const);
  return { kind: 'Destination', variant, name: random.chance(0.7) ? 'a' : random.pick(names) };
}

function drawMessage(random: SimRandom): Draft<'Message'> {
  const body = Buffer.alloc(4 + random.pick([0, 10, 10, 10, 3000, 20_000]), random.pick([0x61, 0x61, 0, 0xf0]));
  body.writeInt32BE(body.length - 4);
  const isCompressed = random.chance(0.2);
  const properties = new Map([
    [random.pick(['n', 'ttl', ' user-id', 'AMQ_SCHEDULED_DELAY']), { type: 'int', value: random.below(3) }],
    ['text', { type: 'string', value: random.pick(['a:b\r\n', '\0', 'x'.repeat(900)]) }],
  ] as const);
  return {
    kind: 'Message',
    variant: random.pick(['text', 'text', 'bytes', 'map', 'plain', 'object'] as const),
    producerId: { kind: 'ProducerId', connectionId, sessionId: 1, value: 1 },
    destination: drawDestination(random),
    replyTo: random.chance(0.2) ? drawDestination(random) : null,
    isPersistent: random.chance(0.9),
    content: isCompressed ? deflateSync(body) : body,
    isCompressed,
    properties: random.chance(0.5) ? encodePrimitiveMap(properties) : null,
  };
}

/** The id that the broker gives to one of its first messages. */
function drawMessageId(random: SimRandom): Draft<'MessageId'> {
  return {
    kind: 'MessageId',
    producerId: { kind: 'ProducerId', connectionId: 'ID:paris:' },
    producerSequence: 11 + random.below(4),
    brokerSequence: firstSequence + random.below(4),
  };
}

function drawCommand(random: SimRandom): AnyDraft {
  const head = { commandId: random.below(100), responseRequired: random.chance(0.5) };
  const consumerId = {
    kind: 'ConsumerId',
    connectionId,
    sessionId: random.pick([1, 1, 1, -1]),
    value: random.below(2),
  } as const;
  const local = { kind: 'LocalTransactionId', value: random.below(2) } as const;
  const transactionId = random.chance(0.25) ? local : null;
  const destination = drawDestination(random);
  const send = (): AnyDraft => ({ ...drawMessage(random), ...head, transactionId });
  const subscribe = (): AnyDraft => ({
    ...{ kind: 'ConsumerInfo', ...head, consumerId, destination, prefetch: random.pick([1, 3, 1000, 0, -1]) },
    ...{ isBrowser: random.chance(0.1), selector: random.pick([null, null, null, 'n > 0', '((']) },
    subscriptionName: random.chance(0.2) ? 's' : null,
  });
  const acknowledge = (): AnyDraft => ({
    ...{ kind: 'MessageAck', ...head, consumerId, transactionId, ackType: random.below(8) },
    ...{ firstMessageId: drawMessageId(random), lastMessageId: drawMessageId(random), messageCount: random.below(4) },
    poisonCause: { className: clientClassName, message: 'failed' },
  });
  const objectIds = [consumerId, consumerId, { kind: 'SessionId', value: 1 }, null] as const;
  const others: readonly AnyDraft[] = [
    { kind: 'TransactionInfo', ...head, transactionId: local, operation: 0 },
    { kind: 'TransactionInfo', ...head, transactionId: local, operation: random.pick([2, 2, 4, 1]) },
    { kind: 'RemoveInfo', ...head, objectId: random.pick(objectIds), lastDeliveredSequence: random.pick([-2, -1]) },
    { kind: 'MessagePull', ...head, consumerId, timeout: random.pick([-1, 0, 50]) },
    { kind: 'ConsumerControl', ...head, consumerId, prefetch: 5 },
    { kind: 'DestinationInfo', ...head, destination, operation: random.below(2) },
    { kind: 'RemoveSubscriptionInfo', ...head, subscriptionName: random.pick(['s', null]) },
    { kind: 'ConnectionError', ...head, exception: { className: clientClassName, message: null } },
  ];
  const other = (): AnyDraft => random.pick(others);
  return random.pick([send, send, subscribe, acknowledge, acknowledge, other, other, other])();
}

function encodeDamaged(command: AnyDraft, random: SimRandom): Uint8Array {
  const data = new DataWriter();
  encodeStructure(data, command);
  const bytes = data.take();
  if (random.chance(0.04)) bytes[random.below(Math.min(bytes.length, 200))] = random.pick([0, 1, 0x7f, 0xff]);
  return bytes;
}

/** Returns the frames of one connection. */
export function drawJmsClient(random: SimRandom): Uint8Array[] {
  const options = encodePrimitiveMap(new Map([['MaxInactivityDuration', { type: 'long', value: 30_000n }]]));
  const isReconnect = random.chance(0.3);
  const id = { kind: 'ConnectionId', value: connectionId } as const;
  const commands: AnyDraft[] = [
    { kind: 'WireFormatInfo', magic: Buffer.from('ActiveMQ'), version: random.chance(0.03) ? 9 : 12, options },
    {
      kind: 'ConnectionInfo',
      connectionId: id,
      clientId: random.pick([null, 'c']),
      isReconnect,
      isFaultTolerant: isReconnect,
    },
    ...Array.from({ length: random.below(60) }, () => drawCommand(random)),
  ];
  if (random.chance(0.5))
    commands.push({ kind: 'RemoveInfo', objectId: id, responseRequired: true }, { kind: 'ShutdownInfo' });
  return commands.map((command) => encodeDamaged(command, random));
}
