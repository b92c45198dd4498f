import { virtualTopicOf } from '@lockstep/kernel';
import { hasInnerMultiLevelWildcard } from '../../model/destinations/destination-pattern.ts';
import type { Queue } from '../../state/queues/queue.ts';
import type { Collector, Declaration } from '../../model/declarations.ts';
import { declarationKey, isSameDeclaration } from '../../model/declaration-encoding.ts';
import type { DeclarationChanges } from '../declarations/declaration-changes.ts';
import type { MasterPorts } from '../master-ports.ts';

/** Collectors that are changed before the master waits for the log. */
const changedAtOnceMax = 1000;

/**
 * A *collector* is a declaration that a queue gets the messages of a topic because the queue's policy lists that topic
 * in `topics`. This class makes the collectors in the log equal to those of the policies. A queue keeps its messages
 * when it stops collecting a topic. The class also binds the queue of a virtual topic when that queue has messages and
 * its policy has `collectVirtualTopic`.
 */
export class TopicCollectors {
  readonly #ports: MasterPorts;
  readonly #changes: DeclarationChanges;
  #mayDifferFromPolicies = true;
  /**
   * The key of the last proposed change. The log applies changes in order, so none of this class is in flight once that
   * one is applied.
   */
  #lastChanged = '';
  /** Queues of virtual topics that wait for their binding. */
  readonly #unbound = new Set<string>();

  constructor(ports: MasterPorts, changes: DeclarationChanges) {
    this.#ports = ports;
    this.#changes = changes;
  }

  handlePolicyChange(): void {
    this.#mayDifferFromPolicies = true;
    this.#ports.scheduler.wake(this);
  }

  get hasWork(): boolean {
    return this.#mayDifferFromPolicies || this.#unbound.size > 0;
  }

  flush(): void {
    this.update();
  }

  /** Continues the changes. False: the log still lacks some of the changes, and topic messages must wait. */
  update(): boolean {
    return (
      (!this.#mayDifferFromPolicies || this.#updateCollectors()) &&
      (this.#unbound.size === 0 || this.#bindVirtualQueues())
    );
  }

  /**
   * The queue of a virtual topic has got messages. It needs a binding if its policy asks for one, unless a declaration
   * already `keeps` it in existence: a binding or another declaration of the queue, a collector, or a stream.
   */
  handleVirtualQueueFilled({ name }: Queue): void {
    const { state, options, scheduler } = this.#ports;
    if (state.declarations.keeps(name) || !options.policyOf(name).collectVirtualTopic) return;
    this.#unbound.add(name);
    scheduler.wake(this);
  }

  /**
   * Gives each queue in `#unbound` the binding that its first consumer would request. True: all are proposed.
   *
   * The queue of a *virtual topic* has a name that says to which topic it belongs, as in ActiveMQ's
   * `Consumer.A.VirtualTopic.T`.
   */
  #bindVirtualQueues(): boolean {
    if (this.#changes.isInFlight(this.#lastChanged)) return false;
    let count = 0;
    for (const queue of this.#unbound) {
      const topic = virtualTopicOf(queue)!;
      const isBound = this.#ports.state.declarations.keeps(queue) || this.#changes.isInFlight(queue);
      if (!isBound && !hasInnerMultiLevelWildcard(topic)) {
        const binding: Declaration = { kind: 'binding', queue, topic, selector: '', notFrom: '' };
        if (++count > changedAtOnceMax || !this.#changes.declare(binding)) return false;
        this.#lastChanged = queue;
      }
      this.#unbound.delete(queue);
    }
    return true;
  }

  /**
   * Returns the declaration of a collector, with the time to live of its queue's policy. The queue of a virtual topic
   * gets no time to live. A consumer can bind such a queue too, that binding has no time to live, and the queue must
   * behave the same in both cases.
   */
  #declarationOf({ queue, topic, selector }: Collector): Declaration {
    const { options } = this.#ports;
    const { timeToLive } = options.policyOf(queue);
    const expires = timeToLive !== Infinity && virtualTopicOf(queue) === null;
    return { kind: 'collector', queue, topic, selector, ...(expires && { timeToLiveMs: timeToLive }) };
  }

  /** Proposes the next changes. True: the log has the collectors of the policies. */
  #updateCollectors(): boolean {
    if (this.#changes.isInFlight(this.#lastChanged)) return false;
    const wanted = new Map<string, Declaration>();
    for (const one of this.#ports.options.collectors()) {
      const collector = this.#declarationOf(one);
      wanted.set(declarationKey(collector), collector);
    }
    const { declarations } = this.#ports.state;
    const changes: (readonly [key: string, propose: () => boolean])[] = [];
    for (const [key, collector] of wanted) {
      const stored = declarations.get(key);
      if (stored === undefined || !isSameDeclaration(stored, collector))
        changes.push([key, () => this.#changes.declare(collector)]);
    }
    for (const stored of [...declarations.collectors.values()].flatMap((ofQueue) => [...ofQueue]))
      if (!wanted.has(stored.key)) changes.push([stored.key, () => this.#changes.remove(stored)]);
    for (const [key, propose] of changes.slice(0, changedAtOnceMax)) {
      if (!propose()) break;
      this.#lastChanged = key;
    }
    this.#mayDifferFromPolicies = changes.length > 0;
    if (this.#mayDifferFromPolicies) return false;
    // The collectors are complete. A queue that already has messages causes no `handleVirtualQueueFilled`, but may need
    // a binding now: its policy may be new, it may have lost its collector, or an earlier master may have left it
    // unbound.
    for (const queue of this.#ports.state.queues.values())
      if (queue.isOfVirtualTopic && queue.list.length > 0) this.handleVirtualQueueFilled(queue);
    return true;
  }
}
