import { noConsumerAttributes } from '../../../src/index.ts';
import type { Effect, Request, Settlement } from '../../../src/index.ts';
import { Cluster } from '../cluster.ts';
import { bodyOf, newMessage, session as sessionId } from '../test-bench.ts';
import type { UnsentRequest } from '../test-bench.ts';
import { require } from '../violation.ts';
import { Model } from './model.ts';
import type { Copy, Held, Subscription, SubscribeOptions } from './model.ts';
import { DeliveryChecker } from './delivery-checker.ts';
import type { Delivery } from './delivery-checker.ts';
import { compareReplicas, listStored, restoreReplicas } from './replicas.ts';
import { dead, isTopic, policyOf, selects } from './rules.ts';
import type { Disturbance, SendStep, SettleStep, Step, SubscribeStep } from './steps.ts';

const options = {
  policyOf,
  hasQueueLimits: () => true,
  filterOf: (selector: string) => ({
    matches: (message: Delivery['message']) => selects(selector, bodyOf(message)),
  }),
};

const delayMs = 70;

function settlementOf({ number }: Subscription, outcome: SettleStep['outcome'], tags: readonly number[]): Settlement {
  const settlement = { subscription: number, outcome, tags };
  return outcome === 'delay' ? { ...settlement, delayMs } : settlement;
}

/** Runs steps on a cluster and on the model, one at a time, and compares them after each. */
export class Scenario {
  readonly #model = new Model();
  readonly #deliveryChecker = new DeliveryChecker(this.#model);
  readonly #cluster: Cluster;
  readonly #generations = [0, 0, 0, 0];
  readonly #begun = new Set<string>();
  /** The expected refusal, or null, of each request without a reply, by token. */
  readonly #asked = new Map<number, string | null>();
  /** The expected outcomes of the SENDs with keys, by token. */
  readonly #keyOutcomes = new Map<number, string>();
  #token = 0;
  #subscription = 0;
  #bodies = 0;
  #browsed: string[] | null = null;

  /** `firstPosition`: the first position of the log. */
  constructor(firstPosition: number) {
    this.#cluster = Cluster.started({ options, firstPosition, onEffects: (effects) => this.#take(effects) });
  }

  run(step: Step): void {
    this.#model.now = this.#cluster.nowMs;
    const { disturbed } = step;
    this.#model.isCut = disturbed !== null && disturbed.reached < 3 && step.do !== 'pass';
    this.#do(step);
    this.#rest(disturbed);
    this.#compare();
    if (step.do === 'restore') restoreReplicas(this.#cluster, step.slave);
    if (step.do === 'restore') this.#rest(null);
  }

  /** Ends all sessions, and compares the queues and replicas. */
  finish(): void {
    this.#cluster.pass(5000, () => this.#moment());
    this.#compare();
    for (const by of [0, 1, 2, 3]) this.#end(by, 'clean');
    this.#rest(null);
    this.#compare();
    compareReplicas(this.#cluster);
  }

  #do(step: Step): void {
    switch (step.do) {
      case 'send':
        return this.#send(step);
      case 'subscribe':
        return this.#subscribe(step);
      case 'settle':
        return this.#settle(step);
      case 'commit':
        return this.#commit(step);
      case 'unsubscribe': {
        const one = this.#subscriptionOf(step.by, step.which);
        if (one === undefined) return;
        this.#ask(step.by, { type: 'unsubscribe', session: sessionId(one.session), subscription: one.number });
        return this.#leave(one, false);
      }
      case 'endDurable':
        return this.#endDurable(step);
      case 'end':
        return this.#end(step.by, step.how);
      case 'browse':
        return this.#browse(step.by, step.queue);
      case 'pause':
        return this.#pause(step.queue);
      case 'pass':
        return this.#cluster.pass(step.ms, () => this.#moment());
      case 'restore':
    }
  }

  #rest(disturbed: Disturbance | null): void {
    if (disturbed !== null) {
      this.#disturb(disturbed);
      this.#model.masterChanged();
      this.#deliveryChecker.masterChanged();
    }
    this.#cluster.rest();
    this.#adoptOrder();
    require(this.#asked.size === 0, `no answer to ${[...this.#asked.keys()].join()}`);
  }

  /** Runs turns in which the master's messages reach only the first nodes, and then changes the master. */
  #disturb({ applied, reached, to, kept }: Disturbance): void {
    const cluster = this.#cluster;
    const unreached = cluster.nodes.slice(reached);
    for (const node of unreached) node.isDeaf = true;
    cluster.turn();
    for (let i = 0; i < applied && cluster.applyNext(); i++) cluster.turn();
    for (const node of unreached) node.isDeaf = false;
    cluster.changeMaster(to, kept);
  }

  #client(by: number): string {
    const name = `s${by}-${this.#generations[by]!}`;
    if (this.#begun.has(name)) return name;
    this.#begun.add(name);
    this.#ask(by, { type: 'claim', session: sessionId(name), clientId: `client${by}` });
    this.#ask(by, { type: 'registerOwner', session: sessionId(name), owner: name });
    this.#model.owners.add(name);
    // A change of master would end CONNECT without a session, so it is completed first.
    this.#cluster.rest();
    return name;
  }

  #ask(by: number, request: UnsentRequest, refusal: string | null = null): void {
    const token = ++this.#token;
    if (request.type !== 'endSession') this.#asked.set(token, refusal);
    this.#cluster.handle(by % 3, { ...request, token } as Request);
  }

  #message({ by, to, kind, ...sent }: SendStep) {
    this.#client(1);
    this.#client(0);
    const destination = to.replace(
      /temporary (\d)/,
      (_, owner) => `/remote-temp-queue/1.${this.#client(Number(owner))}`,
    );
    const isLimited = destination === '/queue/short' || destination === '/queue/last';
    const { persistence } = sent;
    const { priority, group, closes, ttlMs, delayMs } = { ...sent, ...(isLimited ? { ttlMs: 0 } : {}) };
    const body = `${++this.#bodies}${kind}`;
    const schedule = delayMs === 0 ? null : { delayMs, periodMs: 0, repeat: 0, cron: '' };
    const groupSequence = closes ? -1 : 0;
    const key = !isLimited && /^\/queue\/\w+$/.test(destination) ? sent.key : undefined;
    const message = newMessage(body, {
      priority,
      group,
      groupSequence,
      ttlMs,
      schedule,
      persistence,
      ...(key && { key }),
    });
    const model = { priority, group, closes, ttlMs, delayMs: schedule?.delayMs ?? 0, persistence, key };
    return { body, destination, message, model, by };
  }

  #send(step: SendStep): void {
    const { body, destination, message, model, by } = this.#message(step);
    const session = this.#client(by);
    const isFull = destination === '/queue/short' && this.#model.in(destination).length >= 3;
    this.#ask(by, { type: 'send', session: sessionId(session), destination, message }, isFull ? 'queue-full' : null);
    if (isFull) return this.#end(by, 'clean');
    if (model.key !== undefined) this.#keyOutcomes.set(this.#token, this.#model.outcomeOf(destination, model.key));
    this.#model.send(destination, body, model, { session, client: `client${by}` });
    for (const copy of this.#model.copies) if (copy.body === body) this.#deliveryChecker.moved.add(copy);
  }

  #subscribe({ by, to, ...asked }: SubscribeStep): void {
    const session = this.#client(by);
    const [, durableName = null, topic] = /^durable (.) (.*)$/.exec(to) ?? [];
    const destination = topic ?? (to === 'own' ? `/remote-temp-queue/1.${session}` : to);
    const { subscriptions, bindings } = this.#model;
    if (durableName !== null && subscriptions.some((one) => one.durableName === durableName)) return;
    const isOfTopic = destination.split(',').every(isTopic);
    // A consumer with a pattern may reach a new queue after others, so its priority cannot be checked.
    const isPlain = !isOfTopic && !/[*>]/.test(destination);
    const own: SubscribeOptions = {
      ...asked,
      parts: destination.split(','),
      durableName,
      noLocal: asked.noLocal && destination.includes('/topic/'),
      rank: isPlain ? asked.rank : 0,
      isExclusive: asked.isExclusive && isPlain,
      ackTimeoutMs: isOfTopic ? 0 : asked.ackTimeoutMs,
    };
    const virtual = /^\/queue\/Consumer\.A\.(.*)$/.exec(destination)?.[1];
    if (durableName !== null) {
      const notFrom = asked.noLocal ? `client${by}` : '';
      this.#bind({ queue: `/dsub/${durableName}`, topic: destination, selector: asked.selector, notFrom });
    } else if (virtual !== undefined && !bindings.some(({ queue }) => queue === destination)) {
      this.#bind({ queue: destination, topic: `/topic/${virtual}`, selector: '', notFrom: '' });
    }
    const number = ++this.#subscription;
    const { selector, rank: priority, isExclusive: exclusive, ackTimeoutMs, noLocal } = own;
    this.#ask(by, {
      type: 'subscribe',
      session: sessionId(session),
      subscription: number,
      destination,
      prefetchMessages: asked.prefetch,
      prefetchBytes: 1e9,
      attributes: { ...noConsumerAttributes, selector, priority, exclusive, ackTimeoutMs },
      options: { browser: false, noLocal, retroactive: false, durableName },
      acknowledges: true,
      isWorker: ackTimeoutMs > 0,
    });
    subscriptions.push({ ...own, session, number, held: [], waiting: [], timedOut: new Set() });
    for (const ownership of this.#model.ownerships.values()) ownership.canMove = true;
  }

  /** A binding with another topic or selector replaces the old one and its messages. */
  #bind(binding: Model['bindings'][number]): void {
    const old = this.#model.bindings.find(({ queue }) => queue === binding.queue);
    if (old !== undefined && JSON.stringify(old) === JSON.stringify(binding)) return;
    this.#unbind(binding.queue);
    this.#model.bindings.push(binding);
  }

  #unbind(queue: string): void {
    this.#model.bindings = this.#model.bindings.filter((one) => one.queue !== queue);
    this.#model.dropQueue(queue);
  }

  #endDurable({ by, name }: Extract<Step, { do: 'endDurable' }>): void {
    if (this.#model.subscriptions.some(({ durableName }) => durableName === name)) return;
    this.#ask(by, { type: 'endDurable', session: sessionId(this.#client(by)), durableName: name });
    this.#unbind(`/dsub/${name}`);
  }

  #subscriptionOf(by: number, which: number): Subscription | undefined {
    const session = this.#client(by);
    const own = this.#model.subscriptions.filter((one) => one.session === session);
    return own[which % Math.max(1, own.length)];
  }

  #settle({ by, which, first, count, outcome }: SettleStep): void {
    const one = this.#subscriptionOf(by, which);
    const held = one?.held.slice(first, first + count) ?? [];
    if (one === undefined || held.length === 0) return;
    const settlement = settlementOf(
      one,
      outcome,
      held.map(({ tag }) => tag),
    );
    this.#ask(by, { type: 'settle', session: sessionId(one.session), settlement });
    this.#settled(one, held, outcome);
  }

  #settled(one: Subscription, held: readonly Held[], outcome: SettleStep['outcome']): void {
    const timeout = this.#model.timeoutOf(one);
    const stored = this.#model.heldIn(one).filter((each) => held.includes(each));
    for (const { copy, position, isReported } of stored) {
      if (one.timedOut.delete(`${copy!.queue} ${position}`)) timeout.since = this.#model.now;
      if (isReported && copy!.queue !== timeout.oldest!.copy!.queue) timeout.since = this.#model.now;
      Object.assign(timeout, { hasSettledOthers: true, hangsOn: null });
      timeout.stalledIn.clear();
    }
    this.#endDeliveries(one, held, outcome);
    this.#model.timeoutOf(one);
  }

  #endDeliveries(one: Subscription, held: readonly Held[], outcome: SettleStep['outcome'] | 'return'): void {
    one.held = one.held.filter((each) => !held.includes(each));
    for (const each of held) {
      if (each.copy !== null) this.#deliveryChecker.moved.add(each.copy);
      const isBack = outcome === 'requeue' || outcome === 'delay';
      if (each.waited !== null && isBack) this.#model.giveBack(one, each.waited);
      this.#model.settle(each, outcome, delayMs);
    }
  }

  #commit({ sends, settled, stale }: Extract<Step, { do: 'commit' }>): void {
    const { by, which, first, count, outcome } = settled;
    const session = this.#client(by);
    const one = this.#subscriptionOf(by, which);
    const held = one?.held.slice(first, first + count) ?? [];
    // A settlement makes room before the log has the transaction. A message that the transaction replaces or removes may
    // be delivered in between, which the model cannot predict. Such a transaction therefore keeps existing messages.
    const makesRoom = one !== undefined && held.length > 0 && !this.#model.hasRoom(one, false);
    const messages = sends.map((each) => {
      const key = makesRoom && each.key !== undefined ? ({ ...each.key, action: 'keep' } as const) : each.key;
      return this.#message({ ...each, by, key });
    });
    // Topic messages are not stored, so a transaction with an unknown one is not refused.
    const isStale = stale && one !== undefined && (one.durableName !== null || !one.parts.some(isTopic));
    // A subscription to several queues has negative tags.
    const staleTag = /[,*>]/.test(one?.parts.join() ?? '') && one?.durableName === null ? -4711 : 4711;
    const tags = [...held.map(({ tag }) => tag), ...(isStale ? [staleTag] : [])];
    const settlements = one === undefined ? [] : [settlementOf(one, outcome, tags)];
    const toShort = messages.filter(({ destination }) => destination === '/queue/short').length;
    const short = this.#model.in('/queue/short');
    // The limit applies to the net effect of the transaction.
    const removed = outcome === 'ack' || outcome === 'discard' ? held.filter(({ copy }) => short.includes(copy!)) : [];
    const growth = toShort - removed.length;
    const isFull = growth > 0 && short.length + growth > 3;
    const refusal = isStale ? 'no-such-message' : isFull ? 'queue-full' : null;
    const bodies = messages.map(({ destination, message }) => ({ destination, message }));
    this.#ask(by, { type: 'commit', session: sessionId(session), sends: bodies, settlements }, refusal);
    if (refusal !== null) {
      // Topic messages are settled even if the transaction is refused.
      const ofTopics = held.filter(({ copy }) => copy === null);
      if (one !== undefined) this.#endDeliveries(one, ofTopics, outcome);
      return this.#end(by, 'clean');
    }
    if (one !== undefined) this.#settled(one, held, outcome);
    for (const { destination, body, model } of messages) {
      this.#model.send(destination, body, model, { session, client: `client${by}` });
      for (const copy of this.#model.copies) if (copy.body === body) this.#deliveryChecker.moved.add(copy);
    }
  }

  #leave(one: Subscription, isLost: boolean): void {
    for (const { copy } of one.held) if (copy !== null) this.#deliveryChecker.moved.add(copy);
    this.#model.leave(one, isLost);
  }

  #end(by: number, wanted: 'clean' | 'lost'): void {
    const session = this.#client(by);
    const own = this.#model.subscriptions.filter((one) => one.session === session);
    // After a timeout, the model does not know which message of several queues was redelivered first.
    const isUnsure = own.some(({ parts, ackTimeoutMs }) => ackTimeoutMs > 0 && /[,*>]/.test(parts.join()));
    const how = isUnsure ? 'clean' : wanted;
    // Earlier requests of the session get their replies first.
    this.#cluster.rest();
    this.#ask(by, { type: 'endSession', session: sessionId(session), how });
    for (const one of own) this.#leave(one, how === 'lost');
    this.#model.owners.delete(session);
    this.#model.dropQueue(`/remote-temp-queue/1.${session}`);
    this.#generations[by]!++;
  }

  #browse(by: number, queue: string): void {
    const session = sessionId(this.#client(by));
    const subscription = ++this.#subscription;
    this.#browsed = [];
    const windows = { prefetchMessages: 1e6, prefetchBytes: 1e9, attributes: null };
    const browser = { browser: true, noLocal: false, retroactive: false, durableName: null };
    this.#ask(by, { type: 'subscribe', session, subscription, destination: queue, ...windows, options: browser });
    this.#cluster.rest();
    const { now } = this.#model;
    const there = this.#model.in(queue).filter((copy) => !this.#model.isExpired(copy) && !copy.isOutdated);
    const expected = there.filter(({ notBefore, expiresAt }) => notBefore <= now && expiresAt > now);
    const seen = this.#browsed;
    this.#browsed = null;
    require(seen.join() ===
      [...expected.map(({ body }) => body), 'end'].join(), `browsing ${queue} returned ${seen.join()}`);
    this.#ask(by, { type: 'unsubscribe', session, subscription });
  }

  #pause(queue: string): void {
    const isPaused = this.#model.paused.has(queue);
    this.#cluster.master.broker.master!.queueAdmin!.pause(queue, !isPaused);
    if (isPaused) this.#model.paused.delete(queue);
    this.#cluster.rest();
    if (!isPaused) this.#model.paused.add(queue);
  }

  /** Time has passed: sends delayed topic messages, and applies acknowledgement timeouts. */
  #moment(): void {
    this.#deliveryChecker.checkChoices();
    const { subscriptions } = this.#model;
    this.#model.now = this.#cluster.nowMs;
    const before = new Set(this.#model.copies);
    this.#model.sendDue();
    for (const copy of this.#model.copies) if (!before.has(copy)) this.#deliveryChecker.moved.add(copy);
    // The timeouts of one moment are decided before any of them takes effect.
    const places = new Map(this.#model.copies.map((copy) => [copy, copy.queue]));
    for (const one of subscriptions) if (one.ackTimeoutMs > 0) this.#applyTimeout(one, places);
  }

  #applyTimeout(one: Subscription, places: ReadonlyMap<Copy, string>): void {
    const model = this.#model;
    const timeout = model.timeoutOf(one);
    const { oldest, since, hangsOn } = timeout;
    const hasSettledOthers = timeout.hasSettledOthers && oldest?.isKept !== true;
    if (oldest === undefined || since + one.ackTimeoutMs > model.now) return;
    const first = { copy: oldest.copy!, queue: oldest.copy!.queue };
    const stillHangs =
      hangsOn !== null && places.get(hangsOn.copy) === hangsOn.queue && hangsOn.copy.expiresAt > model.now;
    const culprit = stillHangs ? hangsOn : first;
    const all = model.heldIn(one);
    if (hangsOn !== null && all.length > 1 && all.every(({ copy }) => !model.hasRival(one, copy!.queue))) {
      for (const held of all) held.isKept = true;
      this.#countAgain(one, culprit.copy, culprit.queue);
      return void Object.assign(model.timeoutOf(one), { hangsOn: culprit, since: model.now });
    }
    const isTest = hangsOn !== null && !first.copy.had && model.healthyRivals(one, first.queue).length > 0;
    const { group, ownership } = first.copy;
    const job = group === '' ? [oldest] : model.heldIn(one, first.queue).filter(({ copy }) => copy!.group === group);
    if (hasSettledOthers && group !== '') ownership!.canMove = true;
    for (const held of hasSettledOthers ? job : all) {
      const { queue } = held.copy!;
      one.timedOut.add(`${queue} ${held.position}`);
      this.#endDeliveries(one, [held], held.copy === culprit.copy && !isTest ? 'requeue' : 'return');
      if (hasSettledOthers) continue;
      timeout.stalledIn.add(queue);
      this.#deliveryChecker.stalled(one, queue);
    }
    model.timeoutOf(one).hangsOn = hasSettledOthers ? null : culprit;
  }

  /**
   * Applies a further timeout of a subscription without rivals. The timeout counts against the message that the
   * subscription hangs on, and returns no other message.
   */
  #countAgain(one: Subscription, copy: Copy, queue: string): void {
    const model = this.#model;
    const held = one.held.find((each) => each.copy === copy);
    if (held !== undefined) {
      one.timedOut.add(`${queue} ${held.position}`);
      this.#endDeliveries(one, [held], 'requeue');
    } else if (model.mayGet(one, copy) && !model.hasRival(one, queue)) {
      copy.holder = one;
      this.#endDeliveries(one, [{ tag: 0, position: 0, body: copy.body, copy, waited: null }], 'requeue');
    }
  }

  /** The order of deliveries from different queues is the master's choice, which decides what times out first. */
  #adoptOrder(): void {
    const { queues } = this.#cluster.master.broker.replica.state;
    const numberOf = ({ copy, position }: Held): number => {
      const list = queues.get(copy?.queue ?? '')?.list;
      return list?.find(position) === true ? list.deliveryNumber : 0;
    };
    for (const one of this.#model.subscriptions.filter(({ ackTimeoutMs }) => ackTimeoutMs > 0)) {
      const stored = this.#model.heldIn(one);
      const places = stored.toSorted((a, b) => numberOf(a) - numberOf(b)).map(({ copy }) => copy!.queue);
      const next = (queue?: string): Held =>
        stored.splice(
          stored.findIndex(({ copy }) => copy!.queue === queue),
          1,
        )[0]!;
      one.held = one.held.map((held) => (this.#model.heldIn(one).includes(held) ? next(places.shift()) : held));
      this.#model.timeoutOf(one);
    }
  }

  #take(effects: readonly Effect[]): void {
    const deliveries: Delivery[] = [];
    for (const effect of effects) {
      require(effect.type !== 'closeSession', 'a session was closed');
      if (effect.type === 'reply') {
        const expected = this.#asked.get(effect.token);
        require(expected !== undefined, `${effect.token} is answered twice`);
        const code = effect.refusal?.code ?? null;
        require(code === expected, `${effect.token} is answered with ${code}, not ${expected}`);
        const outcome = this.#keyOutcomes.get(effect.token);
        require(outcome === undefined || effect.key?.outcome === outcome, `${effect.token} is not ${outcome}`);
        this.#asked.delete(effect.token);
      }
      if (effect.type === 'browsed') this.#browsed!.push('end');
      if (effect.type !== 'deliver') continue;
      if (this.#browsed !== null && effect.subscription === this.#subscription) {
        this.#browsed.push(bodyOf(effect.message));
      } else deliveries.push(effect);
    }
    this.#deliveryChecker.checkDeliveries(deliveries);
  }

  /** Compares the queues with those of the model. */
  #compare(): void {
    this.#deliveryChecker.checkChoices();
    const stored = listStored(this.#cluster).filter(({ body }) => !this.#model.mayLinger(body));
    const isThere = (copy: Copy): boolean =>
      stored.some(({ queue, body }) => queue === copy.queue && body === copy.body);
    const { copies } = this.#model;
    for (const copy of copies) if (this.#model.isExpired(copy) && !isThere(copy)) this.#model.expire(copy);
    const dropped = this.#model.in('/queue/last').filter((copy) => !isThere(copy));
    for (const copy of dropped) {
      const left = this.#model.in('/queue/last').filter((one) => !dropped.includes(one));
      require(copy.holder === null && left.length >= 3, `${copy.body} was dropped`);
      require(left.every(
        ({ holder, order }) => holder !== null || order > copy.order,
      ), `${copy.body} is not the oldest`);
      const held = { tag: 0, position: 0, body: '', copy: Object.assign(copy, { holder: {} }), waited: null };
      this.#model.settle(held, 'discard', 0);
    }
    const found = stored.map(({ queue, body, count }) => `${queue} ${body} #${queue === dead ? 0 : count}`).sort();
    const expected = this.#model.copies
      .map(({ queue, body, count }) => `${queue} ${body} #${queue === dead ? 0 : count}`)
      .sort();
    require(found.join() === expected.join(), `the queues contain ${found.join()}, not ${expected.join()}`);
    this.#deliveryChecker.checkWaiting();
  }
}
