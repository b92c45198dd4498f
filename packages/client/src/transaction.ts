import { checkOptions } from './check-arguments.ts';
import { StompClientError } from './connection/client-error.ts';
import { IncomingMessage } from './incoming-message.ts';
import type { NackOptions, ReceivedMessage } from './api/receiving.ts';
import type { MessageContent, SendOptions } from './api/sending.ts';
import type { ClientTransaction } from './api/stomp-client.ts';
import type { HeaderList, OutgoingFrame } from './connection/client-connection.ts';

/** An acknowledgement. Its frame depends on the connection that the transaction is committed over. */
export interface PendingSettlement {
  readonly message: IncomingMessage;
  readonly command: 'ACK' | 'NACK';
  readonly headers: HeaderList;
}

export interface TransactionPorts {
  frameFor(destination: string, body: unknown, options: SendOptions): OutgoingFrame;
  commit(steps: readonly TransactionStep[]): Promise<void>;
}

export type TransactionStep = OutgoingFrame | PendingSettlement;

/** Collects the frames of a transaction until `commit`. */
export class PendingTransaction implements ClientTransaction {
  readonly #ports: TransactionPorts;
  #steps: TransactionStep[] | null = [];

  constructor(ports: TransactionPorts) {
    this.#ports = ports;
  }

  send(destination: string, body: MessageContent | object, options: SendOptions = {}): void {
    checkOptions('send', options);
    this.#openSteps().push(this.#ports.frameFor(destination, body, options));
  }

  ack(message: ReceivedMessage): void {
    this.#openSteps().push({ message: enlist(message), command: 'ACK', headers: [] });
  }

  nack(message: ReceivedMessage, options: NackOptions = {}): void {
    const steps = this.#openSteps();
    // Such a NACK settles nothing, and the broker obeys it at once even in a transaction.
    if (message instanceof IncomingMessage && message.isKeptBy(options))
      return void message.nack(options).catch(() => {});
    const incoming = enlist(message);
    steps.push({ message: incoming, command: 'NACK', headers: incoming.rejectionHeaders(options) });
  }

  async commit(): Promise<void> {
    const steps = this.#openSteps().filter((step) => !('message' in step && step.message.source.isAutomatic === true));
    this.#steps = null;
    if (steps.length > 0) await this.#ports.commit(steps);
  }

  abort(): void {
    this.#steps = null;
  }

  [Symbol.dispose](): void {
    this.abort();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.abort();
  }

  #openSteps(): TransactionStep[] {
    if (this.#steps === null) throw new StompClientError('misuse', 'the transaction has ended');
    return this.#steps;
  }
}

export function staleMessageError(): StompClientError {
  const advice = 'The transaction had no effect. The broker delivers the message again.';
  return new StompClientError(
    'lost',
    'the connection that delivered an acknowledged message is closed',
    undefined,
    advice,
  );
}

function enlist(message: ReceivedMessage): IncomingMessage {
  if (!(message instanceof IncomingMessage))
    throw new StompClientError('misuse', 'the message is not from a subscription');
  message.isInTransaction = true;
  return message;
}
