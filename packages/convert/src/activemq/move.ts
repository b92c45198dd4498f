import {
  advisoryTopicName,
  allConsumerAdvisories,
  allQueues,
  allTopics,
  allVirtualTopics,
  isAdvisoryTopic,
  isNamedQueue,
  isNamedTopic,
} from '@lockstep/kernel';

import { hasGroup, MOVE_LINK } from '../converted-broker.ts';
import type { ConvertedBroker } from '../converted-broker.ts';
import { covers, widest } from '../patterns.ts';
import type { Report } from '../report.ts';
import type { Bean } from './beans.ts';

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
  const patternsFor = (right: 'read' | 'write'): readonly string[] =>
    used
      .filter(({ [right]: allowed = [] }) =>
        groups === undefined ? allowed.length > 0 : ['*', ...groups].some((one) => hasGroup(allowed, one)),
      )
      .map(({ match }) => match);
  const readable = patternsFor('read');
  const mayRead = (pattern: string): boolean => used.length === 0 || readable.some((one) => covers(one, pattern));

  const drain = mayRead(allQueues) ? [allQueues] : widest(readable.filter(isNamedQueue));
  const left = widest(used.map(({ match }) => match).filter((match) => isNamedQueue(match) && !mayRead(match)));
  if (left.length > 0)
    todo(`The link's user may not read ${left.join(', ')}. Allow that at ActiveMQ, and add them to \`drain\`.`);
  if (!mayRead(allConsumerAdvisories))
    todo(
      `The link subscribes to advisories, and stays down if ActiveMQ refuses that. There, give the link's user \`read\` and \`admin\` for ${advisoryTopicName('>')}.`,
    );
  const hasAdvisories = source.flag('advisorySupport') !== false;
  const writable = used.length === 0 ? [allTopics] : patternsFor('write');
  const statics = hasAdvisories ? [] : widest(writable.filter((one) => isNamedTopic(one) && !isAdvisoryTopic(one)));
  if (!hasAdvisories) {
    const text =
      "Without advisories, the link does not learn of ActiveMQ's subscribers. So it sends them all messages of the topics in `static`, which are those that its user may write.";
    const others = used.some(
      ({ match }) => isNamedTopic(match) && !isAdvisoryTopic(match) && !statics.some((one) => covers(one, match)),
    );
    const remedy = 'For other topics, give it `write` at ActiveMQ and add them there.';
    source.report(others ? ['todo', `${text} ${remedy}`] : ['converted', text], 'advisorySupport');
  }

  // The link excludes the topics that queues collect. It fetches their messages from those queues, and would otherwise
  // fetch them a second time from the topics.
  const collected = [...broker.collectors.values()].flatMap(({ topics }) => topics);
  const exclude = [...new Set([allVirtualTopics, ...collected.filter((topic) => !covers(allVirtualTopics, topic))])];
  broker.move = {
    name: MOVE_LINK,
    peer: 'activemq',
    uri,
    duplex: true,
    drain,
    exclude,
    ...(statics.length > 0 && { static: statics }),
  };
}
