import type { SimRandom } from '@lockstep/testkit';

import { SettingsDraw } from '../draw/draw-settings.ts';
import type { Swarm } from '../draw/swarm.ts';
import { groupOf, linkUser, nodeNames, operator, ordinaryUser, userEntry, fuzzUsers } from '../run.ts';
import type { BrokerName, Entry, Habit, Headers, Run, Settings } from '../run.ts';
import { ownNames, quietHost, smallMachine } from './repetition.ts';

const habitCount = 16;
/**
 * The headers of a schedule, whose runs take most of its room after the RECEIPT. The swarm alone draws this combination
 * in only one of thousands of runs.
 */
const repeatedLater: Headers = { AMQ_SCHEDULED_DELAY: '1000', AMQ_SCHEDULED_PERIOD: '1', AMQ_SCHEDULED_REPEAT: '3' };

/**
 * Whether the seed's run has fuzz clients that repeat themselves. Such a seed takes about four times as long as another
 * one.
 */
export const isRepeating = (seed: number): boolean => seed % 20 === 7;

/** Draws a run without steps, in which fuzz clients may do nearly everything, and repeat it on a small machine. */
export function drawRepeatingRun(seed: number, swarm: Swarm): Run {
  const { random } = swarm;
  const entries = new SettingsDraw(swarm);
  const host = random.pick(['/', 'shop', 'shop']);
  const paris = drawSettings(swarm, entries);
  const nodes = random.chance(0.05) ? 3 : 1;
  const link = { ...entries.link(nodeNames({ nodes }, 'rome')), localHost: host, host, duplex: true };
  const isLinked = random.chance(0.2);
  const brokers: readonly BrokerName[] = isLinked ? ['paris', 'rome'] : ['paris'];
  const machine = random.chance(0.7) ? smallMachine : { ...smallMachine, diskBytes: 1024 ** 3 };
  const hasOwnLimit = machine === smallMachine && random.chance(0.3);
  const always = seed % 80 === 47 ? repeatedLater : {};
  const habits = Array.from({ length: habitCount }, () => drawHabit(swarm, random.pick(brokers), always));
  // Large messages would fill a host at once, and leave the other habits nothing to do.
  if (random.chance(0.8)) habits.sort((one, other) => paddingOf(one) - paddingOf(other));
  return {
    seed,
    nodes,
    file: {
      journal: { segmentBytes: '64KiB', ...(hasOwnLimit && { hardLimitBytes: '1MiB' }) },
      duplicates: { ids: 20 },
    },
    settings: isLinked ? { paris: { ...paris, links: [link] }, rome: paris } : { paris },
    clients: {},
    steps: [],
    repetition: { machine, host, habits },
  };
}

const paddingOf = ({ frames }: Habit): number => Math.max(...frames.map(({ padding = -1 }) => padding));

function drawSettings(swarm: Swarm, entries: SettingsDraw): Settings {
  const { random } = swarm;
  const limit = (chance: number): Entry => (random.chance(chance) ? { maxBytes: random.pick(['10KiB', '60KiB']) } : {});
  const [own, admin] = [[groupOf(ordinaryUser)], [groupOf(operator)]];
  const ofWork = random.pick([{}, {}, { maxMessages: 4 }, { maxMessages: 4, whenFull: 'reject' }]);
  return {
    users: [fuzzUsers[0]!, linkUser, ordinaryUser].map(userEntry),
    virtualHosts: [
      { name: 'shop', groups: ['*'], ...limit(0.85) },
      { name: quietHost, groups: own, ...limit(0.3) },
    ],
    permissions: [
      { host: '*', match: ownNames.all, read: own, write: own, create: own, admin },
      { host: '*', match: '>', read: ['*'], write: ['*'], create: ['*'], admin },
    ],
    destinations: [
      { host: '*', match: ownNames.work, maxDeliveries: 0, ...ofWork },
      { host: '*', match: ownNames.all, maxDeliveries: 0 },
      ...Array.from({ length: random.pick([0, 2, 3]) }, () => widen(random, entries.entry('destinations'))),
    ],
  };
}

/** These times hold deliveries back. The check waits until the queues are drained, so they must stay short. */
const delayingKeys: readonly string[] = ['rateLimitPeriod', 'redeliveryDelay', 'redeliveryDelayMax'];

/** Makes a policy cover the names of all rounds, and often outlast the run. */
function widen(random: SimRandom, policy: Entry): Entry {
  const lasts = random.chance(0.7);
  const values = Object.entries(policy).map(([key, value]) => [
    key,
    lasts && !delayingKeys.includes(key) && /^\d+m?s$/.test(String(value)) ? '1h' : value,
  ]);
  const all = policy['glob'] === true ? '*' : '>';
  const match = 'topics' in policy ? policy['match'] : String(policy['match']).replace(/[^/]+$/, all);
  return { ...Object.fromEntries(values), host: '*', match };
}

/** `always`: headers of each SEND. */
function drawHabit(swarm: Swarm, broker: BrokerName, always: Headers): Habit {
  const { random } = swarm;
  const command = random.pick(['SEND', 'SEND', 'SUBSCRIBE'] as const);
  const names = new RegExp(`(?:${swarm.names.join('|')})(?![\\w.])`, 'g');
  const length = random.chance(0.2) ? 180 : 0;
  const vary = (text: string, chance: number): string =>
    text.replace(names, (name) => `${name}${'x'.repeat(length)}${random.chance(chance) ? '.{n}' : ''}`);
  const drawn = Object.entries(swarm.headers(command)).filter(([name]) => name !== 'transaction');
  const headers: Headers = {
    ...Object.fromEntries(drawn.map(([name, value]) => [name, vary(value, 0.6)])),
    destination: vary(swarm.destination(command), 0.35),
    ...(command === 'SUBSCRIBE' ? { id: '{n}' } : always),
  };
  const frame = { command, headers, ...(command === 'SEND' && { padding: random.pick([0, 0, 900, 8000]) }) };
  const inTransaction = { transaction: 't' };
  const frames: Habit['frames'] =
    command === 'SEND' && random.chance(0.15)
      ? [
          { command: 'BEGIN', headers: inTransaction },
          { ...frame, headers: { ...headers, ...inTransaction } },
          { command: 'COMMIT', headers: inTransaction },
        ]
      : [frame];
  return { broker, headers: swarm.headers('CONNECT'), frames };
}
