import {
  NetworkDemand,
  InterestSynchronizer,
  Link,
  LinkFilter,
  MessageRouter,
  isTopicDemand,
} from '../../src/index.ts';
import type { LinkAction, LinkInput, LinkStore } from '../../src/index.ts';
import { Dispatch } from './dispatch.ts';
import { selectorsOf } from './clients.ts';
import type { Command, Mail } from './commands.ts';
import type { ModelBroker } from './model-broker.ts';
import type { Connection, LinkPlan } from './sim-network.ts';

const networkTtl = 8;
const holdMs = 600_000;

/** The state that a master holds in memory and its successor does not get. */
export class Mastership {
  readonly broker: ModelBroker;
  readonly demand: NetworkDemand;
  readonly routes: MessageRouter;
  readonly links: Map<string, Link<Mail>> = new Map();
  readonly dispatch: Dispatch;
  readonly #keeper: InterestSynchronizer;
  readonly #connections = new Map<string, Connection>();
  #wakeMs = Infinity;
  #inTurn = false;

  constructor(broker: ModelBroker) {
    const { state, world, network, name } = broker;
    this.broker = broker;
    const { incarnation, position } = state;
    this.demand = new NetworkDemand({
      broker: name,
      incarnation,
      mastership: position,
      networkTtl: network.networkTtl ?? networkTtl,
    });
    this.routes = new MessageRouter(this.demand, this.links, { ms: 100, msMax: 5000 });
    this.dispatch = new Dispatch(this);
    this.#keeper = new InterestSynchronizer(this.demand, state.interests.all(), holdMs, world.nowMs);
    // Set the demand first, so that other brokers do not take the first announcement for the end of all demand.
    this.#want();
    for (const plan of network.linksOf(name)) this.links.set(plan.name, this.#link(plan));
  }

  die(): void {
    for (const connection of this.#connections.values()) connection.break(this.broker);
    this.#connections.clear();
  }

  /** Handles an event of a connection: it has opened, a message has arrived, or it has closed. */
  hear(link: string, connection: Connection, input: LinkInput<Mail>): void {
    if (input.type === 'connected') {
      // The remote side has given up the earlier connection, even if this side has not noticed.
      this.#connections.get(link)?.break(this.broker);
      if (this.#connections.has(link)) this.#step(link, { type: 'disconnected', reason: 'replaced', refused: null });
      this.#connections.set(link, connection);
    } else if (this.#connections.get(link) !== connection) return;
    else if (input.type === 'disconnected') this.#connections.delete(link);
    this.#step(link, input);
    this.turn();
  }

  command(link: string, type: 'pause' | 'resume'): void {
    this.#step(link, { type });
    this.turn();
  }

  /** Reports that no connection could be opened. */
  unreachable(link: string): void {
    this.#step(link, { type: 'disconnected', reason: 'refused', refused: null });
    this.turn();
  }

  applied(command: Command): void {
    this.dispatch.applied(command);
  }

  /** Does all work that is due, and schedules the next turn. */
  turn(): void {
    if (this.#inTurn) return;
    this.#inTurn = true;
    const { world } = this.broker;
    this.#want();
    this.dispatch.run(world.nowMs);
    const changes = this.#keeper.applyChanges(world.nowMs);
    if (changes.length > 0) this.broker.propose({ type: 'interests', changes }, false);
    for (const name of this.links.keys()) this.#step(name, { type: 'tick' });
    this.#inTurn = false;
    this.#sleep();
  }

  #sleep(): void {
    const { world } = this.broker;
    let nextMs = Math.min(this.#keeper.nextMs, this.dispatch.nextMs);
    for (const link of this.links.values()) nextMs = Math.min(nextMs, link.nextMs);
    // A run lasts only seconds, so the expiry of interests needs no turn.
    if (nextMs === Infinity || nextMs > world.nowMs + holdMs / 2 || this.#wakeMs <= nextMs) return;
    this.#wakeMs = nextMs;
    world.after(Math.max(0, nextMs - world.nowMs), () => {
      if (this.broker.master !== this || this.#wakeMs !== nextMs) return;
      this.#wakeMs = Infinity;
      this.turn();
    });
  }

  /** Sets the demand of the clients here. */
  #want(): void {
    const { consumers, subscribers, network } = this.broker;
    for (const queue of network.queues) {
      const mine = consumers.filter((one) => one.queue === queue && !one.gone);
      const credit = mine.reduce((sum, { window }) => sum + window, 0);
      this.demand.setDemand(queue, mine.length === 0 ? null : { credit, durable: false, selectors: selectorsOf(mine) });
    }
    for (const topic of network.topics) {
      const wanted = subscribers.some((one) => one.topic === topic);
      this.demand.setDemand(topic, wanted ? { credit: null, durable: false, selectors: null } : null);
    }
  }

  #link(plan: LinkPlan): Link<Mail> {
    const { state, world, name } = this.broker;
    const connects = plan.from === name;
    return new Link<Mail>(
      {
        self: { broker: name, incarnation: state.incarnation },
        name: plan.name,
        connects,
        sends: plan.duplex || connects,
        takes: plan.duplex || !connects,
        filter: new LinkFilter(plan.filter),
        inFlightMax: plan.inFlightMax,
        messageBytesMax: Infinity,
        bytesPerSecondMax: Infinity,
        statics: [],
        refusalPause: { ms: 50, msMax: 2000 },
        reconnect: { ms: 20, msMax: 2000 },
        announceEveryMs: 10,
        rerouteAfterMs: plan.rerouteAfterMs,
      },
      this.demand,
      storeFor(this, plan.name),
      world.random,
      world.nowMs,
    );
  }

  #step(name: string, input: LinkInput<Mail>): void {
    const actions: LinkAction<Mail>[] = [];
    this.links.get(name)!.step(input, this.broker.world.nowMs, actions);
    for (const action of actions) this.#act(name, action);
  }

  /** Sends a non-persistent message, which is lost if the connection breaks. */
  pass(link: string, mail: Mail): void {
    const actions: LinkAction<Mail>[] = [];
    this.links.get(link)!.reserve(null, 0, this.broker.world.nowMs);
    this.links.get(link)!.sendTransient(mail, null, actions);
    for (const action of actions) this.#act(link, action);
  }

  #act(link: string, action: LinkAction<Mail>): void {
    const connection = this.#connections.get(link);
    switch (action.type) {
      case 'connect':
        this.broker.network.connect(link, this.broker);
        break;
      case 'close':
        this.broker.judge.closed(this.broker.name, action.reason);
        this.#connections.delete(link);
        connection?.close(this.broker);
        break;
      case 'send':
        connection?.send(this.broker, action.message);
        break;
      case 'sendBound': {
        const message = this.broker.state.bound.get(link)!.at(action.number)!.mail;
        connection?.send(this.broker, { ...action, type: 'handOver', message });
        break;
      }
      case 'passOn':
        this.dispatch.pass(action.message);
        break;
      case 'propose':
        this.broker.propose(action.command, false);
        break;
    }
  }
}

/** The part of the model broker that a link uses. */
function storeFor(master: Mastership, link: string): LinkStore<Mail> {
  const { broker, routes, links, dispatch } = master;
  const { state, network, world } = broker;
  return {
    bound: () => state.bound.get(link) ?? null,
    received: (lane) => state.receivedOf(lane),
    isWanted: ({ destination }) => isTopicDemand(destination) || routes.isWanted(destination, link),
    refusalFor: () => (network.isFaulty && world.random.chance(0.01) ? 'destination' : null),
    *availableCredit() {
      const peer = links.get(link)!.peer;
      for (const queue of network.queues) {
        const beyond = routes.forwardableFor(queue, peer, world.nowMs);
        const coming = broker.coming(queue);
        yield {
          account: queue,
          ...dispatch.localCapacity(queue),
          forwardable: beyond,
          arriving: coming,
          queueSpace: Infinity,
        };
      }
    },
    canReroute: () => {
      for (const { rerouted, mail } of state.bound.get(link)?.items() ?? []) {
        const brokers = mail.to.map(([to]) => to);
        const message = { ...mail, arrivedMs: -Infinity, bytes: 0 };
        if (!rerouted && routes.routeTopicMessage(message, brokers, world.nowMs).byLink.size > 0) return true;
      }
      return false;
    },
    isTwin: (peer) =>
      [...links.values()].some(
        (other) => other.name !== link && other.peer === peer.broker && other.peerIncarnation !== peer.incarnation,
      ),
  };
}
