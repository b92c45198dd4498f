import type { AdvisoryEvent, Broker, BrokerEffect } from '@lockstep/core';
import type { Logger } from '@lockstep/kernel';

import type { ClientSessions } from './client-sessions.ts';
import type { SessionOutbox } from './session-outbox.ts';
import { logSlowSubscriber } from './slow-subscriber.ts';
import { StoredDeliveries } from './stored-deliveries.ts';
import type { DeliveryRecordSource, StoredDeliveriesOptions } from './stored-deliveries.ts';
import type { Traffic } from './watch/traffic.ts';

export interface EffectDeliveryParts {
  readonly broker: Broker;
  readonly records: () => DeliveryRecordSource;
  readonly log: Logger;
  readonly sessions: ClientSessions;
  readonly traffic: Traffic;
  readonly publishAdvisory: (event: AdvisoryEvent) => void;
  /** Requests a turn. */
  readonly wake: () => void;
}

/**
 * Delivers the broker's effects to the sessions, with message bodies from the log. Each session writes once per turn.
 */
export class EffectDelivery {
  readonly #parts: EffectDeliveryParts;
  readonly #deliveries: StoredDeliveries;
  readonly #outboxesToFlush = new Set<SessionOutbox>();

  constructor(parts: EffectDeliveryParts, options?: StoredDeliveriesOptions) {
    this.#parts = parts;
    const { broker, records, log, traffic, wake } = parts;
    this.#deliveries = new StoredDeliveries(
      {
        ...{ records, log, wake },
        confirmDelivery: (delivery, record) => broker.edge.confirmDelivery(delivery, record),
        handleUndeliverable: (delivery) => broker.edge.handleUndeliverable(delivery),
        passEffect: (outbox, effect) => {
          outbox.endpoint.handleEffect(effect);
          traffic.countEffect(outbox, effect);
        },
        onDelivered: (outbox) => this.#outboxesToFlush.add(outbox),
      },
      options,
    );
  }

  /** The sessions may produce new effects in response. */
  deliver(effects: readonly BrokerEffect[]): void {
    for (const effect of effects) this.#deliverOne(effect);
    this.#deliveries.advance();
  }

  /** Lets the sessions write their output. */
  flush(): void {
    for (const outbox of this.#outboxesToFlush) {
      outbox.endpoint.flush();
      this.#deliveries.handleOutputSent(outbox);
    }
    this.#outboxesToFlush.clear();
  }

  /** The client has received part of its output, so more messages may fit. */
  handleOutputSent(outbox: SessionOutbox): void {
    this.#deliveries.handleOutputSent(outbox);
  }

  /** Discards the undelivered effects of a session that has ended. */
  removeSession(outbox: SessionOutbox): void {
    this.#deliveries.removeSession(outbox);
  }

  #deliverOne(effect: BrokerEffect): void {
    const { sessions, log, publishAdvisory } = this.#parts;
    const outbox = sessions.outboxes.get(effect.session);
    if (effect.type === 'slowSubscriber') {
      logSlowSubscriber(log, effect, outbox?.endpoint.client);
      const { session, subscription, destination, whenSlow, waitingBytes, droppedMessages } = effect;
      const details = { session, subscription, whenSlow, waitingBytes, droppedMessages };
      return publishAdvisory({ kind: 'SlowConsumer', destination, details });
    }
    // The session ended before the effect reached it.
    if (outbox === undefined) return;
    if (effect.type !== 'closeSession' && effect.type !== 'abandonSession') {
      return this.#deliveries.deliver(outbox, effect);
    }
    // The session is over. Deliveries that it has not received yet have returned to their queues.
    sessions.remove(effect.session);
    if (effect.type === 'abandonSession') return outbox.endpoint.abandon();
    outbox.endpoint.handleEffect(effect);
    this.#outboxesToFlush.add(outbox);
  }
}
