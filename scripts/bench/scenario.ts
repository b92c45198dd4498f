/** A load with producers and consumers that work at the same time. */
export interface Scenario {
  readonly name: string;
  readonly what: string;
  readonly producers: number;
  readonly consumers: number;
  /** Open receipts of each producer; 0: it asks for none. */
  readonly window: number;
  /** Messages a second in all; 0: as fast as the windows allow. */
  readonly rate: number;
  readonly bodyBytes: number;
  /**
   * True: the destination is a topic, whose subscribers acknowledge nothing. Default: a queue with
   * `ack:client-individual`.
   */
  readonly topic?: boolean;
  /** The queue's consumers acknowledge nothing. */
  readonly auto?: boolean;
  /** The messages are not persistent. */
  readonly volatile?: boolean;
  /** Messages that may be on their way between producers and consumers. Left out: no limit. */
  readonly backlogMax?: number;
  /** Messages in a transaction. */
  readonly batch?: number;
  /** All clients are at one slave, if the broker has any. */
  readonly atSlave?: boolean;
  /** Many queues, wildcards or selectors, of which each message matches one. `topics`: one for each consumer. */
  readonly many?: Many;
}

export interface Many {
  readonly of: 'queues' | 'topics' | 'wildcards' | 'selectors';
  readonly count: number;
}

/** Header lines that a broker needs in addition to STOMP's own, each with its line end. */
export interface Dialect {
  readonly connect: string;
  /** The authority that clients trust, as PEM. Absent: they use no TLS. */
  readonly ca?: string | undefined;
  /** Clients use WebSocket. */
  readonly isWebSocket?: boolean;
  /** The header lines of SEND and SUBSCRIBE for queues. */
  readonly queue: string;
  /** The header lines of a SEND that is not persistent. Default: `persistent:false`. */
  readonly volatile?: string;
  /** The header lines of a SUBSCRIBE with acknowledgements. They limit the unacknowledged messages to 100. */
  readonly prefetch: string;
  /** A queue must exist before several clients use it. */
  readonly makesQueuesFirst?: boolean;
}

export const lockstepDialect: Dialect = { connect: 'host:bench\n', queue: '', prefetch: 'prefetch-count:100\n' };

/** Header lines of each SEND, and of each SUBSCRIBE. */
export interface Targets {
  readonly sends: readonly string[];
  readonly subscriptions: readonly string[];
}

export function targetsOf(scenario: Scenario, dialect: Dialect, run: string): Targets {
  const isTopic = scenario.topic === true;
  const name = `/${isTopic ? 'topic' : 'queue'}/bench-${scenario.name}-${run}`;
  const persistence = scenario.volatile === true ? (dialect.volatile ?? 'persistent:false\n') : 'persistent:true\n';
  const send = `${isTopic ? '' : dialect.queue}${persistence}`;
  const prefetch = acknowledges(scenario) ? dialect.prefetch : '';
  const subscribe = `${isTopic ? '' : dialect.queue}${prefetch}`;
  const each = (line: (i: number) => string): readonly string[] =>
    Array.from({ length: scenario.many?.count ?? 1 }, (_, i) => line(i));
  const sends = (destination: (i: number) => string): readonly string[] =>
    each((i) => `destination:${destination(i)}\n${send}`);
  const subscriptions = (line: (i: number) => string): readonly string[] =>
    each((i) => `destination:${line(i)}\n${subscribe}`);
  switch (scenario.many?.of) {
    case 'queues':
    case 'topics':
      return { sends: sends((i) => `${name}.${i}`), subscriptions: subscriptions((i) => `${name}.${i}`) };
    case 'wildcards':
      return { sends: sends((i) => `${name}.${i}.a`), subscriptions: subscriptions((i) => `${name}.${i}.*`) };
    case 'selectors':
      return {
        sends: sends((i) => `${name}\nkind:${i}`),
        subscriptions: subscriptions((i) => `${name}\nselector:kind = '${i}'`),
      };
    case undefined:
      return { sends: sends(() => name), subscriptions: subscriptions(() => name) };
  }
}

/** The seconds in which a scenario with a fixed rate gives that many samples; 0: it runs at full speed. */
export function secondsForSamples(scenario: Scenario, samples: number): number {
  return scenario.rate === 0 ? 0 : samples / (scenario.rate * copiesOf(scenario));
}

/** The number of consumers that get each message. */
export function copiesOf({ topic, many, consumers }: Scenario): number {
  return topic === true && many === undefined ? consumers : 1;
}

export function acknowledges({ topic, auto }: Scenario): boolean {
  return topic !== true && auto !== true;
}
