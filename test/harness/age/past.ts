/** Creates the state of a broker that has run for a long time, so that tests can begin with an old broker. */
import {
  Broker,
  defaultBrokerOptions,
  defaultPolicy,
  linkCommand,
  noAttributes,
  persistentAttributes,
} from '@lockstep/core';
import type { BrokerEffect, MessageAttributes, Request } from '@lockstep/core';
import { encodeText, wholeHostName } from '@lockstep/kernel';
import type { LogPosition, SessionId } from '@lockstep/kernel';
import type { SavedRecord } from '@lockstep/raft-log/offline';

/** How much has happened to a broker before a test begins. */
export interface Age {
  readonly ms: number;
  /** The number of messages that still wait in queues. They are spread in turn over the queues of `survivorQueues`. */
  readonly survivors: number;
  /** The number of log positions between one survivor and the next. */
  readonly distance: number;
  /** The number of restarts. Each restart has taken three terms, and has added two revisions of the settings. */
  readonly restarts: number;
  /** The number of links, of virtual hosts and of members that were added and removed. */
  readonly removals: number;
}

const yearMs = 365 * 86_400_000;

/** Nine billion entries, about 300 a second. */
export const yearOld: Age = { ms: yearMs, survivors: 30_000, distance: 300_000, restarts: 1000, removals: 50 };

/** `TEST_OLD_BROKER=1` lets a test or a measurement begin with a broker that is a year old. */
export const defaultAge: Age | null = process.env['TEST_OLD_BROKER'] === '1' ? yearOld : null;

/** Returns the age of a new broker that has as many survivors, without log positions between them. */
export function asNew({ survivors }: Age): Age {
  return { ms: 60_000, survivors, distance: 0, restarts: 0, removals: 0 };
}

/** The queues in which the survivors wait. */
export const survivorQueues = {
  stream: '/queue/aged.audit',
  delayed: '/queue/aged.reminders',
  deadLetters: '/queue/aged.dead',
  forgotten: '/queue/aged.forgotten',
  durable: '/dsub/aged.reader',
} as const;

/** The state of a broker at the end of its past, and the records that it refers to. */
export interface Past {
  readonly index: number;
  readonly term: number;
  readonly chunks: readonly Uint8Array[];
  /** The live records, in ascending order of position. */
  readonly records: readonly SavedRecord[];
}

const termsPerRestart = 3;
const topic = '/topic/aged.news';
const failingQueue = '/queue/aged.failing';
const session = 'aged' as SessionId;
const policy = { ...defaultPolicy, deadLetterQueue: survivorQueues.deadLetters };

type UnsentRequest<Sent = Request> = Sent extends Request ? Omit<Sent, 'session' | 'token'> : never;

/** Plays a broker's past, which ends at `nowMs`. Its state is made by the real master, from real requests. */
export function playPast(name: string, age: Age, nowMs: number): Past {
  const broker = new PastBroker(Math.floor(nowMs) - age.ms);
  for (let number = 1; number <= age.removals; number++) addAndRemove(broker, name, number);
  for (let number = 1; number <= age.restarts; number++) broker.restart('a');
  for (let number = 1; number <= age.restarts; number++) {
    broker.revise(`+ users user-${number}`);
    broker.revise(`- users user-${number}`);
  }
  const kinds = prepareSurvivors(broker, Math.floor(nowMs));
  for (let number = 0; number < age.survivors; number++) {
    broker.skip(age.distance, Math.floor(age.ms / age.survivors));
    kinds[number % kinds.length]!(`survivor ${number}`);
  }
  return broker.end();
}

/** Adds a member, a virtual host and a link, and removes them again. Only their traces stay in the state. */
function addAndRemove(broker: PastBroker, name: string, number: number): void {
  const member = `former-${number}`;
  broker.restart(member);
  broker.restart('a');
  broker.master.expireLease(member, true);
  broker.settle();

  const host = `former-host-${number}`;
  broker.revise(`- virtualHosts ${host}`, [host]);
  broker.master.queueAdmin!.forget(wholeHostName(host));
  broker.master.queueAdmin!.endHostRemoval(host);
  broker.settle();

  const link = `former-link-${number}`;
  const self = { broker: name, incarnation: 1 };
  const peer = { broker: `former-broker-${number}`, incarnation: 1 };
  broker.append(linkCommand({ type: 'setIncarnation', after: 0, self }));
  const sent = { ...self, link, opened: broker.append(linkCommand({ type: 'openSeries', link, peer })) };
  broker.append(linkCommand({ type: 'endSeries', series: sent, received: 0, refused: [] }));
  const received = { ...peer, link, opened: 1 };
  broker.append(linkCommand({ type: 'beginReceived', series: received }));
  broker.append(linkCommand({ type: 'endReceived', series: received }));
}

/**
 * Returns a function for each kind of survivor. The function creates one such message, with the body that it is given.
 */
function prepareSurvivors(broker: PastBroker, nowMs: number): readonly ((body: string) => void)[] {
  const { stream, delayed, forgotten } = survivorQueues;
  const consumer = { type: 'subscribe', prefetchMessages: 1, prefetchBytes: 1 << 20, attributes: null } as const;
  const durable = { browser: false, noLocal: false, retroactive: false, durableName: 'aged.reader' };
  broker.request({ type: 'declareStream', destination: stream, stream: { ageMs: 0, bytesMax: 0 } });
  broker.request({ ...consumer, subscription: 1, destination: topic, options: durable });
  broker.request({ type: 'unsubscribe', subscription: 1 });
  broker.request({ ...consumer, subscription: 2, destination: failingQueue, options: null, acknowledges: true });
  const send = (destination: string, body: string, attributes: MessageAttributes): readonly BrokerEffect[] => {
    const message = { envelope: 6, headerBlock: encodeText('kind:aged\n'), body: encodeText(body), attributes };
    return broker.request({ type: 'send', destination, message });
  };
  const schedule = { delayMs: 0, dueAtMs: nowMs + yearMs, periodMs: 0, repeat: 0, cron: '' };
  return [
    (body) => send(stream, body, persistentAttributes),
    (body) => send(delayed, body, { ...noAttributes, schedule }),
    (body) => send(forgotten, body, { ...noAttributes, group: body, expiresAtMs: nowMs + yearMs }),
    (body) => send(topic, body, persistentAttributes),
    (body) => {
      const tags = broker.receive(send(failingQueue, body, persistentAttributes));
      broker.request({ type: 'settle', settlement: { subscription: 2, outcome: 'dead-letter', tags } });
    },
  ];
}

/** A broker that is its own master, on a log in memory whose positions and time can jump. */
class PastBroker {
  #broker: Broker;
  #node = 'a';
  #nowMs: number;
  #index = 0;
  #term = 0;
  #starts = 0;
  #token = 0;
  #unapplied: SavedRecord[] = [];
  /** The live records, and those that are not applied yet. */
  readonly #records = new Map<number, SavedRecord>();

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
    this.#broker = this.#newBroker();
    this.#elect();
  }

  get master(): NonNullable<Broker['master']> {
    return this.#broker.master!;
  }

  /** Advances the log's position and the time, as if other messages had come and gone. */
  skip(positions: number, ms: number): void {
    this.#index += positions;
    this.#nowMs += ms;
  }

  /** A new process of that node continues from the state, and becomes the master. */
  restart(node: string): void {
    const chunks = this.#broker.replica.snapshot();
    this.#node = node;
    this.#broker = this.#newBroker();
    const restore = this.#broker.restore(() => {});
    for (const chunk of chunks) restore.write(chunk);
    restore.finish([]);
    this.#elect();
  }

  #elect(): void {
    const broker = this.#broker;
    this.#term += termsPerRestart;
    broker.startMastership({ propose: (commands) => this.#propose(commands) });
    this.master.setWindow(1 << 26, '');
    broker.edge.attach([]);
    this.settle();
  }

  /** Adds a revision of the settings. Its document is empty, so each node's configuration file still applies. */
  revise(changes: string, removedHosts: readonly string[] = []): void {
    const revision = (this.#broker.replica.settings.at(-1)?.revision ?? 0) + 1;
    const added = { revision, atMs: this.#nowMs, author: 'operator', changes, document: '{}' };
    this.master.queueAdmin!.addSettings(added, removedHosts);
    this.settle();
  }

  /** Applies a command that no request makes. Returns its position. */
  append(command: Uint8Array): number {
    const position = this.#propose([command]);
    this.settle();
    return position;
  }

  /** Makes a request, and returns its effects. @throws Error if the broker refuses the request */
  request(request: UnsentRequest): readonly BrokerEffect[] {
    const effects: BrokerEffect[] = [];
    this.#broker.edge.handle({ ...request, session, token: ++this.#token } as Request, effects);
    this.settle(effects);
    const reply = effects.find((effect) => effect.type === 'reply');
    if (reply?.refusal !== null) throw new Error(`the ${request.type} has failed: ${JSON.stringify(reply)}`);
    return effects;
  }

  /** Delivers the messages among these effects to the client. Returns their tags. */
  receive(effects: readonly BrokerEffect[]): readonly number[] {
    return effects
      .filter((effect) => effect.type === 'deliverStored')
      .filter((delivery) => this.#broker.edge.confirmDelivery(delivery, this.#records.get(delivery.position)!.command))
      .map(({ tag }) => tag);
  }

  /** Runs turns and applies their commands, until nothing is left to do. */
  settle(effects: BrokerEffect[] = []): void {
    while (this.#runTurn(effects) || this.#unapplied.length > 0) this.#apply(effects);
  }

  end(): Past {
    this.#broker.edge.handle({ type: 'endSession', session, how: 'clean' }, []);
    this.settle();
    // Ends the lease of this imitated node, because the cluster of the test may have no node of that name.
    this.master.handleNodeDetached(this.#node);
    this.#broker.edge.detach([]);
    this.master.expireLease(this.#node, true);
    this.settle();
    const { replica } = this.#broker;
    const chunks = Array.from(replica.snapshot(), (chunk) => chunk.slice());
    return { index: replica.applied, term: this.#term, chunks, records: [...this.#records.values()] };
  }

  #newBroker(): Broker {
    const now = (): number => this.#nowMs;
    return new Broker({
      ...defaultBrokerOptions,
      node: this.#node,
      run: (++this.#starts).toString(16).padStart(32, '0'),
      wallMs: now,
      monotonicMs: now,
      policyOf: () => policy,
      checksInvariants: false,
      records: { payload: (position) => this.#records.get(position)?.command ?? null, read() {} },
    });
  }

  #propose(commands: readonly Uint8Array[]): LogPosition {
    const first = this.#index + 1;
    for (const command of commands)
      this.#unapplied.push({ index: ++this.#index, term: this.#term, command: command.slice() });
    return first as LogPosition;
  }

  /** Returns whether edge and master have exchanged messages. */
  #runTurn(effects: BrokerEffect[]): boolean {
    const broker = this.#broker;
    broker.beginTurn();
    broker.flush(effects, true);
    const toMaster = broker.edge.takeMessages();
    for (const message of toMaster) this.master.handleNodeMessage(this.#node, message);
    const toEdge = this.master.takeMessages().get(this.#node) ?? [];
    for (const message of toEdge) broker.edge.handleMasterMessage(message, effects);
    return toMaster.length + toEdge.length > 0;
  }

  #apply(effects: BrokerEffect[]): void {
    for (const record of this.#unapplied.splice(0)) {
      const records = {
        retain: (position: number) => void this.#records.set(position, record),
        release: (position: number) => void this.#records.delete(position),
      };
      this.#broker.apply(record.index as LogPosition, record.command, records, effects);
    }
  }
}
