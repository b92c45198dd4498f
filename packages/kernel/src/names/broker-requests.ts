// Names under which a broker answers requests itself.
import { destinationName, queueNamed } from './destination-name.ts';

/** A subscription to one of these lists the queues or the topics. */
export const destinationLists = { queue: '/session/queues', topic: '/session/topics' } as const;

/** A SEND to this destination deletes the queue or topic that its body names. */
export const deletionDestination = '/session/delete';

/** A SEND to this destination finds, retries or removes the dead letters of the queue that its body names. */
export const deadLettersDestination = '/session/dead-letters';

/** The address of Artemis' management requests. */
export const artemisManagementQueue: string = queueNamed('activemq.management');

/** As a header, or in the name of a request: an empty reply follows the others. */
export const statisticsEndMarker = 'ActiveMQ.Statistics.Destination.List.End.With.Null';

/** A request to ActiveMQ's statistics plugin. */
export interface StatisticsName {
  /** The canonical name to which the request is sent. */
  readonly request: string;
  readonly subject: 'destination' | 'broker' | 'subscription';
  /** For `destination`: a canonical name or pattern. It is of the same kind as the request. */
  readonly destination: string;
  readonly hasEndMarker: boolean;
}

/** The plugin ignores the letter case, and needs no dot before the destination. */
const statisticsName = /^(?:\/(queue|topic)\/)?(ActiveMQ\.Statistics\.(Destination|Broker|Subscription)\.?(.*))$/i;

/** Null: the destination, as a client wrote it, is not such a request. */
export function parseStatisticsName(written: string): StatisticsName | null {
  const match = statisticsName.exec(written.trim());
  if (match === null) return null;
  const [, prefix = '', bare = '', subject = '', rest = ''] = match;
  const kind = prefix.toLowerCase() === 'topic' ? 'topic' : 'queue';
  return {
    request: destinationName(kind, bare),
    subject: subject.toLowerCase() as StatisticsName['subject'],
    destination: destinationName(kind, rest.replace(statisticsEndMarker, '')),
    hasEndMarker: rest.includes(statisticsEndMarker),
  };
}
