import type { ChangeResult } from '@lockstep/api';
import { fullAccess, HostAccess } from '@lockstep/core';
import { hasHostMark, isNamedQueue, plainName } from '@lockstep/kernel';

import { askAdminPort, urlOf } from '../admin-port.ts';
import type { Backstage } from '../backstage.ts';
import type { Finding, LawCheck, Scene } from '../law-check.ts';
import type { LawPeer } from '../law-peer.ts';
import { operator } from '../run.ts';
import type { BrokerName, ChangeStep, Entry, RequestStep } from '../run.ts';
import {
  compareAccess,
  compareConnections,
  compareHosts,
  compareMessages,
  comparePurged,
  lossesOf,
  rules,
} from './compare.ts';
import type { Announced } from './compare.ts';
import { Observer } from './observer.ts';
import type { Clients, Contents, Controls } from './observer.ts';

/** Longer than the timers that the drawn headers and keys start, with the master's checks. */
const settleMs = 3600;
/** Longer than the interval of the master's periodic checks. */
const quietMs = 1200;
/** A node that has not died by then dies after the action. */
const deathMsMax = 200;
const deathPollMs = 0.25;
const latecomerPollMs = 20;
const lateMessages = 20;
/** Holds messages that are older than an action, and enter its queue after it has begun. */
const waitingRoom = '/queue/latecomers';

type Request = Pick<RequestStep, 'route'> & Partial<Pick<RequestStep, 'parameters' | 'query' | 'body'>>;

/** An action that is ready to run, with what the operator expects of it. */
interface Action {
  readonly request: Request;
  readonly announced: Announced;
  /** Null: the action has no preview. */
  readonly preview: ChangeResult | null;
  /** The queue that it purges or deletes. */
  readonly queue?: string;
}

const nothing: Announced = () => [0, 0];

export function checkChanges(scene: Scene, stage: Backstage): LawCheck {
  const player = new Operator({ ...stage, scene, peers: scene.peers as readonly LawPeer[] });
  return { play: async (step, isLeftOut) => (step.kind === 'change' ? player.play(step, isLeftOut) : undefined) };
}

/** Previews an action on a quiet broker, carries it out, and compares. */
class Operator {
  readonly #controls: Controls;
  /** The backup of each broker from before the first action. */
  readonly #backups = new Map<BrokerName, string>();
  /** What the last action has left. */
  #last: { readonly broker: BrokerName; readonly clients: Clients } | null = null;
  readonly #report = (finding: Finding): void => this.#controls.scene.report(finding);

  constructor(controls: Controls) {
    this.#controls = controls;
  }

  /** `isLeftOut`: the action is skipped, and only its time passes. */
  async play(step: ChangeStep, isLeftOut: boolean): Promise<void> {
    const { scene, pass, count } = this.#controls;
    const observer = new Observer(this.#controls, step.broker);
    if (!this.#backups.has(step.broker)) {
      await pass(settleMs);
      this.#backups.set(step.broker, (await this.#ask(step, { route: 'GET /api/v1/backup' })).answer);
    }
    if (hasOldLatecomer(step)) {
      void sendEmpty(observer.master, waitingRoom);
      await pass(settleMs);
    }
    const earlier = observer.contents();
    const clients = this.#last?.broker === step.broker ? this.#last.clients : await observer.clients();
    await pass(quietMs);
    const contents = observer.contents();
    const isBlocked = this.#controls.peers.some(isWaiting);
    const beganMs = this.#controls.world.simulation.nowMs;
    const action = await this.#prepare(step, contents);
    if (action === null) return;
    const previewMs = this.#controls.world.simulation.nowMs - beganMs;
    const revisionOf = (): number => observer.master.appliedSettings.current.revision;
    const revision = revisionOf();
    const latecomer = isLeftOut ? null : this.#sendWhenBegun(step, action.queue, contents);
    const countConfirmed = isLeftOut ? () => 0 : this.#sendToRemovedHosts(step, action, previewMs);
    const status = isLeftOut ? 0 : await this.#carryOut(step, action.request, observer);
    const hasLatecomer = latecomer?.end() === true;
    await pass(settleMs);
    const after = { contents: observer.contents(), clients: await observer.clients() };
    this.#last = { broker: step.broker, clients: after.clients };
    const { preview } = action;
    const isDone = preview === null ? status === 200 : revisionOf() > revision;
    // An action without a preview that gets no answer may have been carried out in part.
    const partly: Announced = (queue) => [0, status === 0 && preview === null ? action.announced(queue)[1] : 0];
    const shape = describeAction(step);
    count(`change: ${isDone ? 'done' : 'not done'}${step.death ? ', with a death' : ''}`);
    if (isDone && countConfirmed() > 0)
      this.#report({ rule: rules.force, shape, detail: `${countConfirmed()} late messages are confirmed` });
    // A cron schedule can send a message at any time, and that message may also expire during the action. The same can
    // happen with a schedule of many runs, if the action gives its messages a time to live.
    const setsLifetime = JSON.stringify(step).includes('timeToLive');
    const hasSchedule = this.#controls.peers.some(({ sent }) =>
      sent.some(
        ({ headers }) =>
          'AMQ_SCHEDULED_CRON' in headers || (setsLifetime && Number(headers['AMQ_SCHEDULED_REPEAT']) >= 300),
      ),
    );
    const isQuiet = !isBlocked && !hasSchedule && countConfirmed() === 0 && isSame(earlier, contents);
    if (hasLatecomer) {
      count('change: with a latecomer');
      if (isQuiet) comparePurged([contents, after.contents], action.queue!, shape, this.#report);
    } else if (isQuiet && (preview?.effect.losses.count ?? 0) <= 20) {
      const announced = isDone ? action.announced : partly;
      compareMessages([contents, after.contents], announced, { step: scene.step, shape }, this.#report);
      if (isDone && [...contents.queues.keys()].some((queue) => announced(queue)[0] > 0)) count('change: with a loss');
    } else count('change: not quiet');
    if (isLeftOut) return;
    const { virtualHosts = [] } = scene.settingsSince(step.broker, scene.step).at(-1)!;
    const hosts = virtualHosts.map(({ name }) => name);
    compareHosts(after.contents, hosts, shape, this.#report);
    if (!isBlocked && step.death === undefined && step.query['force'] === undefined) {
      const disconnected = isDone ? (preview?.effect.disconnected ?? 0) : 0;
      compareConnections([clients, after.clients], disconnected, shape, this.#report);
    }
    if (preview === null || !isDone || step.death !== undefined) return;
    compareAccess([clients, after.clients], preview.effect, shape, this.#report);
    if (status !== 200)
      this.#report({ rule: rules.messages, shape, detail: `the change is made, with status ${status}` });
  }

  /** Null: the broker refuses the action, or it has no object. */
  async #prepare(step: ChangeStep, { queues }: Contents): Promise<Action | null> {
    const { route, query } = step;
    if (route.startsWith('DELETE')) {
      const names = [...queues.keys()]
        .filter((one) => one !== waitingRoom && !queues.get(one)!.followsClients)
        .toSorted();
      const name = names[step.queue % names.length];
      if (name === undefined) return null;
      const { host, positions, consumers } = queues.get(name)!;
      const request = { route, parameters: { name: plainName(name) }, query: { ...query, host } };
      // A purge leaves the messages that consumers hold.
      const announced: Announced = (one) =>
        one === name ? [consumers > 0 ? 0 : positions.size, positions.size] : [0, 0];
      return { request, announced, preview: null, queue: name };
    }
    if (route.endsWith('/import')) {
      const block = { id: `import ${this.#controls.scene.step}`, number: 0, text: '' };
      await this.#ask(step, { route, body: block });
      const body = { ...block, number: 1, text: this.#backups.get(step.broker), last: true };
      // The imported messages displace others, as those of a producer do.
      return { request: { route, body }, announced: () => [0, Infinity], preview: null };
    }
    const current = this.#controls.scene.settingsSince(step.broker, this.#controls.scene.step).at(-1)!;
    const keys = step.body?.['document'] as Entry | undefined;
    const body = { ...step.body, ...(keys && { document: { ...current, ...keys } }) };
    const { status, answer } = await this.#ask(step, { route, body: { ...body, dryRun: true } });
    if (status !== 200) return null;
    const preview = JSON.parse(answer) as ChangeResult;
    const isChange = preview.differences.length > 0;
    return { request: { route, body }, announced: isChange ? lossesOf(preview.effect) : nothing, preview };
  }

  /**
   * Sends or moves a message to the queue as soon as a master has purged some of it, while the operator waits for a node that has
   * died. `end` returns whether that has happened.
   */
  #sendWhenBegun(step: ChangeStep, queue: string | undefined, { queues }: Contents): { end(): boolean } | null {
    if (queue === undefined || step.death === undefined || !isNamedQueue(queue) || hasHostMark(queue)) return null;
    const { world, broker, scene, trace } = this.#controls;
    const { clock } = world.host(`latecomer ${scene.step}`).start();
    let isSent = false;
    const watch = (): void => {
      const master = broker(step.broker).nodes.find((node) => node.broker.isMaster);
      const purged = master?.broker.status.accountOf(queue)?.left.purged ?? 0;
      if (purged <= queues.get(queue)!.purged) return void (timer = clock.setTimer(latecomerPollMs, watch));
      isSent = true;
      trace(`${operator} sends to ${queue} meanwhile`);
      const move = {
        type: 'move',
        queue: waitingRoom,
        to: queue,
        selector: null,
        count: null,
        ignoreLimits: true,
      } as const;
      void (hasOldLatecomer(step) ? master!.services.queueAdmin.carryOut(move) : sendEmpty(master!, queue));
    };
    let timer = clock.setTimer(latecomerPollMs, watch);
    return { end: () => (timer.cancel(), isSent) };
  }

  /**
   * For a change without `force` that removes virtual hosts: sends messages to these hosts, beginning about when the
   * change has finished its checks. The checks take as long as the preview did. The returned function counts the
   * confirmed messages.
   */
  #sendToRemovedHosts(step: ChangeStep, { preview }: Action, previewMs: number): () => number {
    const { world, broker, scene, count } = this.#controls;
    const differences = step.body?.['force'] === true ? [] : (preview?.differences ?? []);
    const removed = differences.filter(({ section, change }) => section === 'virtualHosts' && change === 'removed');
    let confirmed = 0;
    for (const { name } of removed) {
      count('change: with a late producer');
      const { clock } = world.host(`producer ${scene.step} ${name}`).start();
      const send = async (): Promise<void> => {
        const { node } = broker(step.broker).member(step.queue);
        if (node?.services.hosts.list().some((host) => host.name === name) !== true) return;
        const message = { destination: '/queue/late', headers: [], body: new Uint8Array() };
        const access = new HostAccess(fullAccess, name!);
        if ((await node.services.publisher.publish(message, { host: 'latecomer', port: 1 }, access)).done) confirmed++;
      };
      for (let i = 0; i < lateMessages; i++)
        clock.setTimer(previewMs * (0.5 + step.queue / 100 + i / lateMessages), () => void send());
    }
    return () => confirmed;
  }

  /** A node dies when the log has grown by a number of entries, so that seeds reach each step of the action. */
  async #carryOut(step: ChangeStep, request: Request, { master }: Observer): Promise<number> {
    const { world, broker, trace, pass, untilReady } = this.#controls;
    const { death } = step;
    if (death === undefined) return (await this.#ask(step, request)).status;
    const { simulation } = world;
    const [lastIndex, endMs] = [master.status().lastIndex, simulation.nowMs + deathMsMax];
    const { clock } = world.host(`fate ${this.#controls.scene.step}`).start();
    const watch = (): void => {
      if (master.status().lastIndex - lastIndex <= death.entries && simulation.nowMs < endMs)
        return void clock.setTimer(deathPollMs, watch);
      trace(`${death.how} and restart ${broker(step.broker).member(death.node).file.node}`);
      broker(step.broker).restart(death.node, death.how);
    };
    watch();
    const { status } = await this.#ask(step, request);
    await pass(deathMsMax);
    await untilReady();
    return status;
  }

  async #ask({ broker, node }: ChangeStep, partial: Request): ReturnType<typeof askAdminPort> {
    const { world, trace } = this.#controls;
    const request = { user: operator, parameters: {}, query: {}, ...partial };
    const member = this.#controls.broker(broker).member(node);
    const body = JSON.stringify(request.body ?? {}).slice(0, 300);
    trace(`${operator} at ${member.file.node} > ${request.route.split(' ')[0]} ${urlOf(request)} ${body}`);
    const outcome = await askAdminPort(world.simulation, member, request);
    const texts = outcome.answer.match(/(?<="(?:text|reason)":")[^"]*/g) ?? [];
    trace(`  ${operator} < ${outcome.status} ${texts.join('; ')}`);
    return outcome;
  }
}

/** A moved message keeps its position in the log, as a dead letter does. */
function hasOldLatecomer({ route, death, queue }: ChangeStep): boolean {
  return route.startsWith('DELETE') && death !== undefined && queue % 4 === 2;
}

function sendEmpty({ services }: Observer['master'], destination: string): Promise<unknown> {
  const message = { destination, headers: [], body: new Uint8Array() };
  return services.publisher.publish(message, { host: 'latecomer', port: 1 });
}

function describeAction({ route, body, death }: ChangeStep): string {
  const what = body?.['section'] === undefined ? route : [body['action'], body['section']].join(' ');
  return death === undefined ? what : `${what} and a death`;
}

function isSame(...pair: readonly [Contents, Contents]): boolean {
  const [one, other] = pair.map(({ queues }) =>
    JSON.stringify(Array.from(queues, ([name, queue]) => [name, queue, [...queue.positions]])),
  );
  return one === other;
}

/** A blocked producer can go on, or get its ERROR, at any time. */
function isWaiting({ isOpen, sent, received }: LawPeer): boolean {
  const { receipt } = sent.at(-1)!.headers;
  return isOpen && receipt !== undefined && !received.some(({ headers }) => headers['receipt-id'] === receipt);
}
