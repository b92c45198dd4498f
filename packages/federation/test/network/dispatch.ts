import type { Link, MessageRouter } from '../../src/index.ts';
import type { Stored } from './broker-state.ts';
import type { Consumer } from './clients.ts';
import type { Command, Mail } from './commands.ts';
import type { ModelBroker } from './model-broker.ts';

interface Master {
  readonly broker: ModelBroker;
  readonly routes: MessageRouter;
  readonly links: ReadonlyMap<string, Link<Mail>>;
  pass(link: string, mail: Mail): void;
}

/** Delivers messages to local consumers first, and binds those that exceed their windows to links. */
export class Dispatch {
  readonly #master: Master;
  /** Positions for which a `bind` is on its way into the log. */
  readonly #binding = new Set<number>();
  /** The next time at which a message may return to a broker on its path; Infinity if none waits for this. */
  nextMs: number = Infinity;

  constructor(master: Master) {
    this.#master = master;
  }

  applied(command: Command): void {
    if (command.type === 'bind' || command.type === 'bindTopic') this.#binding.delete(command.position);
  }

  /** The free part of the prefetch windows here, and the whole windows. Queues for replies have no limit. */
  localCapacity(queue: string): { readonly freeCapacity: number; readonly totalCapacity: number } {
    if (queue === this.#master.broker.replies) return { freeCapacity: Infinity, totalCapacity: 0 };
    let [freeCapacity, totalCapacity] = [0, 0];
    for (const consumer of this.#master.broker.consumers) {
      if (consumer.queue !== queue || consumer.gone) continue;
      freeCapacity += consumer.window - consumer.held.size;
      totalCapacity += consumer.window;
    }
    return { freeCapacity, totalCapacity };
  }

  run(nowMs: number): void {
    this.nextMs = Infinity;
    const { state, bugs } = this.#master.broker;
    for (const queue of state.queues.values()) {
      for (const stored of queue.values()) {
        const isFree = (!stored.bound || bugs.givesBound === true) && !this.#binding.has(stored.position);
        if (isFree && !this.#isHeld(stored)) this.#give(stored, nowMs);
      }
    }
    this.#forward(nowMs);
  }

  #isHeld({ position }: Stored): boolean {
    return this.#master.broker.consumers.some(({ held }) => held.has(position));
  }

  #give(stored: Stored, nowMs: number): void {
    const { broker } = this.#master;
    const { destination, colour } = stored.mail;
    // Without preferLocal, either a link or a local consumer gets the message, at random.
    const { network, world } = broker;
    if (!network.preferLocal && world.random.chance(0.5) && this.#bind(stored, nowMs)) return;
    for (const consumer of broker.consumers) {
      const takes = broker.judge.covers(consumer.queue, destination) && (consumer.selector ?? colour) === colour;
      if (!takes || consumer.gone || consumer.held.size >= consumer.window) continue;
      this.#deliver(consumer, stored);
      return;
    }
    this.#bind(stored, nowMs);
  }

  /** Returns false if the message stays here. */
  #bind({ mail, position, arrivedMs, bound }: Stored, nowMs: number): boolean {
    const { broker, routes, links } = this.#master;
    const { destination, path, colour } = mail;
    if (bound) return false;
    const selects = (selector: string): boolean => selector === colour;
    const choice = routes.routeQueueMessage({ destination, path, arrivedMs, bytes: 0, selects }, nowMs);
    if (choice === null) return false;
    if (typeof choice === 'number') {
      this.nextMs = Math.min(this.nextMs, choice);
      return false;
    }
    links.get(choice.link)!.reserve(choice.account, 0, nowMs);
    this.#binding.add(position);
    broker.propose({ type: 'bind', queue: destination, position, ...choice }, false);
    return true;
  }

  #deliver(consumer: Consumer, { mail, position }: Stored): void {
    const { broker } = this.#master;
    const { world, judge } = broker;
    consumer.held.add(position);
    const { state } = broker;
    world.after(world.random.between(0.5, 1.5) * consumer.workMs, () => {
      // The consumer has left, or the broker has been restored, so this delivery no longer counts.
      if (!consumer.held.has(position) || broker.state !== state) return;
      consumer.done.add(position);
      judge.consumed(mail, broker.name);
      broker.propose({ type: 'acknowledge', queue: mail.destination, position }, true);
    });
  }

  /** Delivers a non-persistent message of a topic here, and passes it on to other brokers that are reachable. */
  pass(mail: Mail): void {
    const { broker, routes } = this.#master;
    if (mail.to.some(([name]) => name === broker.name) || mail.hops === 0) broker.publish(mail);
    const others = mail.to.map(([name]) => name).filter((name) => name !== broker.name);
    const next = { ...mail, path: [...mail.path, broker.name], hops: mail.hops + 1 };
    const { nowMs } = broker.world;
    // It does not return to a broker on its path, since it would have to wait for that and is not stored.
    for (const [link, brokers] of routes.routeTopicMessage({ ...mail, arrivedMs: nowMs, bytes: 0 }, others, nowMs)
      .byLink)
      this.#master.pass(link, { ...next, to: mail.to.filter(([name]) => brokers.includes(name)) });
  }

  /** Topic messages on their way to other brokers. */
  #forward(nowMs: number): void {
    const { broker, routes, links } = this.#master;
    for (const { mail, position, arrivedMs, to } of broker.state.forwards.values()) {
      if (this.#binding.has(position)) continue;
      const ways = routes.routeTopicMessage({ ...mail, arrivedMs, bytes: 0 }, to.keys(), nowMs);
      this.nextMs = Math.min(this.nextMs, ways.nextMs);
      for (const [name, brokers] of ways.byLink) {
        links.get(name)!.reserve(null, 0, nowMs);
        this.#binding.add(position);
        broker.propose({ type: 'bindTopic', link: name, position, to: brokers }, false);
        // One link at a time, since each takes its part of the remaining brokers.
        break;
      }
    }
  }
}
