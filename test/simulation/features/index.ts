import { XaBranches } from './branches/xa-branches.ts';
import { CompositeSends } from './composite-sends.ts';
import { Expiry } from './expiry.ts';
import type { Feature, FeatureContext } from './feature.ts';
import { NamedReplies } from './named-replies.ts';
import { NonPersistentMessages } from './non-persistent.ts';
import { Groups } from './groups.ts';
import { CollectedTopic } from './collected-topic.ts';
import { RetroactiveSubscribers } from './retroactive-subscribers.ts';
import { ScheduledMessages } from './scheduled-messages.ts';
import type { FeatureName } from './names.ts';
import { FullQueues } from './full-queues.ts';
import { AckTimeouts } from './ack-timeouts.ts';
import { PlainSubscribers } from './plain-subscribers.ts';
import { Pulls } from './pulls.ts';
import { RequestReply } from './request-reply.ts';
import { Selectors } from './selectors.ts';
import { Streams } from './streams.ts';
import { VirtualHosts } from './virtual-hosts.ts';

/** Features by their names in scenarios. */
export const features: Readonly<Record<FeatureName, (context: FeatureContext) => Feature>> = {
  'durable subscriptions': (context) => new CollectedTopic(context, 'durable'),
  'virtual topics': (context) => new CollectedTopic(context, 'virtual'),
  'composite SENDs': (context) => new CompositeSends(context),
  groups: (context) => new Groups(context),
  selectors: (context) => new Selectors(context),
  'typed selectors': (context) => new Selectors(context, 'typed'),
  expiry: (context) => new Expiry(context),
  schedules: (context) => new ScheduledMessages(context),
  'ack-timeout': (context) => new AckTimeouts(context),
  'request and reply': (context) => new RequestReply(context),
  'named replies': (context) => new NamedReplies(context),
  'non-persistent messages': (context) => new NonPersistentMessages(context),
  'retroactive subscribers': (context) => new RetroactiveSubscribers(context),
  pulls: (context) => new Pulls(context),
  branches: (context) => new XaBranches(context),
  streams: (context) => new Streams(context),
  'virtual hosts': (context) => new VirtualHosts(context),
  'full queues': (context) => new FullQueues(context),
  'plain subscribers': (context) => new PlainSubscribers(context),
};
