import { listBodies } from '../behaviour.ts';
import type { Behaviour, BehaviourContext, Section } from '../behaviour.ts';
import type { Headers, BehaviourClient } from '../behaviour-client.ts';

/** Headers of Spring's `StompBrokerRelayMessageHandler`, which opens one connection for the application, and one for each of its users. */
const relayHeaders: Headers = { 'accept-version': '1.1,1.2', 'heart-beat': '10000,10000' };

/** Returns the destination of `convertAndSendToUser` for the prefix `/exchange/amq.direct/`. */
const userDestination = (context: BehaviourContext, user: string): string =>
  `/exchange/amq.direct/errors-user${context.name(user)}`;

async function connectRelay(
  context: BehaviourContext,
): Promise<{ readonly system: BehaviourClient; readonly user: BehaviourClient }> {
  return { system: await context.client('1.2', relayHeaders), user: await context.client('1.2', relayHeaders) };
}

const behaviours: readonly Behaviour[] = [
  {
    id: 'relay-connect',
    description:
      'Version and `heart-beat` of CONNECTED after a CONNECT with `accept-version:1.1,1.2` and `heart-beat:10000,10000`',
    observe: async (context) => {
      const client = await context.openConnection();
      client.connect(relayHeaders);
      const { headers } = await client.connected();
      return `${headers['version']}; ${headers['heart-beat']}`;
    },
  },
  {
    id: 'relay-user-destination',
    description:
      'Received by the subscribers of `/exchange/amq.direct/errors-userA` and `…B` after a SEND to the first',
    observe: async (context) => {
      const { system, user } = await connectRelay(context);
      const other = await context.client('1.2', relayHeaders);
      await user.subscribe(userDestination(context, 'a'));
      await other.subscribe(userDestination(context, 'b'));
      await system.send(userDestination(context, 'a'), '1', { 'content-type': 'application/json' });
      return `${listBodies(await user.messages(1))} and ${listBodies(await other.messages(1))}`;
    },
  },
  {
    id: 'relay-user-gone',
    description: 'SEND by the application to the destination of a disconnected user',
    observe: async (context) => {
      const { system } = await connectRelay(context);
      system.say('SEND', { destination: userDestination(context, 'gone') }, '1');
      return system.describeReaction();
    },
  },
  {
    id: 'relay-user-error',
    description: 'Connection of the application, and its message to another user, after a refused SEND of a user',
    observe: async (context) => {
      const { system, user } = await connectRelay(context);
      const other = await context.client('1.2', relayHeaders);
      await other.subscribe(userDestination(context, 'b'));
      user.say('SEND', { destination: '/exchange/elsewhere/K' }, '1');
      await user.describeReaction();
      const fate = await system.describeReaction();
      await system.send(userDestination(context, 'b'), '1');
      return `${fate}; ${listBodies(await other.messages(1))}`;
    },
  },
];

export const relaySection: Section = { title: 'Spring’s relay', behaviours };
