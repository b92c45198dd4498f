import { defaultPolicy } from '@lockstep/core';
import { deserialize, serialize } from 'node:v8';

import { NodeClock } from '@lockstep/broker';
import type { Effect, Message, Request } from '@lockstep/core';
import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { BrokerPort, SessionEndpoint } from '@lockstep/stomp-server';

import { openChannel } from './batch-channel.ts';
import type { ChannelEnd } from './batch-channel.ts';
import { BatchReader, BatchWriter } from './batch.ts';

const kinds = { send: 0, settle: 1, other: 2, reply: 3, deliver: 4 } as const;

/** A thread's end of the channel between sessions and a log. Whatever is written in a turn of the event loop is sent together. */
class TurnWriter extends BatchWriter {
  readonly #clock = new NodeClock();
  readonly #send: (batch: Uint8Array) => void;
  #isScheduled = false;

  constructor(end: ChannelEnd, onBatch: (batch: BatchReader) => void) {
    super();
    this.#send = openChannel(end, (batch) => onBatch(new BatchReader(batch)));
  }

  flushAtTurnEnd(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.atTurnEnd(() => {
      this.#isScheduled = false;
      this.flush();
    });
  }

  flush(): void {
    if (!this.isEmpty) this.#send(this.take());
  }
}

/** The broker from the point of view of sessions in another thread. Sessions are numbered in the order in which they attach. */
export class RemoteBroker implements BrokerPort {
  readonly isAccepting = true;
  readonly blockedReason = '';
  readonly appliedPosition = 0;
  readonly hasQueueLimits = false;
  readonly policyOf = (): typeof defaultPolicy => defaultPolicy;
  readonly #writer: TurnWriter;
  readonly #sessions: SessionId[] = [];
  readonly #endpoints: SessionEndpoint[] = [];

  constructor(end: ChannelEnd) {
    this.#writer = new TurnWriter(end, (batch) => this.#handleEffects(batch));
  }

  attach(session: SessionId, endpoint: SessionEndpoint): void {
    this.#sessions.push(session);
    this.#endpoints.push(endpoint);
  }

  submit(request: Request): void {
    writeRequest(this.#writer, this.#sessions.indexOf(request.session), request);
    this.#writer.flushAtTurnEnd();
  }

  sendStatusOf(): null {
    return null;
  }

  readonly durableChange: BrokerPort['durableChange'] = () => 'none';

  // The load never exceeds a limit and never reads too slowly.
  notifyOutputDrained(): void {}
  callWhenAccepting(): void {}
  callWhenNotFull(): void {}

  #handleEffects(batch: BatchReader): void {
    const touched = new Set<SessionEndpoint>();
    while (batch.hasMore) {
      const number = batch.number();
      const endpoint = this.#endpoints[number]!;
      endpoint.handleEffect(readEffect(batch, this.#sessions[number]!));
      touched.add(endpoint);
    }
    for (const endpoint of touched) endpoint.flush();
  }
}

/** Submits the requests of sessions in another thread to the log of this one, and sends the effects back. */
export function serveSessions(end: ChannelEnd, host: BrokerPort): void {
  const sessions: SessionId[] = [];
  const writer = new TurnWriter(end, (batch) => {
    while (batch.hasMore) {
      const number = batch.number();
      while (sessions.length <= number) sessions.push(attach(host, sessions.length, writer));
      host.submit(readRequest(batch, sessions[number]!));
    }
  });
}

function attach(host: BrokerPort, number: number, writer: TurnWriter): SessionId {
  const session = `remote-${number}` as SessionId;
  host.attach(session, {
    ...{ client: '', user: null, unsentBytes: 0 },
    handleEffect: (effect) => writeEffect(writer, number, effect),
    flush: () => writer.flush(),
    mayRead: () => true,
    resume() {},
    recheckAccess() {},
    abandon() {
      throw new Error('the log has ended the session');
    },
  });
  return session;
}

/** SENDs without attributes and ACKs, of which there is one for each message, have a short form. */
function writeRequest(out: BatchWriter, session: number, request: Request): void {
  out.number(session);
  if (request.type === 'send' && request.message.attributes === null) {
    const { token, destination, message } = request;
    out.number(kinds.send);
    out.number(token);
    out.name(destination);
    out.number(message.envelope);
    out.bytes(message.headerBlock);
    out.bytes(message.body);
  } else if (request.type === 'settle' && request.settlement.outcome === 'ack') {
    const { token, settlement, canWait = false } = request;
    out.number(kinds.settle);
    out.number(token);
    out.number(Number(canWait));
    out.number(settlement.subscription);
    out.number(settlement.tags.length);
    for (const tag of settlement.tags) out.number(tag);
  } else {
    out.number(kinds.other);
    out.bytes(serialize(request));
  }
}

function readRequest(batch: BatchReader, session: SessionId): Request {
  const kind = batch.number();
  if (kind === kinds.other) return { ...(deserialize(batch.bytes()) as Request), session };
  const token = batch.number();
  if (kind === kinds.send) {
    const destination = batch.name();
    const envelope = batch.number();
    const message = { envelope, headerBlock: batch.bytes(), body: batch.bytes(), attributes: null };
    return { type: 'send', session, token, destination, message };
  }
  const canWait = batch.number() === 1;
  const subscription = batch.number();
  const tags = Array.from({ length: batch.number() }, () => batch.number());
  return { type: 'settle', session, token, settlement: { subscription, outcome: 'ack', tags }, canWait };
}

function writeEffect(out: BatchWriter, session: number, effect: Effect): void {
  out.number(session);
  if (effect.type === 'reply' && effect.refusal === null) {
    out.number(kinds.reply);
    out.number(effect.token);
    return;
  }
  if (effect.type !== 'deliver') throw new Error(`the load does not expect ${JSON.stringify(effect)}`);
  const { message, subscription, tag, redelivered, deliveryCount } = effect;
  out.number(kinds.deliver);
  out.number(subscription);
  out.number(tag);
  out.number(Number(redelivered));
  out.number(deliveryCount);
  out.name(message.destination);
  out.number(message.timestampMs);
  out.number(message.envelope);
  out.bytes(message.headerBlock);
  out.bytes(message.body);
}

function readEffect(batch: BatchReader, session: SessionId): Effect {
  if (batch.number() === kinds.reply) return { type: 'reply', session, token: batch.number(), refusal: null };
  const subscription = batch.number();
  const tag = batch.number();
  const redelivered = batch.number() === 1;
  const deliveryCount = batch.number();
  const message: Message = {
    position: tag as LogPosition,
    volatileId: null,
    destination: batch.name(),
    timestampMs: batch.number(),
    envelope: batch.number(),
    headerBlock: batch.bytes(),
    body: batch.bytes(),
    attributes: null,
    deadLetter: null,
  };
  return { type: 'deliver', session, subscription, tag, message, redelivered, deliveryCount };
}
