import type { Behaviour, Section } from '../behaviour.ts';
import { acknowledgingSection } from './acknowledging.ts';
import { clientHeaderSection } from './client-headers.ts';
import { connectingSection, heartBeatSection } from './connecting.ts';
import { declaredQueueSection } from './declared-queues.ts';
import { dialectSection } from './dialects.ts';
import { errorSection } from './errors.ts';
import { exchangeSection } from './exchanges.ts';
import { bodySection, headerSection } from './frames.ts';
import { policySection } from './policies.ts';
import { queueSection } from './queues.ts';
import { receiptSection } from './receipts.ts';
import { relaySection } from './spring-relay.ts';
import { durableSection, formSection, patternSection, temporarySection, topicSection } from './topics.ts';
import { streamSection } from './streams.ts';
import { transactionSection } from './transactions.ts';

/** All behaviours, in the order of the page. */
export const sections: readonly Section[] = [
  connectingSection,
  heartBeatSection,
  receiptSection,
  headerSection,
  bodySection,
  errorSection,
  acknowledgingSection,
  transactionSection,
  queueSection,
  topicSection,
  patternSection,
  durableSection,
  temporarySection,
  formSection,
  clientHeaderSection,
  dialectSection,
  declaredQueueSection,
  streamSection,
  exchangeSection,
  policySection,
  relaySection,
];

export const behaviours: readonly Behaviour[] = sections.flatMap((section) => section.behaviours);
