import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';
import type { Effect } from '../../../src/index.ts';
import { filterOf } from '../../support/selecting.ts';
import { Bench, bodyOf, end, everywhere, send, settle, subscribe, unsubscribe } from '../../support/test-bench.ts';

const queue = '/queue/q';

interface Known {
  readonly body: string;
  readonly group: string;
  readonly priority: number;
  holder: string | null;
  count: number;
  /** The number of its last delivery. 0: it has not been delivered. */
  lastDelivery: number;
  /** The message was returned, or may have been delivered before. */
  redelivered: boolean;
}

interface Client {
  readonly selector: string;
  readonly prefetch: number;
  readonly priority: number;
}

type Step =
  | { readonly do: 'send'; readonly group: string; readonly kind: string; readonly priority: number }
  | ({ readonly do: 'subscribe'; readonly who: number } & Client)
  | { readonly do: 'leave'; readonly who: number; readonly how: 'unsubscribe' | 'clean' | 'lost' }
  | { readonly do: 'settle'; readonly who: number; readonly which: number; readonly outcome: 'ack' | 'requeue' }
  | { readonly do: 'changeMaster' };

/** Keeps track of all messages and their consumers, and checks each delivery. */
class DeliveryModel {
  readonly #bench = new Bench({ filterOf, ...everywhere({ maxDeliveries: Infinity }) });
  readonly #messages = new Map<number, Known>();
  readonly #clients = new Map<string, Client>();
  #sessions = 0;
  readonly #names = new Map<number, string>();
  #sent = 0;
  #deliveries = 0;
  /** The latest first delivery, by group and priority. Without selectors, first deliveries of a group are in order. */
  readonly #latest = new Map<string, number>();
  readonly #isOrdered: boolean;
  readonly #closes: boolean;
  /** Requeued, and not back in its queue yet. */
  #returning: Known | null = null;

  /** `isOrdered`: no consumer has a selector. `closes`: every third message closes its group, so that the next one can go to another consumer. */
  constructor(isOrdered: boolean, closes: boolean) {
    this.#isOrdered = isOrdered;
    this.#closes = closes;
  }

  step(step: Step): void {
    this.#bench.now += 10;
    switch (step.do) {
      case 'send':
        return this.#send(step);
      case 'subscribe':
        return this.#subscribe(step);
      case 'leave':
        return this.#leave(step.who, step.how);
      case 'settle':
        return this.#settle(step);
      case 'changeMaster':
        this.#check([...this.#bench.changeMaster(), ...this.#bench.rest()]);
    }
  }

  /** Acknowledges all deliveries. No consumer may select a message that is left. */
  drain(): void {
    for (let quiet = false; !quiet;) {
      quiet = true;
      for (const [who] of this.#clients) {
        const held = this.#heldBy(who);
        if (held.length === 0) continue;
        quiet = false;
        this.#acknowledge(who, held);
      }
    }
    for (const [position, message] of this.#messages) {
      for (const [who, client] of this.#clients) {
        require(!selects(client, message), `${position} ${message.body} is left, and ${who} selects it`);
      }
    }
    const { depth } = this.#bench.broker.status.describeQueue(queue);
    require(depth === this.#messages.size, `${depth} messages are left, not ${this.#messages.size}`);
  }

  #send({ group, kind, priority }: Extract<Step, { do: 'send' }>): void {
    const body = `${group}${kind}${++this.#sent}`;
    const groupSequence = this.#closes && this.#sent % 3 === 0 ? -1 : 0;
    const attributes = { group, groupSequence, priority };
    const effects = this.#bench.ask(send('p', queue, body, attributes));
    const { position } = this.#bench.log.commands.at(-1)!;
    const known = { body, group, priority, holder: null, count: 0, lastDelivery: 0, redelivered: false };
    this.#messages.set(position, known);
    this.#check([...effects, ...this.#bench.rest()]);
  }

  #subscribe({ who, selector, prefetch, priority }: Extract<Step, { do: 'subscribe' }>): void {
    if (this.#names.has(who)) return;
    const name = `c${++this.#sessions}`;
    this.#names.set(who, name);
    this.#clients.set(name, { selector: this.#isOrdered ? '' : selector, prefetch, priority });
    const attributes = { selector: this.#isOrdered ? '' : selector, priority };
    this.#check(this.#bench.do(subscribe(name, 1, queue, prefetch, 1e6, attributes)));
  }

  #leave(who: number, how: 'unsubscribe' | 'clean' | 'lost'): void {
    const name = this.#names.get(who);
    if (name === undefined) return;
    this.#names.delete(who);
    this.#clients.delete(name);
    const held = this.#heldBy(name);
    for (const [i, position] of held.entries()) {
      const message = this.#messages.get(position)!;
      if (i === 0 && how === 'lost') message.count++;
      message.redelivered = true;
    }
    const early = this.#bench.ask(how === 'unsubscribe' ? unsubscribe(name, 1) : end(name, how));
    // The messages of the leaving consumer are not returned yet. Until they are, no other consumer may get their
    // groups.
    this.#check(early);
    for (const position of held) this.#messages.get(position)!.holder = null;
    this.#check(this.#bench.rest());
  }

  #settle({ who, which, outcome }: Extract<Step, { do: 'settle' }>): void {
    const name = this.#names.get(who);
    const held = name === undefined ? [] : this.#heldBy(name);
    if (name === undefined || held.length === 0) return;
    const position = held[which % held.length]!;
    if (outcome === 'ack') return this.#acknowledge(name, [position]);
    const message = this.#messages.get(position)!;
    this.#returning = message;
    this.#check(this.#bench.ask(settle(name, 1, 'requeue', [position])));
    this.#returning = null;
    message.holder = null;
    message.redelivered = true;
    message.count++;
    this.#check(this.#bench.rest());
  }

  #acknowledge(who: string, positions: readonly number[]): void {
    this.#check(this.#bench.ask(settle(who, 1, 'ack', positions)));
    for (const position of positions) this.#messages.delete(position);
    this.#check(this.#bench.rest());
  }

  /** The oldest delivery first. */
  #heldBy(who: string): number[] {
    const held = [...this.#messages].filter(([, { holder }]) => holder === who);
    return held.sort(([, one], [, other]) => one.lastDelivery - other.lastDelivery).map(([position]) => position);
  }

  #check(effects: readonly Effect[]): void {
    for (const effect of effects) if (effect.type === 'deliver') this.#checkDelivery(effect);
    this.#checkWaiting();
  }

  #checkDelivery({ session, tag, message: { body }, ...delivery }: Extract<Effect, { type: 'deliver' }>): void {
    const who: string = session;
    const message = this.#messages.get(tag);
    const what = `${tag} to ${who}`;
    if (message === undefined) throw new Error(`${what}: it was settled`);
    require(bodyOf({ body } as Parameters<typeof bodyOf>[0]) === message.body, `${what}: its body is wrong`);
    require(message.holder === null, `${what}: ${message.holder} holds it`);
    require(selects(this.#clients.get(who)!, message), `${what}: the selector does not match`);
    require(delivery.redelivered === message.redelivered, `${what}: its redelivered mark is wrong`);
    require(delivery.deliveryCount === message.count + 1, `${what}: its delivery count is wrong`);
    for (const [position, other] of this.#messages) {
      const isSame = message.group !== '' && other.group === message.group && !this.#closes;
      require(!isSame || other.holder === null || other.holder === who, `${what}: ${other.holder} holds ${position}`);
    }
    const isBehind = message.group !== '' && this.#returning?.group === message.group;
    require(!isBehind, `${what}: a message of its group is not returned yet`);
    const key = `${message.group} ${message.priority}`;
    if (message.group !== '' && this.#isOrdered && message.lastDelivery === 0) {
      require(tag > (this.#latest.get(key) ?? 0), `${what}: a later message of its group was delivered before`);
      this.#latest.set(key, tag);
    }
    message.lastDelivery = ++this.#deliveries;
    message.holder = who;
  }

  /** No message without a group waits while a consumer that selects it has room. */
  #checkWaiting(): void {
    for (const [who, client] of this.#clients) {
      if (this.#heldBy(who).length >= client.prefetch || this.#bench.applied < this.#bench.log.commands.length)
        continue;
      for (const [position, message] of this.#messages) {
        const isFree = message.holder === null && message.group === '';
        require(!isFree || !selects(client, message), `${position} waits, and ${who} has room`);
      }
    }
  }
}

function selects({ selector }: Client, { body, redelivered, count }: Known): boolean {
  return new RegExp(selector).test(`${body}${redelivered ? '!' : ''}#${count + 1}`);
}

function require(is: boolean, otherwise: string): void {
  if (!is) throw new Error(otherwise);
}

const who = fc.integer({ min: 0, max: 3 });
const steps = fc.array(
  fc.oneof(
    {
      weight: 6,
      arbitrary: fc.record({
        do: fc.constant('send' as const),
        group: fc.constantFrom('', 'a', 'b', 'c', 'd'),
        kind: fc.constantFrom('0', '1'),
        priority: fc.constantFrom(4, 4, 4, 9),
      }),
    },
    {
      weight: 2,
      arbitrary: fc.record({
        do: fc.constant('subscribe' as const),
        who,
        selector: fc.constantFrom('', '', '^.?0', '^.?1', '^0', '^1', '^.0', '^.1', '!', '#1', 'z'),
        prefetch: fc.integer({ min: 1, max: 4 }),
        priority: fc.constantFrom(0, 0, 1),
      }),
    },
    {
      weight: 1,
      arbitrary: fc.record({
        do: fc.constant('leave' as const),
        who,
        how: fc.constantFrom('unsubscribe' as const, 'clean' as const, 'lost' as const),
      }),
    },
    {
      weight: 6,
      arbitrary: fc.record({
        do: fc.constant('settle' as const),
        who,
        which: fc.nat(4),
        outcome: fc.constantFrom('ack' as const, 'ack' as const, 'requeue' as const),
      }),
    },
    { weight: 1, arbitrary: fc.record({ do: fc.constant('changeMaster' as const) }) },
  ),
  { minLength: 10, maxLength: 100, size: 'max' },
);

for (const [what, isOrdered, closes] of [
  ['groups', true, false],
  ['groups and selectors', false, false],
  ['closed groups and selectors', false, true],
] as const) {
  t.test(`random consumers with ${what} get only the deliveries that a model allows`, async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const model = new DeliveryModel(isOrdered, closes);
        for (const step of all) model.step(step);
        model.drain();
      }),
      { numRuns: isShortRun ? 60 : 400 },
    );
  });
}
