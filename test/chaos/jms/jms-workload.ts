import type { SimRandom } from '../../harness/index.ts';
import { deadLetterChannel } from '../../history/history.ts';
import type { Clients } from '../clients/clients.ts';
import type { Source } from '../clients/consumer.ts';
import type { JmsAccess } from '../systems/system.ts';
import { JmsApplication } from './jms-application.ts';
import type { JmsPlan } from './jms-application.ts';
import { listen, relay, relayWithXa, request, respond, sendBatches, sendSingly, subscribeDurably } from './jms-work.ts';

export interface JmsOptions {
  /** The time between two messages of a producer. */
  readonly paceMs: number;
  /** Without them, a fault would seldom hit a send or a commit. */
  readonly drops: JmsPlan['drops'];
}

/** Each application drops its connection every few seconds. */
export const usualDrops = (random: SimRandom): JmsPlan['drops'] => ({ everyMs: 5000, random });

/**
 * Adds JMS applications of every kind. Most of their messages go to STOMP consumers, which can tell two stored copies
 * from two deliveries of one.
 */
export async function addJmsClients(
  clients: Clients,
  access: JmsAccess,
  { paceMs, drops }: JmsOptions,
): Promise<readonly JmsApplication[]> {
  const { context } = clients;
  const applications: JmsApplication[] = [];
  const add = (name: string, work: JmsPlan['work'], more: Partial<JmsPlan> = {}): void =>
    void applications.push(clients.add(new JmsApplication(context, access, { name, work, drops, ...more })));
  const queue = (name: string): Source => ({ destination: `/queue/jms.${name}`, channel: `jms.${name}` });
  const [single, batches, input, events] = [queue('single'), queue('batches'), queue('input'), queue('events')];
  const [outputs, requests, replies] = [[queue('out1'), queue('out2')], queue('requests'), 'jms.replies'];
  const news = { destination: '/topic/jms.news', channel: 'jms.news' };

  for (const source of [single, batches, ...outputs]) clients.consume({ name: `${source.channel}.reader`, ...source });
  context.history.add({ type: 'noDeadLetters' });
  clients.consume({ name: 'jms.finder', destination: '/queue/ActiveMQ.DLQ', channel: deadLetterChannel });
  for (const source of [input, events, requests, news]) clients.expect(source);
  add('jms.relay', relay(input, outputs));
  add('jms.pulling-relay', relay(input, outputs), { options: { 'prefetchPolicy.all': 0 } });
  add('jms.xa-relay', relayWithXa(input, outputs, false), { isXa: true });
  add('jms.joining-relay', relayWithXa(input, outputs, true), { isXa: true });
  add('jms.listener', listen(events));
  add('jms.subscriber', subscribeDurably(news), { clientId: 'jms.subscriber' });
  add('jms.responder', respond(requests, replies));

  // A topic's messages are for those that have subscribed before.
  await clients.ready();
  add('jms.sender', sendSingly(single, paceMs));
  add('jms.batcher', sendBatches(batches, paceMs));
  add('jms.publisher', sendSingly(news, paceMs));
  add('jms.requester', request(requests, replies, paceMs));
  // With a producer at each node, messages keep coming whichever node fails.
  for (const source of [input, events]) {
    for (const place of context.places) {
      const plan = { name: `${source.channel}.${place.node}`, ...source, isUnique: true };
      clients.produce({ ...plan, paceMs: 2 * paceMs }, clients.at(place));
    }
  }
  return applications;
}
