import { BrokerNode, DestinationPolicies } from '@lockstep/node';
import type { DestinationRule } from '@lockstep/node';
import { encodeText, ExchangeNames, silentLogger } from '@lockstep/kernel';
import type { Connection, NodeId } from '@lockstep/kernel';
import { encodeFrame, FrameParser } from '@lockstep/stomp-server/codec';
import type { ClientCommand, Frame } from '@lockstep/stomp-server/codec';
import { SimWorld } from '@lockstep/testkit';

import { nodeOptions } from '../sim-cluster.ts';
import { drawSteadyScenario, makeSteady } from '../steady/steady-scenario.ts';

export type Headers = Readonly<Record<string, string>>;
export type Policy = Partial<DestinationRule>;

const frameLimits = { headerBytesMax: 64 * 1024, headersMax: 100, bodyBytesMax: 1024 * 1024 };
const simulatedMsMax = 120_000;
const exchanges = new ExchangeNames([{ name: 'chat', type: 'topic' }]);

const defaultRule: DestinationRule = {
  match: '>',
  maxDeliveries: 6,
  countLostConnections: true,
  deadLetter: 'shared',
  deadLetterQueue: '/queue/ActiveMQ.DLQ',
  redeliveryDelay: 0,
  redeliveryBackoff: 1,
  redeliveryDelayMax: 0,
  timeToLive: 0,
  expired: 'asked',
  maxMessages: 0,
  maxBytes: 0,
  whenFull: 'wait',
  deleteIdle: 0,
  retain: 0,
  slowSubscriber: 'disconnect',
  sharedSubscriptions: true,
};

/** An ERROR frame. */
export class Refused extends Error {}

/** A STOMP 1.2 client that waits for the answer to each frame. */
export class ProbeClient {
  onMessage: (frame: Frame) => void = () => {};
  readonly #connection: Connection;
  #answer: ((refusal: Refused | null) => void) | null = null;
  #refusal: Refused | null = null;

  constructor(connection: Connection) {
    this.#connection = connection;
    const parser = new FrameParser(frameLimits);
    const data = (chunk: Uint8Array): void => {
      parser.feed(chunk);
      for (let frame = parser.next(); frame !== null; frame = parser.next()) {
        parser.version = '1.2';
        if (frame.command === 'ERROR') this.#refusal = new Refused(frame.header('message'));
        if (frame.command === 'MESSAGE') this.onMessage(frame);
        else this.#answer?.(this.#refusal);
      }
    };
    connection.start({ data, drain() {}, end: () => connection.destroy(), close() {} });
  }

  write(command: ClientCommand, headers: Headers, body = ''): void {
    const frame = { command, headers: Object.entries(headers), body: encodeText(body), version: '1.2' } as const;
    this.#connection.write(encodeFrame(frame));
  }

  /** @throws Refused if this frame or an earlier one has caused an ERROR. */
  async request(command: ClientCommand, headers: Headers, body = ''): Promise<void> {
    if (this.#refusal !== null) throw this.#refusal;
    this.write(command, command === 'CONNECT' ? headers : { ...headers, receipt: 'r' }, body);
    const refusal = await new Promise<Refused | null>((resolve) => (this.#answer = resolve));
    if (refusal !== null) throw refusal;
  }
}

/** One simulated node, for any number of clients at the same time. */
export class ProbeBroker {
  readonly #world = new SimWorld('headers');
  readonly #clients = this.#world.host('clients').start();
  #node: BrokerNode | null = null;

  /** `common` applies to all destinations, besides the first of the `rules` that matches. */
  static async start(rules: readonly Policy[], common: Policy = {}): Promise<ProbeBroker> {
    const broker = new ProbeBroker();
    const world = broker.#world;
    const { cluster } = drawSteadyScenario(0, world.simulation.random.fork('scenario'));
    const sizes = { ...cluster.sizes, segmentBytes: 2 ** 23, snapshotBytes: 2 ** 26, tailBytesMax: 2 ** 26 };
    makeSteady(world, ['n1', 'clients']);
    const process = world.host('n1').start();
    const options = nodeOptions('n1', ['n1' as NodeId], process, process.disk, silentLogger, true, {
      ...cluster,
      sizes,
    });
    const destinations = new DestinationPolicies(
      [...rules, {}].map((rule) => ({ ...defaultRule, ...common, ...rule })),
    );
    broker.#node = await broker.run(BrokerNode.start({ ...options, destinations, exchangeNames: () => exchanges }));
    const node = broker.#node;
    await world.simulation.runUntil(() => node.readiness().ready && node.log.level > 1, simulatedMsMax);
    return broker;
  }

  get nowMs(): number {
    return this.#world.simulation.nowMs;
  }

  get wallMs(): number {
    return this.#clients.clock.wallMs();
  }

  /** Runs the simulation until the work is done. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    let isDone = false;
    const settle = (): boolean => (isDone = true);
    work.then(settle, settle);
    if (!(await this.#world.simulation.runUntil(() => isDone, simulatedMsMax)))
      throw new Error('a frame has no answer');
    return work;
  }

  pass(ms: number): Promise<void> {
    return this.#world.simulation.sleep(ms);
  }

  async connect(headers: Headers = {}): Promise<ProbeClient> {
    const client = new ProbeClient(await this.#clients.network.connect(this.#node!.listeners[0]!.bound, 1000));
    await client.request('CONNECT', { 'accept-version': '1.2', host: 'sim', ...headers });
    return client;
  }
}
