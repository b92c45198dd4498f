import { branchHeaders, branchSubscription } from '@lockstep/stomp-server';
import type { Frame } from '@lockstep/stomp-server/codec';

import { JmsRefusal, unsupportedJmsFeature } from '../jms-refusal.ts';
import { Acknowledgements } from './acknowledgements.ts';
import { JmsConsumers } from './jms-consumers.ts';
import { JmsManagement, withoutSchedulerTransaction } from './jms-management.ts';
import { JmsProducers } from './jms-producers.ts';
import { JmsTemporaries, listSubscription } from './jms-temporaries.ts';
import { JmsTransactions } from './jms-transactions.ts';
import { modernize } from './older-clients.ts';
import { watchesTemporaries } from './subscribe-request.ts';
import type { AnyStructure, Structure } from '../codec/layouts.ts';
import type { JmsContext } from './jms-context.ts';
import { StaleCopies } from './stale-copies.ts';

/**
 * Passes each command of a client that has logged in to the part that translates it. All JMS sessions of the connection
 * share one STOMP session, because the client id, `noLocal` and the temporary destinations belong to the connection. A
 * JMS session has no state here: the ids of its consumers and producers name it.
 */
export class JmsCommands {
  readonly producers: JmsProducers;
  readonly consumers: JmsConsumers;
  readonly temporaries: JmsTemporaries;
  readonly #context: JmsContext;
  readonly transactions: JmsTransactions;
  readonly #staleCopies: StaleCopies;
  readonly #acknowledgements: Acknowledgements;
  readonly #management: JmsManagement;

  constructor(context: JmsContext) {
    this.#context = context;
    this.temporaries = new JmsTemporaries(context);
    this.#management = new JmsManagement(context, this.temporaries);
    this.consumers = new JmsConsumers(context, this.temporaries);
    this.#staleCopies = new StaleCopies(context, this.consumers);
    this.transactions = new JmsTransactions(context, this.consumers, this.#staleCopies);
    this.#acknowledgements = new Acknowledgements(context, this.transactions);
    this.producers = new JmsProducers(context, this.transactions, this.temporaries);
  }

  handle(command: AnyStructure): void {
    const { client, restoration } = this.#context;
    restoration.observe(command);
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- a client sends no other structure
    switch (command.kind) {
      case 'Message':
        return this.producers.send(withoutSchedulerTransaction(command));
      case 'MessageAck':
        // The advisories of the client's library need no acknowledgement, and its consumer is not found.
        this.#acknowledgements.handle(command, this.consumers.find(command.consumerId));
        return this.#staleCopies.endIfDue();
      case 'MessagePull':
        this.consumers.find(command.consumerId)?.pull(command.timeout);
        return client.answer(command);
      case 'TransactionInfo':
        return this.transactions.handle(command);
      case 'ProducerInfo':
        return this.producers.add(command);
      case 'ConsumerInfo':
        if (watchesTemporaries(command)) return this.temporaries.watch(command);
        return this.#management.watch(command) ? undefined : this.consumers.add(command);
      case 'ConsumerControl':
        this.consumers.restorePrefetch(command);
        return client.answer(command);
      case 'DestinationInfo':
        return this.#management.destroy(command) ? undefined : this.temporaries.handle(command);
      case 'RemoveSubscriptionInfo':
        return this.consumers.deleteDurable(command);
      case 'RemoveInfo':
        return this.#remove(command);
      case 'SessionInfo':
      case 'KeepAliveInfo':
      case 'ConnectionControl':
      case 'FlushCommand':
        return client.answer(command);
      case 'Response':
        // After a fail-over, the client sends its own placeholders for the answers that it still awaits.
        return;
      case 'BrokerInfo':
        return this.#context.refuse(command, unsupportedJmsFeature('network'));
      default: {
        const head = 'commandId' in command ? command : { commandId: 0, responseRequired: false };
        return this.#context.refuse(head, new JmsRefusal('invalid-frame', `A ${command.kind} is not expected now.`));
      }
    }
  }

  /** For a client of OpenWire 10. */
  modernize(command: AnyStructure): readonly AnyStructure[] {
    return modernize(command, this.consumers, this.#context);
  }

  #remove(command: Structure<'RemoveInfo'>): void {
    const { client } = this.#context;
    const { objectId: id } = command;
    if (id?.kind === 'ProducerId') this.producers.remove(id);
    else if (id?.kind === 'SessionId') this.producers.removeSession(id.value);
    if (id?.kind !== 'ConsumerId' && id?.kind !== 'SessionId') return client.answer(command);
    this.#management.remove(id);
    this.consumers.close(command, () => client.answer(command));
    this.#staleCopies.endIfDue();
  }

  /** Stops all timers. */
  close(): void {
    this.#context.restoration.cancel();
    this.#staleCopies.close();
    this.transactions.close();
  }

  /** Handles a MESSAGE. */
  deliver(frame: Frame): void {
    const subscription = frame.header('subscription')!;
    if (subscription === listSubscription) return this.temporaries.handleListed(frame);
    const branches = this.transactions.usedBranches;
    if (subscription === branchSubscription) return branches?.joined.handleChange(frame.header(branchHeaders.xid)!);
    if (this.#management.deliver(frame, subscription)) return;
    branches?.open.noteDelivery();
    const replyTo = frame.header('reply-to');
    if (replyTo !== undefined) this.temporaries.allowReply(replyTo);
    this.consumers.deliver(frame, subscription);
  }
}
