import { products, trials } from '../chaos/scenarios/comparison.ts';
import type { Tally } from '../chaos/scenarios/comparison.ts';

/** The results by trial and system. */
export type Tallies = ReadonlyMap<string, Tally>;

const counts = {
  sent: 'sent',
  lost: 'lost',
  doubled: 'doubled',
  stuck: 'stuck',
  deadLetters: 'dead letters',
} as const satisfies Record<keyof Tally, string>;
const names = Object.keys(counts) as readonly (keyof Tally)[];

const preface = `## Networks of three brokers

\`pnpm measure compatibility --networks --write\` writes this part. The same STOMP clients use three brokers of Lockstep, and three of ActiveMQ 5.17, which have duplex links over loopback. Each trial ran once.

- *Lost*: the message did not arrive.
- *Doubled*: the message arrived again after its ACK.
- *Stuck*: the message arrived only after each broker had a consumer.
- *Dead letters*: the message went to the dead letter queue, although no consumer had rejected it.

*ActiveMQ* has \`duplex\` network connectors. In a chain, it also has \`networkTTL="3"\`, because messages pass only one broker by default. *ActiveMQ with replay* has the documented settings for consumers that move: \`replayWhenNoConsumers\` with \`enableAudit="false"\`,
and in a chain \`consumerTTL="3"\`, \`messageTTL="100"\` and \`decreaseNetworkConsumerPriority\`.
`;

/** Returns the key of a trial with one system. */
export function tallyKey(trial: string, system: string): string {
  return `${trial} | ${system}`;
}

/** Returns the lines of the table, without trials that have no result yet. */
export function tallyRows(tallies: Tallies): readonly string[] {
  const head = ['', 'brokers', ...Object.values(counts)];
  const rows = trials.flatMap(({ name }) =>
    products.flatMap((system) => {
      const key = tallyKey(name, system.name);
      const tally = tallies.get(key);
      return tally === undefined ? [] : [`| ${key} | ${names.map((name) => tally[name]).join(' | ')} |`];
    }),
  );
  return [`| ${head.join(' | ')} |`, `| ${head.map(() => '---').join(' | ')} |`, ...rows];
}

/** Renders the part of the page about networks. */
export function renderNetworks(tallies: Tallies): string {
  const notes = trials.map(({ name, description, note }) => `- **${name}**: ${description}. ${note}.`);
  return [preface, ...tallyRows(tallies), '', ...notes, ''].join('\n');
}

/** Parses the results from a page. */
export function parseNetworks(page: string): Tallies {
  const tallies = new Map<string, Tally>();
  for (const line of page.split('\n')) {
    const match = /^\| ([^|`]+ \| [^|]+) \|((?: \d+ \|)+)$/.exec(line);
    if (match === null) continue;
    const numbers = match[2]!.split('|').map(Number);
    tallies.set(match[1]!, Object.fromEntries(names.map((name, i) => [name, numbers[i]])) as unknown as Tally);
  }
  return tallies;
}
