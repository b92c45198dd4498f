import type { SimRandom } from '@lockstep/testkit';

type Headers = [name: string, value: string][];

/** Optional headers with valid values. Headers of the same list belong together. */
const SEND_OPTIONS: readonly Headers[] = [
  [['priority', '9']],
  [['priority', '-1']],
  [['persistent', 'false']],
  [['persistent', 'true']],
  [['expires', '1800000000000']],
  [
    ['ttl', '1000'],
    ['persistent', 'true'],
  ],
  [
    ['expiration', '5'],
    ['ttl', '60000'],
  ],
  [
    ['JMSXGroupID', 'g'],
    ['JMSXGroupSeq', '2'],
  ],
  [
    ['JMSXGroupID', 'é h'],
    ['JMSXGroupSeq', '-1'],
  ],
  [
    ['reply-to', '/temp-queue/r'],
    ['correlation-id', 'c\\c1'],
  ],
  [['reply-to', '/temp-topic/r']],
  [['reply-to', 'elsewhere']],
  [
    ['colour', 'red'],
    ['weight', '7'],
  ],
  [
    ['colour', "it's"],
    ['weight', '1e3'],
  ],
];

/** Not valid if a topic is one of several destinations. */
const SCHEDULES: readonly Headers[] = [
  [['AMQ_SCHEDULED_DELAY', '1000']],
  [
    ['AMQ_SCHEDULED_PERIOD', '500'],
    ['AMQ_SCHEDULED_REPEAT', '-1'],
  ],
  [
    ['AMQ_SCHEDULED_CRON', '*/5 9-17 1,15 jan mon'],
    ['AMQ_SCHEDULED_DELAY', '1'],
    ['AMQ_SCHEDULED_PERIOD', '1'],
    ['AMQ_SCHEDULED_REPEAT', '3'],
  ],
];

/** Queues detect duplicates. */
const DUPLICATE_IDS: readonly Headers[] = [[['duplicate-id', 'd-1']], [['_AMQ_DUPL_ID', 'é:2']]];

const SUBSCRIBE_OPTIONS: readonly Headers[] = [
  [['selector', "colour = 'red' AND weight > 3"]],
  [['selector', "colour LIKE '%it''s%' OR (weight IS NULL AND JMSPriority BETWEEN 1 AND 9)"]],
  [['selector', "NOT JMSXGroupID IN ('g', 'h') OR weight * 2 <> 1E1"]],
  [['prefetch-count', '1']],
  [['activemq.prefetchSize', '0']],
  [['activemq.priority', '-3']],
  [['x-priority', '10']],
  [['activemq.exclusive', 'true']],
  [['activemq.retroactive', 'true']],
  [['ack-timeout', '1000']],
  [
    ['max-deliveries', '0'],
    ['redelivery-delay', '10'],
    ['redelivery-backoff', '1.5'],
  ],
  [['x-queue-type', 'quorum']],
];

/** Options for queues. */
const QUEUE_OPTIONS: readonly Headers[] = [[['browser', 'true']], [['exclusive', 'true']], [['auto-delete', 'true']]];
const TOPIC_OPTIONS: readonly Headers[] = [[['no-local', 'true']], [['activemq.noLocal', 'true']]];
/** For topics that store messages. `DURABLE_OPTIONS` need a client-id in CONNECT. */
const STORING_OPTIONS: readonly Headers[] = [
  [['x-queue-name', 'an é']],
  [
    ['durable', 'true'],
    ['auto-delete', 'false'],
  ],
];
const DURABLE_OPTIONS: readonly Headers[] = [
  [['activemq.subscriptionName', 'kept']],
  [['durable-subscription-name', 'a_2f.é']],
];

const NACK_OPTIONS: readonly Headers[] = [
  [['action', 'requeue']],
  [['action', 'discard']],
  [['action', 'dead-letter']],
  [
    ['action', 'delay'],
    ['delay', '100'],
  ],
  [['requeue', 'false']],
];

const ALL = [
  ...SEND_OPTIONS,
  ...SCHEDULES,
  ...DUPLICATE_IDS,
  ...SUBSCRIBE_OPTIONS,
  ...QUEUE_OPTIONS,
  ...TOPIC_OPTIONS,
  ...STORING_OPTIONS,
  ...DURABLE_OPTIONS,
  ...NACK_OPTIONS,
];

/** Values that are invalid for most optional headers. */
const ODD_VALUES = [
  '',
  ' ',
  '-2',
  '+1',
  '1e3',
  '0x10',
  '99999999999999999999',
  'true',
  'TRUE',
  'NaN',
  '1 2',
  '\\n',
  'é',
  '* * * *',
  '* * * * * *',
  '61 * * * *',
  '*/0 * * * *',
  '0 0 31 2 *',
  '5-1 * * * *',
  '1,,2 * * * *',
  '@daily',
  "'",
  'a = ',
  '((((a))))',
  "a LIKE 'x' ESCAPE 'yy'",
  '1 = 1',
  'a BETWEEN 1',
  'NULL',
  `a = '${'x'.repeat(300)}'`,
  '('.repeat(200),
  `${'NOT '.repeat(100)}a`,
  `a IN (${"'b',".repeat(60)}'c')`,
  '/temp-queue/',
  '/temp-queue/a.>',
];

export interface OptionContext {
  readonly command: string;
  readonly destination: string;
  /** Whether CONNECT had a client-id. */
  readonly isNamed: boolean;
}

function optionsFor({ command, destination, isNamed }: OptionContext): readonly Headers[] {
  if (command === 'NACK') return NACK_OPTIONS;
  const isTopic = /\/(temp-topic|remote-temp-topic|topic|exchange)\//.test(destination);
  if (command === 'SEND' && isTopic) return destination.includes(',') ? SEND_OPTIONS : [...SEND_OPTIONS, ...SCHEDULES];
  if (command === 'SEND') return [...SEND_OPTIONS, ...SCHEDULES, ...DUPLICATE_IDS];
  if (command !== 'SUBSCRIBE') return [];
  if (!isTopic) return [...SUBSCRIBE_OPTIONS, ...QUEUE_OPTIONS];
  if (destination.startsWith('/temp-topic/')) return [...SUBSCRIBE_OPTIONS, ...TOPIC_OPTIONS];
  return [...SUBSCRIBE_OPTIONS, ...TOPIC_OPTIONS, ...STORING_OPTIONS, ...(isNamed ? DURABLE_OPTIONS : [])];
}

/** Draws up to three valid options for a frame. */
export function drawOptions(random: SimRandom, wishing: OptionContext): Headers {
  const wishes = optionsFor(wishing);
  if (wishes.length === 0) return [];
  return Array.from({ length: 1 + random.below(3) }, () => random.pick([...wishes])).flat();
}

/** Draws an invalid option, or one that does not belong to this frame. */
export function drawInvalidOption(random: SimRandom): [name: string, value: string] {
  const [name, value] = random.pick(random.pick(ALL));
  return [name, random.chance(0.8) ? random.pick(ODD_VALUES) : value];
}
