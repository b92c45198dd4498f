import { SimWorld } from '@lockstep/testkit';
import type { ClientCommand } from '@lockstep/stomp-server/codec';

import { askAdminPort } from '../laws/admin-port.ts';
import { LawBroker } from '../laws/law-broker.ts';
import type { Message } from '../laws/law-check.ts';
import { stompPort } from '../laws/law-node.ts';
import { LawPeer } from '../laws/law-peer.ts';
import { firstSettings, groupOf, operator, passcode, userEntry } from '../laws/run.ts';
import type { Entry, Headers, Run } from '../laws/run.ts';

const waitMsMax = 60_000;
const user = 'ann';

/** A connection with the means to wait for answers. */
export class SiteClient {
  readonly peer: LawPeer;
  readonly #site: Site;
  #receipts = 0;

  constructor(peer: LawPeer, site: Site) {
    this.peer = peer;
    this.#site = site;
  }

  get messages(): Message[] {
    return this.peer.received.filter(({ command }) => command === 'MESSAGE');
  }

  get bodies(): string[] {
    return this.messages.map(({ body }) => body);
  }

  /** Returns the frame's `receipt`. */
  write(command: ClientCommand, headers: Headers, body = ''): string {
    const receipt = String(++this.#receipts);
    this.peer.send(command, { ...headers, receipt }, body);
    return receipt;
  }

  answerTo(receipt: string): Message | undefined {
    return this.peer.received.find(({ headers }) => headers['receipt-id'] === receipt);
  }

  /** `ok`, `temporary`, `permanent`, or `closed`. */
  async outcomeOf(receipt: string): Promise<string> {
    await this.#site.until(() => this.answerTo(receipt) !== undefined || !this.peer.isOpen);
    const answer = this.answerTo(receipt);
    return answer?.command === 'RECEIPT' ? 'ok' : (answer?.headers['refused'] ?? 'closed');
  }

  async outcomesOf(receipts: readonly string[]): Promise<string[]> {
    const outcomes: string[] = [];
    for (const receipt of receipts) outcomes.push(await this.outcomeOf(receipt));
    return outcomes;
  }

  ask(command: ClientCommand, headers: Headers, body = ''): Promise<string> {
    return this.outcomeOf(this.write(command, headers, body));
  }

  /** Waits for the message with that index. */
  async message(index: number): Promise<Message> {
    await this.#site.until(() => this.messages.length > index);
    return this.messages[index]!;
  }
}

/** A simulated broker with permissions. Its user may do everything, except with `/queue/forbidden`. */
export class Site {
  readonly broker: LawBroker;
  readonly #world: SimWorld;
  readonly #clients: ReturnType<ReturnType<SimWorld['host']>['start']>;

  constructor(run: Run) {
    this.#world = new SimWorld(`refusals ${run.seed}`);
    this.#clients = this.#world.host('clients').start();
    this.broker = new LawBroker(this.#world, run, 'paris', null);
  }

  static async start(nodes: number, destinations: readonly Entry[], file: Entry = {}, seed = 1): Promise<Site> {
    const own = [groupOf(user)];
    const both = [...own, groupOf(operator)];
    const all = { match: '>', read: both, write: both, create: both, admin: [groupOf(operator)] };
    const permissions = [{ match: '/queue/forbidden' }, all];
    const paris = { users: [userEntry(user)], permissions, destinations };
    const run = { seed, nodes, file, settings: { paris }, clients: {}, steps: [] };
    const site = new Site(run);
    await site.until(() => site.broker.isReady);
    await site.askAdmin('POST /api/v1/settings', {}, { document: firstSettings(run, 'paris') });
    await site.pass(200);
    return site;
  }

  get master(): number {
    return this.broker.members.findIndex(({ node }) => node?.broker.isMaster);
  }

  async askAdmin(route: string, parameters: Headers, body?: Entry): Promise<string> {
    const request = { user: operator, route, parameters, query: {}, ...(body && { body }) };
    const { status, answer } = await askAdminPort(this.#world.simulation, this.broker.member(0), request);
    if (status !== 200) throw new Error(answer);
    return answer;
  }

  async until(isDone: () => boolean): Promise<void> {
    const { simulation } = this.#world;
    const isMet = await simulation.runUntil(isDone, simulation.nowMs + waitMsMax);
    if (this.broker.failure !== null) throw this.broker.failure as Error;
    if (!isMet) throw new Error(`not in time: ${String(isDone)}`);
  }

  async pass(ms: number): Promise<void> {
    await this.#world.simulation.runUntil(this.#world.simulation.nowMs + ms);
    await this.until(() => true);
  }

  /** By default at a slave, if there is one. */
  async connect(
    onRefusal: 'continue' | 'close',
    node: number = this.master + 1,
    login: string = user,
  ): Promise<SiteClient> {
    const address = { host: this.broker.member(node).file.node, port: stompPort };
    const connection = await this.#world.simulation.run(() => this.#clients.network.connect(address, 1000));
    const events = { step: 0, sent() {}, received() {} };
    const peer = new LawPeer(user, { user, broker: 'paris', host: '/' }, connection, events);
    peer.send('CONNECT', { 'accept-version': '1.2', login, passcode, 'on-refusal': onRefusal });
    await this.until(() => peer.received.length > 0);
    return new SiteClient(peer, this);
  }

  async browse(destination: string): Promise<Message[]> {
    const browser = await this.connect('close');
    browser.write('SUBSCRIBE', { id: 'b', destination, browser: 'true' });
    await this.until(() => browser.messages.at(-1)?.headers['browser'] === 'end');
    browser.peer.close();
    return browser.messages.slice(0, -1);
  }

  async bodiesIn(destination: string): Promise<string[]> {
    return (await this.browse(destination)).map(({ body }) => body);
  }
}
