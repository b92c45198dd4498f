import type { ForwardedMessage, SeriesId } from '@lockstep/core';
import type { LinkMessage } from '@lockstep/federation';
import type { Clock } from '@lockstep/kernel';

type Locating = Extract<LinkMessage<ForwardedMessage>, { readonly type: 'locate' | 'located' }>;

export interface MessageLocatorPorts {
  readonly clock: Pick<Clock, 'setTimer'>;
  /** This broker's id of a message that the remote broker has transferred; null: unknown or forgotten. */
  readonly idOf: (series: SeriesId, number: number) => number | null;
  /** Sends over that link at once. */
  readonly send: (link: string, message: Locating) => void;
}

interface Question {
  readonly link: string;
  readonly series: SeriesId;
  readonly number: number;
  readonly answer: (id: number | null) => void;
}

/**
 * How long the remote broker may take to reply. An operator's `explain` waits for the reply, and the master must answer
 * that request within 3 s.
 */
const timeoutMs = 1000;

/**
 * Lets `lockstep explain` follow a message over a link. Each broker gives a message its own id. The two brokers share
 * only the message's `number` in a *series*, the consecutive numbers of a link's messages. This class asks the remote
 * broker for the id that belongs to a number, and answers such questions from remote brokers.
 *
 * Invariant: each question gets one answer, from the reply, the timeout or the end of the connection.
 */
export class MessageLocator {
  readonly #ports: MessageLocatorPorts;
  /** Links whose remote broker has sent its hello. */
  readonly #connectedLinks = new Set<string>();
  readonly #questions = new Set<Question>();

  constructor(ports: MessageLocatorPorts) {
    this.#ports = ports;
  }

  handleHello(link: string): void {
    this.#connectedLinks.add(link);
  }

  handleDisconnect(link: string): void {
    this.#connectedLinks.delete(link);
    for (const question of this.#questions) if (question.link === link) question.answer(null);
  }

  handleMessage(link: string, message: Locating): void {
    const { series, number } = message;
    if (message.type === 'locate') {
      this.#ports.send(link, { type: 'located', series, number, id: this.#ports.idOf(series, number) });
      return;
    }
    for (const question of this.#questions) {
      // `opened` tells the series of one link apart.
      const isAnswer = question.link === link && question.number === number && question.series.opened === series.opened;
      if (isAnswer) question.answer(message.id);
    }
  }

  /**
   * The id of a message at the broker that has stored it; null: that broker can't be asked now, or does not know the
   * message.
   */
  locate(link: string, series: SeriesId, number: number): Promise<number | null> {
    if (!this.#connectedLinks.has(link)) return Promise.resolve(null);
    return new Promise((resolve) => {
      const timer = this.#ports.clock.setTimer(timeoutMs, () => question.answer(null));
      const question: Question = {
        link,
        series,
        number,
        answer: (id) => {
          timer.cancel();
          this.#questions.delete(question);
          resolve(id);
        },
      };
      this.#questions.add(question);
      this.#ports.send(link, { type: 'locate', series, number });
    });
  }
}
