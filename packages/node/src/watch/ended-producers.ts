import type { SessionEndpoint, TrafficTime } from '@lockstep/core';
import { RecentMap } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';

import type { LocalConnection } from '../admin/client-service.ts';
import type { DestinationSender } from '../explain/types.ts';
import { SessionTraffic } from './session-traffic.ts';

/** Limits the producers that a node remembers. The one that has been silent longest makes room. */
const producersMax = 200;

interface EndedProducer extends Pick<LocalConnection, 'session' | 'client' | 'user'> {
  readonly host: string;
  readonly traffic: SessionTraffic;
}

/**
 * Counts the messages of connections that have ended, so that operators find a program that connects for each message,
 * or has left a full queue behind. Connections of one user from one machine count as one producer.
 */
export class EndedProducers {
  readonly #producers = new RecentMap<string, EndedProducer>(producersMax);

  add(session: SessionId, { client, user, host }: SessionEndpoint, sent: SessionTraffic, time: TrafficTime): void {
    const machine = client.replace(/:\d+$/, '');
    const key = JSON.stringify([machine, user, host]);
    const producer = this.#producers.get(key) ?? {
      session,
      client: machine,
      user,
      host,
      traffic: new SessionTraffic(),
    };
    producer.traffic.addReceived(sent, time);
    this.#producers.setNewest(key, producer);
  }

  /** Those that have sent to the destination, however long ago. */
  *sendersTo(destination: string): Generator<DestinationSender, void> {
    for (const { session, client, user, traffic } of this.#producers.values()) {
      const messages = traffic.countSentTo(destination);
      if (messages > 0) yield { session, client, ...(user && { user }), messages, isEnded: true };
    }
  }

  /** Lists those that have sent in the last seconds. `session` is the first of a producer's sessions. */
  list(time: TrafficTime): readonly LocalConnection[] {
    return [...this.#producers.values()].flatMap(({ traffic, ...producer }) => {
      const rates = traffic.rates(time);
      return rates.sendsTo.length === 0 ? [] : [{ ...producer, unsentBytes: 0, activity: { ...rates, isEnded: true } }];
    });
  }
}
