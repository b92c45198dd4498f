import { isTopic } from '@lockstep/kernel';

import type { BridgeObstacle } from './bridge-types.ts';

/** Why a link to another product leaves messages where they are. */
export interface LinkObstacle extends BridgeObstacle {
  readonly link: string;
}

const raiseLimit = 'raise `limits.bodyBytes` on all nodes and restart them';
const trustClass =
  "give ActiveMQ the object's class, add its package to `org.apache.activemq.SERIALIZABLE_PACKAGES`, and restart it";
const allowDurable =
  "allow the link's user durable subscriptions there, or subscribe to fewer topics with a pattern. The link tries again by itself";
const allowTemporary =
  "ActiveMQ's log has the reason: the link's user must be allowed to create and read temporary destinations, and a reply must not be an object of an untrusted class";

/** Cause and remedy in words. `isOutgoing`: the messages wait here, not at the other broker. */
export function describeObstacle(obstacle: LinkObstacle): { isOutgoing: boolean; reason: string; remedy: string } {
  const { link, destination, kind } = obstacle;
  // If the cause is a refusal of this broker, core's `model/refusals.ts` has worded it for a client, for example
  // "/queue/a: LIMIT; try again later". The texts below name the destination and the remedy themselves, so both parts
  // are removed. These two patterns must follow any change of that wording.
  const cause = obstacle.cause.replace(/^\/\S*: /, '').replace('; try again later', '');
  const incoming = (what: string, remedy: string): ReturnType<typeof describeObstacle> => {
    return { isOutgoing: false, reason: `link ${link} ${what} (${cause})`, remedy };
  };
  const takeOut = `stop the link with \`lockstep pause ${link}\`, take them out of the queue at the other broker, and run \`lockstep resume ${link}\``;
  switch (kind) {
    case 'full':
      return incoming(
        `leaves messages of ${destination} at the other broker, because this one has no room for them`,
        'let consumers here catch up, or raise that limit. The link continues by itself',
      );
    case 'too-large':
      return incoming(
        `leaves messages of ${destination} at the other broker, because they are too large for this one`,
        `${raiseLimit}; or ${takeOut}`,
      );
    case 'missed':
      return incoming(`could not deliver messages of ${destination} here, because they are too large`, raiseLimit);
    case 'unconvertible':
      return incoming(
        `leaves object messages of ${destination} at ActiveMQ, which cannot convert them to JSON`,
        `start a consumer for them at ActiveMQ; or ${trustClass}. The other messages pass`,
      );
    case 'unknown-body': {
      const [kinds, forwarding] = isTopic(destination)
        ? ["a topic's map, object and stream", 'let ActiveMQ forward the topic to a queue, and fetch that; or ']
        : ['stream', ''];
      return incoming(
        `has fetched JMS messages of ${destination} without a body, and marked them \`x-lockstep-body:unknown\`: ActiveMQ leaves out the content of ${kinds} messages`,
        `${forwarding}send the content as text or bytes, and an empty body as a bytes message. This alarm ends ten minutes after the last such message`,
      );
    }
    case 'not-durable':
      return incoming(
        `has no durable subscription to ${destination} at the other broker, so durable subscribers here miss its messages while the link is down`,
        allowDurable,
      );
    case 'not-deleted':
      return incoming(
        `has left a durable subscription to ${destination} at the other broker, where it collects messages`,
        `delete it there. If the link is removed, then run \`lockstep links release ${link}\` to end this alarm`,
      );
    case 'no-reply-address':
      return incoming(
        'cannot bring the replies to some requests, because ActiveMQ has refused or ended their temporary destinations',
        allowTemporary,
      );
    case 'unknown-destination':
      return incoming(
        `${isTopic(destination) ? `could not deliver messages of ${destination} here` : `leaves messages of ${destination} at the other broker`}, because their JMS property \`destination\` hides where they were sent`,
        'replace the pattern by names, in `drain` or in the subscriptions here; or let the sender rename the property',
      );
    case 'stopped':
      return incoming(
        `has stopped fetching ${destination}: it has messages that are too large or unreadable, and the other broker may drop those if they are fetched again`,
        `${raiseLimit}; or ${takeOut}`,
      );
    case 'not-subscribed':
      return incoming(
        `has no subscription to ${destination}, because the other broker refuses or ends it, so its messages stay there`,
        "that broker's log has the reason: check the name, and the permissions and connection limit of the link's user. The link tries again by itself",
      );
    case 'refused':
    case 'message-refused':
    case 'unconfirmed':
      return describeOutgoing({ link, destination, cause }, kind);
  }
}

function describeOutgoing(
  { link, destination, cause }: Omit<LinkObstacle, 'kind'>,
  kind: 'refused' | 'message-refused' | 'unconfirmed',
): ReturnType<typeof describeObstacle> {
  const outgoing = (what: string, remedy: string): ReturnType<typeof describeObstacle> => {
    return { isOutgoing: true, reason: `the other broker of link ${link} ${what} (${cause}): they stay here`, remedy };
  };
  switch (kind) {
    case 'refused':
      return outgoing(
        `refuses messages of ${destination}`,
        "that broker's log has the reason: the queue there may be full (RabbitMQ's `overflow: reject-publish`), or the link's user may lack a permission. The link tries again by itself",
      );
    case 'message-refused':
      return outgoing(
        `refuses some messages of ${destination}, probably because of their size or headers`,
        "raise the limit that its log names (RabbitMQ's `stomp.max_frame_size` and `max_message_size`, ActiveMQ's `wireFormat.maxFrameSize`), or consume or move these messages here. The other messages pass, and the link tries again by itself",
      );
    case 'unconfirmed':
      return outgoing(
        `does not confirm messages of ${destination}`,
        "free memory or disk space there: look for RabbitMQ's alarms, or ActiveMQ's producer flow control. The link continues by itself",
      );
  }
}
