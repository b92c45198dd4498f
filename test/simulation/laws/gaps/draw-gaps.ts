import { checkDocument, ConfigError } from '@lockstep/config';
import { SimRandom } from '@lockstep/testkit';

import { SettingsDraw } from '../draw/draw-settings.ts';
import { Swarm } from '../draw/swarm.ts';
import { groupOf, operator } from '../run.ts';
import type { Entry, Run, Step } from '../run.ts';
import { colours, queues, sourceTopics, topics } from './steps.ts';
import type { GapAction, ReaderPlan, SendStyle } from './steps.ts';

const styles: readonly SendStyle[] = ['transaction', 'declaring', 'expiring', 'delayed', 'moved'];
const starts: readonly ReaderPlan['start'][] = ['first', 'last', 'next', 'offset=0', 'recent'];
const limits: readonly Entry[] = [
  { retain: 3 },
  { retain: 50 },
  { retainFor: '1s' },
  { retainFor: '1h' },
  { retainBytes: 200 },
];
/** With these keys, a policy would match other names, or a queue would get the messages of topics. */
const namingKeys = { glob: undefined, topics: undefined, selector: undefined, subscribeByName: undefined };

/** A run in which readers resume while an operator does to their streams whatever an operator can. */
export function drawGapRun(seed: number): Run {
  const swarm = new Swarm(new SimRandom(`gaps ${seed}`));
  const { random } = swarm;
  const names = random.pick([queues, topics, topics, [...queues, ...topics]]);
  const nodes = random.chance(0.15) ? 3 : 1;
  const virtualHosts = random.chance(0.2) ? [{ name: 'shop', groups: [groupOf(operator)] }] : [];
  const policies = createPolicyDraw(swarm, names);
  const readers = ['r1', 'r2', 'r3'].map((name) => drawReader(random, name, names));
  const usedStyles = ['plain', 'plain', ...swarm.some(styles, 2)] as const;
  const often = (weight: number, chance: number): number => (random.chance(chance) ? weight : 0);
  const alone = nodes === 1 ? 1 : 0;
  const named = (act: 'consume' | 'purge' | 'delete-message' | 'move-out' | 'delete') => () => [
    { act, name: random.pick(names) },
  ];
  const routes = new SimRandom(`routes ${seed}`);
  const send = (): GapAction => {
    const to = swarm.some(names, random.pick([1, 1, 2]));
    const isIndirect = routes.chance(0.5);
    return { act: 'send', to, count: random.pick([1, 1, 2, 3, 8, 20]), style: random.pick(usedStyles), isIndirect };
  };
  const some = (...actions: readonly GapAction[]): GapAction[] => actions.filter(() => random.chance(0.7));
  const choices: readonly (readonly [weight: number, draw: () => readonly (GapAction | Step)[]])[] = [
    [12, () => [send()]],
    [7, () => [{ act: 'read', reader: random.pick(readers) }]],
    [3, () => [{ act: random.pick(['leave', 'leave', 'acknowledge']), name: random.pick(readers).name }]],
    [often(5, 0.6), () => [{ act: 'policies', body: { destinations: policies(0.5) } }]],
    [often(2, 0.4), named('consume')],
    ...(['purge', 'delete-message', 'move-out', 'delete'] as const).map(
      (act) => [often(1.5, 0.3), named(act)] as const,
    ),
    [often(1.5, 0.5), () => [{ kind: 'wait', ms: random.pick([1200, 2500]) }]],
    [often(0.7, 0.3), () => [{ kind: random.pick(['kill', 'crash']), broker: 'paris', node: random.below(3) }]],
    [virtualHosts.length, () => [{ act: 'renew-host' }]],
    [often(2, 0.3), () => some({ act: 'backup' }, send(), { act: 'replace' }, send(), { act: 'import' }, send())],
    [alone * often(3, 0.2), () => some({ act: 'copy' }, send(), { act: 'recover' }, send())],
    [alone * often(2, 0.25), () => [{ act: 'repair', place: random.fraction() }]],
  ];
  const total = choices.reduce((sum, [weight]) => sum + weight, 0);
  const drawn = Array.from({ length: random.pick([12, 24, 36]) }, () => {
    let left = random.fraction() * total;
    return choices.find(([weight]) => (left -= weight) < 0)![1]();
  });
  // Without a reader, the first messages of a queue make it a stream.
  const early: readonly GapAction[] = random.chance(0.4)
    ? [{ act: 'send', to: names, count: 20, style: 'plain' }]
    : readers.filter(() => random.chance(0.7)).map((reader) => ({ act: 'read', reader }));
  // A reader that is there from the start also declares its stream. To cover streams without such a reader, these
  // readers come last, and ask for all messages.
  const plain = { start: 'offset=0', colour: null, isSlow: false, knowsOrigin: true } as const;
  const late = names.map(
    (name) => ({ act: 'read', reader: { name: `late:${name}`, destination: name, ...plain } }) as const,
  );
  const steps = [...early, ...drawn.flat(), ...late, { act: 'finish' } as const].map((step): Step =>
    'act' in step ? { kind: 'streams', ...step, node: random.below(3) } : step,
  );
  const paris = { ...(virtualHosts.length > 0 && { virtualHosts }), destinations: policies(0.9) };
  const all = withCollector(new SimRandom(`collectors ${seed}`), paris.destinations, steps);
  return { seed, law: 'gaps', nodes, file: {}, settings: { paris }, clients: {}, steps: all };
}

/**
 * In some runs, the first queue stays a stream, while changes of its policy make it begin and stop collecting its
 * topic.
 */
function withCollector(random: SimRandom, first: readonly Entry[], steps: readonly Step[]): readonly Step[] {
  if (random.chance(0.65)) return steps;
  const match = queues[0]!;
  let [others, collects] = [first, false];
  const policies = (node: number): Step => {
    const own = { host: '*', match, stream: true, ...(collects && { topics: [sourceTopics[match]] }) };
    const destinations = [own, ...others.filter((entry) => entry['match'] !== match)];
    return { kind: 'streams', act: 'policies', body: { destinations }, node };
  };
  return steps.flatMap((step): readonly Step[] => {
    if (step.kind !== 'streams') return [step];
    if (step.act === 'policies') {
      others = step.body.destinations ?? [];
      return [policies(step.node)];
    }
    if (step.act !== 'send' || !step.to.includes(match) || random.chance(0.4)) return [step];
    collects = !collects;
    return [policies(step.node), step];
  });
}

function drawReader(random: SimRandom, name: string, names: readonly string[]): ReaderPlan {
  const one = random.pick(names);
  return {
    name,
    destination: topics.includes(one) && random.chance(0.4) ? '/topic/r.*' : one,
    start: random.pick(starts),
    colour: random.chance(0.25) ? random.pick(colours) : null,
    isSlow: random.chance(0.3),
    knowsOrigin: random.chance(0.5),
  };
}

/** `chance`: that a policy makes streams. Its other keys come from the product's table, many in each seed. */
function createPolicyDraw(swarm: Swarm, names: readonly string[]): (chance: number) => readonly Entry[] {
  const { random } = swarm;
  const draws = Array.from({ length: random.pick([0, 6, 16]) }, () => new SettingsDraw(swarm));
  const own = { stream: undefined, retain: undefined, retainFor: undefined, retainBytes: undefined, ...namingKeys };
  // No reader is owed a message that expires, so a run with a lifetime checks little.
  const lifetime = random.chance(0.15) ? {} : { timeToLive: undefined };
  const others: Entry = Object.assign({}, ...draws.map((draw) => draw.entry('destinations')), own, lifetime);
  const entry = (match: string, chance: number): Entry => {
    const isQueue = match.startsWith('/queue/');
    const ofStream = random.chance(chance) && {
      ...(isQueue && { stream: true }),
      ...((!isQueue || random.chance(0.5)) && random.pick(limits)),
    };
    const plain = { ...ofStream, host: '*', match };
    // Adds every key that is valid together with the keys before it.
    return Object.entries(others).reduce((fitting: Entry, [key, value]) => {
      const larger = { [key]: value, ...fitting };
      return value !== undefined && isValid(larger) ? larger : fitting;
    }, plain);
  };
  const patterns = [...new Set(names.map((name) => (queues.includes(name) ? '/queue/>' : '/topic/r.>')))];
  return (chance) => [
    ...names.filter(() => random.chance(0.35)).map((name) => entry(name, chance)),
    ...patterns.filter(() => random.chance(0.9)).map((pattern) => entry(pattern, (1 + chance) / 2)),
  ];
}

function isValid(entry: Entry): boolean {
  try {
    checkDocument({ destinations: [entry] });
    return true;
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}
