import type { ErrorCode } from '@lockstep/stomp-server/codec';

import { DataWriter } from '../codec/data-writer.ts';
import { encodeStructure } from '../codec/structures.ts';
import type { AnyDraft, CommandHead, WireException } from '../codec/layouts.ts';
import type { JmsRefusal } from '../jms-refusal.ts';
import { XaRefusal } from '../xa/xa-answers.ts';

/** Only with this class does the client close a connection whose login has failed. It throws JMSSecurityException. */
const securityException = 'java.lang.SecurityException';

/** It has this name for clients of Jakarta too. */
const xaException = 'javax.transaction.xa.XAException';

/** The exception that ActiveMQ throws for the same cause, if it is more specific than JMSException. */
const exceptionClasses: Readonly<Partial<Record<ErrorCode, string>>> = {
  'login-refused': securityException,
  'login-required': securityException,
  'login-expired': securityException,
  forbidden: securityException,
  'invalid-destination': 'InvalidDestinationException',
  'not-found': 'InvalidDestinationException',
  'invalid-selector': 'InvalidSelectorException',
  'client-id-in-use': 'InvalidClientIDException',
  'limit-reached': 'ResourceAllocationException',
  'queue-full': 'ResourceAllocationException',
  'broker-full': 'ResourceAllocationException',
  'rolled-back': 'TransactionRolledBackException',
};

/**
 * Collects the commands for the JMS client. The client creates an object of each class that an exception names, so all
 * names come from this file.
 */
export class ClientCommands {
  /** The package of the client's JMS API. */
  jmsPackage: 'javax.jms' | 'jakarta.jms' = 'javax.jms';
  readonly #data = new DataWriter();

  get pendingBytes(): number {
    return this.#data.length;
  }

  take(): Uint8Array[] {
    return this.#data.takeChunks();
  }

  send(command: AnyDraft): void {
    encodeStructure(this.#data, command);
  }

  /** Answers a command. If the client waits for no answer, a refusal goes to its ExceptionListener. */
  answer({ commandId: correlationId, responseRequired }: CommandHead, refusal: JmsRefusal | null = null): void {
    if (!responseRequired) return refusal === null ? undefined : this.report(refusal);
    if (refusal === null) return this.send({ kind: 'Response', correlationId });
    this.send({ kind: 'ExceptionResponse', correlationId, exception: this.#toException(refusal) });
  }

  /** Calls the client's ExceptionListener. The connection stays open. */
  report(refusal: JmsRefusal): void {
    this.send({ kind: 'ConnectionError', exception: this.#toException(refusal) });
  }

  #toException(refusal: JmsRefusal): WireException {
    const { code, message } = refusal;
    if (refusal instanceof XaRefusal) return { className: xaException, message };
    const name = exceptionClasses[code] ?? 'JMSException';
    return { className: name === securityException ? name : `${this.jmsPackage}.${name}`, message };
  }
}
