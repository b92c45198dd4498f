/** The calls with which programs watch and manage a broker. */
import { until } from '../../harness/until.ts';
import { nextMessage } from '../jms-client.ts';
import type { JavaValue } from '../java.ts';
import type { JavaDestination, JavaMessage } from '../jms-api.ts';
import type { JmsSession } from '../jms-client.ts';
import type { JmsSequence, JmsTrial } from './trial.ts';

const dayMs = 86_400_000;
const schedulerTopic = 'topic://ActiveMQ.Scheduler.Management';
/** Lockstep has the same values for these. Of the other keys, only the types are the same. */
const countedKeys = /^(?:destinationName|size|(?:enqueue|dequeue|dispatch|expired|inflight|consumer)Count)$/;

interface DestinationEvent {
  isAddOperation(): Promise<boolean>;
  getDestination(): Promise<JavaDestination>;
}

interface DestinationSource {
  setDestinationListener(listener: (event: DestinationEvent) => void): Promise<void>;
  start(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts a `DestinationSource`. The set follows its events, and has names such as `queue://orders`. */
export async function followDestinations({
  client,
}: JmsSession): Promise<{ readonly names: ReadonlySet<string>; readonly source: DestinationSource }> {
  const source = await client.java
    .classNamed<{ 'new'(connection: object): Promise<DestinationSource> }>(
      'org.apache.activemq.advisory.DestinationSource',
    )
    .new(client.connection);
  const names = new Set<string>();
  let handled = Promise.resolve();
  const handle = async (event: DestinationEvent): Promise<void> => {
    const name = await (await event.getDestination()).getQualifiedName();
    if (await event.isAddOperation()) names.add(name);
    else names.delete(name);
  };
  // The JVM may end while an event is read.
  await source.setDestinationListener((event) => {
    handled = handled.then(async () => handle(event)).catch(() => {});
  });
  await source.start();
  return { names, source };
}

export async function commandScheduler(
  session: JmsSession,
  action: string,
  properties: Readonly<Record<string, JavaValue>> = {},
  replyTo?: JavaDestination,
): Promise<void> {
  const options = { properties: { AMQ_SCHEDULER_ACTION: action, ...properties }, ...(replyTo && { replyTo }) };
  await session.send(schedulerTopic, await session.jms.createMessage(), options);
}

/** Resolves with the copies of the jobs. A BROWSE has no end mark, so a message of the session's own follows it. */
export async function browseJobs(
  session: JmsSession,
  period: Readonly<Record<string, JavaValue>> = {},
): Promise<readonly JavaMessage[]> {
  const replies = await session.jms.createTemporaryQueue();
  const consumer = await session.consumer(replies);
  await commandScheduler(session, 'BROWSE', period, replies);
  await session.send(replies, 'last', { isPersistent: false, priority: 0 });
  const jobs: JavaMessage[] = [];
  for (let job = await nextMessage(consumer); (await job.getText()) !== 'last'; job = await nextMessage(consumer))
    jobs.push(job);
  await consumer.close();
  return jobs;
}

function periodOfDays(from: number, to: number): Readonly<Record<string, JavaValue>> {
  return { ACTION_START_TIME: String(Date.now() + from * dayMs), ACTION_END_TIME: String(Date.now() + to * dayMs) };
}

interface SeenJob {
  readonly id: string | null;
  readonly seen: object;
}

/** Resolves with the trial's own jobs, by their texts. */
async function readJobs(
  trial: JmsTrial,
  browsed: Promise<readonly JavaMessage[]>,
): Promise<ReadonlyMap<string, SeenJob>> {
  const jobs = new Map<string, SeenJob>();
  for (const job of await browsed) {
    const { body, headers, properties } = await trial.describe(job);
    const { OriginalDestination: destination, JMSType: type, JMSDeliveryMode: mode, JMSPriority: priority } = headers;
    const seen = { destination, type, mode, priority, ...properties };
    if (destination!.includes(trial.name))
      jobs.set(String(body), { id: await job.getStringProperty('scheduledJobId'), seen });
  }
  return jobs;
}

async function noteJobs(
  trial: JmsTrial,
  step: string,
  browsed: Promise<readonly JavaMessage[]>,
): ReturnType<typeof readJobs> {
  const jobs = await readJobs(trial, browsed);
  trial.note(step, Object.fromEntries(Array.from(jobs, ([text, { seen }]) => [text, seen])));
  return jobs;
}

export const toolSequences: Readonly<Record<string, JmsSequence>> = {
  async statistics(trial) {
    const session = await trial.session('client');
    const queue = `${trial.name}.a<b`;
    for (const text of ['one', 'two']) await session.send(queue, text);
    const consumer = await session.consumer(queue);
    for (let i = 0; i < 2; i++) await nextMessage(consumer);
    const asker = await trial.session();
    const replyTo = await asker.jms.createTemporaryQueue();
    const replies = await asker.consumer(replyTo);
    const noteReply = async (step: string, showsCounts: boolean): Promise<void> => {
      const { kind, body, headers, properties } = await trial.describeNext(replies);
      const entries = Object.entries(body as Record<string, string>).map(([key, value]): [string, unknown] => [
        key,
        showsCounts && countedKeys.test(key) ? value : value.split(' ')[0],
      ]);
      const { JMSCorrelationID: correlation, JMSType: type } = headers;
      trial.note(step, { kind, correlation, type, properties, entries: Object.fromEntries(entries) });
    };
    const request = await asker.jms.createMessage();
    await request.setJMSCorrelationID('asked');
    await asker.send('ActiveMQ.Statistics.Broker', request, { replyTo });
    await noteReply('the broker', false);
    const properties = { 'ActiveMQ.Statistics.Destination.List.End.With.Null': true };
    await asker.send(`ActiveMQ.Statistics.Destination.${trial.name}.>`, request, { replyTo, properties });
    await noteReply('the queue', true);
    await noteReply('the end mark', true);
  },

  async "the scheduler's commands"(trial) {
    const session = await trial.session();
    const [queue, topic] = [trial.name, `topic://${trial.name}`];
    const delay = (days: number): Record<string, JavaValue> => ({
      AMQ_SCHEDULED_DELAY: { type: 'long', value: String(days * dayMs) },
    });
    for (const days of [1, 3, 5]) {
      await session.send(queue, `queue ${days}`, { properties: { ...delay(days), customer: days }, priority: days });
      await session.send(topic, `topic ${days}`, { properties: delay(days) });
    }
    const jobs = await noteJobs(trial, 'all jobs', browseJobs(session));
    await noteJobs(trial, 'the jobs of a period', browseJobs(session, periodOfDays(2, 4)));
    await commandScheduler(session, 'REMOVEALL', periodOfDays(2, 4));
    await noteJobs(trial, 'after REMOVEALL for that period', browseJobs(session));
    await commandScheduler(session, 'REMOVE', { scheduledJobId: 'ID:unknown:1' });
    await commandScheduler(session, 'REMOVE', { scheduledJobId: jobs.get('queue 5')!.id });
    // The command does not wait for a commit.
    await commandScheduler(await trial.session('transacted'), 'REMOVE', { scheduledJobId: jobs.get('topic 1')!.id });
    await until('the third removal', async () => (await readJobs(trial, browseJobs(session))).size === 2);
    await noteJobs(trial, 'after REMOVE', browseJobs(session));
    await commandScheduler(session, 'REMOVEALL');
    await noteJobs(trial, 'after REMOVEALL', browseJobs(session));

    const properties = { AMQ_SCHEDULED_PERIOD: dayMs, AMQ_SCHEDULED_REPEAT: 5, AMQ_SCHEDULED_DELAY: 1 };
    await session.send(queue, 'repeated', { properties });
    const run = await nextMessage(await session.consumer(queue));
    await commandScheduler(session, 'REMOVE', { scheduledJobId: await run.getStringProperty('scheduledJobId') });
    await until('the removal by a delivery', async () => (await browseJobs(session)).length === 0);
  },

  async 'DestinationSource and destroyDestination'(trial) {
    const session = await (await trial.connect({ clientId: trial.name })).session();
    const [old, added] = [`queue://${trial.name}.old`, `queue://${trial.name}.added`];
    const topic = `topic://${trial.name}`;
    const destroy = async (name: string): Promise<void> =>
      session.client.connection.destroyDestination(await session.destination(name));
    await session.send(old, 'text');
    await (await session.durable(topic, 'durable')).close();
    const temporary = await session.jms.createTemporaryQueue();
    const temporaryName = await temporary.getQualifiedName();
    const { names, source } = await followDestinations(await trial.session());
    await until('the existing destinations', () => [old, topic, temporaryName].every((name) => names.has(name)));

    await session.send(added, 'text');
    const consumer = await session.consumer(old);
    await trial.attempt('a queue with a consumer', destroy(old));
    await trial.attempt('a topic with a durable subscription', destroy(topic));
    await trial.attempt('an unknown queue', destroy(`${trial.name}.unknown`));
    await consumer.close();
    await session.jms.unsubscribe('durable');
    await trial.attempt('the queue', destroy(old));
    await trial.attempt('the topic', destroy(topic));
    await temporary.delete();
    await until('the changes', () => names.has(added) && ![old, topic, temporaryName].some((name) => names.has(name)));
    await source.stop();
    await session.send(old, 'last');
    await trial.takeUntil('the queue has lost its message', await session.consumer(old));
  },
};
