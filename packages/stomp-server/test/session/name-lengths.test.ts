// Subscribers reach every name that the broker derives from a valid one.
import t from 'tap';
import { advisoryTopicName, individualDeadLetterQueue, virtualTopicQueueName } from '@lockstep/kernel';
import { errorOf, SessionBench } from './support.ts';

function errorFor(command: 'SEND' | 'SUBSCRIBE', destination: string): string | undefined {
  return errorOf(SessionBench.connected('1.2').client(command, { id: 's', destination }).written());
}

const queue = `/queue/${'q'.repeat(255)}`;
const topic = `/topic/${'VirtualTopic.'.padEnd(255, 't')}`;
const longest = `/queue/${'q'.repeat(1024)}`;

t.test('a client can subscribe to the names that are derived from the longest ones', async (t) => {
  t.same([errorFor('SEND', queue), errorFor('SEND', topic)], [undefined, undefined]);
  const ofSettings = `/queue/${'😀'.repeat(255)}`;
  const origins = [queue, virtualTopicQueueName('A', topic), `/dsub/${'d'.repeat(255)}`, ofSettings, longest];
  for (const name of [...origins, ...origins.map(individualDeadLetterQueue)]) {
    t.equal(errorFor('SUBSCRIBE', name), undefined, name.slice(0, 30));
    t.equal(errorFor('SUBSCRIBE', advisoryTopicName('MessageDLQd', name)), undefined);
  }
});

t.test('longer names are refused', async (t) => {
  t.match(errorFor('SEND', `${queue}q`), 'destination longer than 255 bytes');
  t.match(errorFor('SUBSCRIBE', `${longest}q`), 'destination longer than 1024 bytes');
  t.match(errorFor('SUBSCRIBE', individualDeadLetterQueue(`${longest}q`)), 'destination longer than 1024 bytes');
});
