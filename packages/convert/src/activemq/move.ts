import { advisoryTopicName, allConsumerAdvisories, allQueues, allVirtualTopics, isNamedQueue } from '@lockstep/kernel';

import { hasGroup } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { covers, widest } from '../patterns.ts';
import type { Report } from '../report.ts';
import type { Bean } from './beans.ts';

const WITHOUT_ADVISORIES =
  "Without advisories, the link does not learn of ActiveMQ's subscribers, so topic messages that are sent to Lockstep never reach them.";

/** Adds the link that fetches the messages. It drains only what ActiveMQ lets its user read. */
export function convertMove(
  source: Bean,
  broker: ConvertedBroker,
  { uri, login }: { readonly uri: string; readonly login: string | undefined },
  report: Report,
): void {
  const todo = (text: string): void => report.add(source.place, '', ['todo', text]);
  const groups = broker.access?.users.find(({ name }) => name === login)?.groups;
  const used = (broker.access?.permissions ?? []).filter(({ read, write }) => (read ?? write) !== undefined);
  const readable = used
    .filter(({ read = [] }) =>
      groups === undefined ? read.length > 0 : ['*', ...groups].some((one) => hasGroup(read, one)),
    )
    .map(({ match }) => match);
  const mayRead = (pattern: string): boolean => used.length === 0 || readable.some((one) => covers(one, pattern));

  const drain = mayRead(allQueues) ? [allQueues] : widest(readable.filter(isNamedQueue));
  const left = widest(used.map(({ match }) => match).filter((match) => isNamedQueue(match) && !mayRead(match)));
  if (left.length > 0)
    todo(`The link's user may not read ${left.join(', ')}. Allow that at ActiveMQ, and add them to \`drain\`.`);
  if (source.flag('advisorySupport') === false) {
    const remedy = 'Set it to `true` for the move, or move all subscribers of a topic before its producers.';
    source.report(['todo', `${WITHOUT_ADVISORIES} ${remedy}`], 'advisorySupport');
  } else if (!mayRead(allConsumerAdvisories))
    todo(
      `${WITHOUT_ADVISORIES} At ActiveMQ, give the link's user \`read\` and \`admin\` for ${advisoryTopicName('>')}.`,
    );

  // These topics arrive in their queues, and would arrive again as topics.
  const collected = [...broker.collectors.values()].flatMap(({ topics }) => topics);
  const exclude = [...new Set([allVirtualTopics, ...collected.filter((topic) => !covers(allVirtualTopics, topic))])];
  broker.move = { name: 'old', peer: 'activemq', uri, duplex: true, drain, exclude };
}
