import { createPolicy, defaultPolicyOf, hasWildcard, parsePolicyPattern } from '@lockstep/core';
import type {
  Collector,
  ConfiguredValues,
  DestinationPattern,
  DestinationPolicy,
  PolicyValues,
  RetentionRule,
} from '@lockstep/core';
import {
  aliasTargetOf,
  allTopics,
  bareName,
  BoundedCache,
  ByHost,
  defaultHost,
  hostOf,
  individualDeadLetterQueue,
  inHost,
  inHostOf,
  isForwardQueue,
  isNamedTopic,
  plainName,
  prefixOf,
  virtualTopicOf,
} from '@lockstep/kernel';

/** The keys that every rule has. */
type OriginalKey =
  | 'maxDeliveries'
  | 'deadLetter'
  | 'deadLetterQueue'
  | 'redeliveryDelay'
  | 'redeliveryBackoff'
  | 'redeliveryDelayMax'
  | 'timeToLive'
  | 'expired'
  | 'maxMessages'
  | 'maxBytes'
  | 'whenFull'
  | 'deleteIdle'
  | 'retain'
  | 'slowSubscriber'
  | 'sharedSubscriptions';

/**
 * An entry of `destinations`: the configured policy for all destinations that match a pattern. Nodes send rules to each
 * other.
 */
export interface DestinationRule extends Omit<ConfiguredValues, OriginalKey>, Pick<PolicyValues, OriginalKey> {
  /** A virtual host, or `*` for all; absent: the default one. The names in the rule are plain. */
  readonly host?: string | undefined;
  readonly match: string;
  /** Topics or patterns whose messages the queue in `match` collects, if `selector` selects them. */
  readonly topics?: readonly string[] | undefined;
  readonly selector?: string | undefined;
}

type Pattern = Pick<DestinationPattern, 'covers'>;

interface CompiledRule {
  readonly host: string | undefined;
  readonly pattern: Pattern;
  readonly rule: DestinationRule;
}

/** Memory for a policy, besides the name of its dead letter queue. */
const policyBytes = 320;

/** Finds the policy of each destination: that of the first matching rule. */
export class DestinationPolicies {
  #rules: readonly CompiledRule[] = [];
  #byHost = new ByHost<CompiledRule, readonly CompiledRule[]>([], (rules) => rules);
  #virtualHosts: readonly string[] = [];
  #limitsQueues = false;
  #deletesIdleQueues = false;
  #hasStreams = false;
  #retentionRules: readonly RetentionRule[] = [];
  #retainedTopics: readonly string[] = [];
  /** Called after each `reload`. */
  onReload: (() => void) | null = null;
  readonly #cache = new BoundedCache<DestinationPolicy>();
  /** What the destinations of a rule have in common, so that a miss in `#cache` costs only a copy. */
  readonly #policyByRule = new WeakMap<DestinationRule, DestinationPolicy>();

  /** @throws Error for an invalid pattern; the configuration has been validated before. */
  constructor(rules: readonly DestinationRule[], virtualHosts: readonly { readonly name: string }[] = []) {
    this.reload(rules, virtualHosts);
  }

  /** Replaces the rules. @throws Error as above. */
  reload(rules: readonly DestinationRule[], virtualHosts: readonly { readonly name: string }[] = []): void {
    this.#rules = rules.map((rule) => ({ host: rule.host, pattern: parsePattern(rule), rule }));
    this.#byHost = new ByHost(this.#rules, (ofHost) => ofHost);
    this.#virtualHosts = virtualHosts.map(({ name }) => name);
    this.#limitsQueues = rules.some(({ maxMessages, maxBytes }) => maxMessages > 0 || maxBytes > 0);
    this.#deletesIdleQueues = rules.some(({ deleteIdle, deleteIdleQueues }) => deleteIdle > 0 && deleteIdleQueues);
    this.#hasStreams = rules.some(({ stream }) => stream === true);
    this.#retentionRules = [defaultHost, ...this.#virtualHosts].flatMap((host) => this.#retentionRulesOf(host));
    this.#retainedTopics = this.#retentionRules.flatMap(({ topics, retains }) => (retains ? [topics] : []));
    this.#cache.clear();
    this.onReload?.();
  }

  /** The queues that collect topics. Here every rule counts, not only the first one that matches. */
  get collectors(): readonly Collector[] {
    return [defaultHost, ...this.#virtualHosts].flatMap((host) => this.#collectorsOf(host));
  }

  collectsTopics(queue: string): boolean {
    return this.#collectorsOf(hostOf(queue)).some((collector) => collector.queue === queue);
  }

  #collectorsOf(host: string): readonly Collector[] {
    return this.#byHost.of(host).flatMap(({ rule: { match, glob, topics = [], selector = '' } }) => {
      const queue = inHost(host, match);
      const virtual = topics.length > 0 || glob === true || hasWildcard(queue) ? null : virtualTopicOf(queue);
      const isDeclared = virtual !== null && this.ruleOf(queue)?.collectVirtualTopic === true;
      return (isDeclared ? [virtual] : topics).map((topic) => ({ queue, topic: inHost(host, topic), selector }));
    });
  }

  /** Whether any queue may be a stream by its policy. */
  get hasStreams(): boolean {
    return this.#hasStreams;
  }

  /** See `BrokerOptions.retainedTopics`. */
  get retainedTopics(): readonly string[] {
    return this.#retainedTopics;
  }

  /** See `BrokerOptions.retentionRules`. */
  get retentionRules(): readonly RetentionRule[] {
    return this.#retentionRules;
  }

  #retentionRulesOf(host: string): readonly RetentionRule[] {
    return this.#byHost.of(host).flatMap(({ rule: { match, glob, retain, retainFor = 0, retainBytes = 0 } }) => {
      if (match !== '>' && !isNamedTopic(match)) return [];
      // Links know neither globs nor levels behind a `>`, so such a `match` becomes the pattern of its first levels.
      const levels = bareName(match).split('.');
      const open = levels.findIndex((level) => level === '>' || (glob === true && /[*?]/.test(level)));
      const topics =
        open === -1 ? match : (prefixOf(match) || prefixOf(allTopics)) + [...levels.slice(0, open), '>'].join('.');
      const isNarrower = open !== -1 && (glob === true || open < levels.length - 1);
      const retains = retain + retainFor + retainBytes > 0;
      return [{ topics: inHost(host, topics), narrower: isNarrower ? match : '', retains }];
    });
  }

  /** Whether any plain queue may be deleted when it is unused. */
  get deletesIdleQueues(): boolean {
    return this.#deletesIdleQueues;
  }

  /** Whether any queue may have a limit. */
  get limitsQueues(): boolean {
    return this.#limitsQueues;
  }

  /** Whether a rule names this queue as its dead letter queue. */
  isForDeadLetters(queue: string): boolean {
    const plain = plainName(queue);
    return this.#byHost
      .of(hostOf(queue))
      .some(({ rule }) => rule.deadLetter === 'shared' && rule.deadLetterQueue === plain);
  }

  get rules(): readonly DestinationRule[] {
    return this.#rules.map(({ rule }) => rule);
  }

  /** The rules of the destination's virtual host whose `match` is exactly its name. */
  rulesNaming(destination: string): readonly DestinationRule[] {
    const plain = plainName(destination);
    return this.#byHost.of(hostOf(destination)).flatMap(({ rule }) => (rule.match === plain ? [rule] : []));
  }

  /** The first rule that matches. No pattern matches a forward queue. */
  ruleOf(destination: string): DestinationRule | undefined {
    if (isForwardQueue(destination)) return this.rulesNaming(destination)[0];
    const plain = plainName(destination);
    return this.#byHost.of(hostOf(destination)).find(({ pattern }) => pattern.covers(plain))?.rule;
  }

  /** Whether the topic's rule sets `slowSubscriber`, to any value. */
  hasSlowSubscriberPolicy(topic: string): boolean {
    // `policyOf` has a cache, and answers for the subscribers that drop messages, which ask again and again.
    return this.policyOf(topic).slowSubscriber !== 'disconnect' || this.ruleOf(topic)?.slowSubscriber !== undefined;
  }

  policyOf(destination: string): DestinationPolicy {
    const cached = this.#cache.get(destination);
    if (cached !== undefined) return cached;
    const rule = this.ruleOf(destination);
    const policy =
      rule === undefined
        ? defaultPolicyOf(destination)
        : this.#applyRule(this.#adaptToAlias(rule, destination), destination);
    this.#cache.set(destination, policy, policyBytes + 2 * destination.length);
    return policy;
  }

  #applyRule(rule: DestinationRule, destination: string): DestinationPolicy {
    let common = this.#policyByRule.get(rule);
    if (common === undefined) {
      common = createPolicy(rule);
      this.#policyByRule.set(rule, common);
    }
    return {
      ...common,
      deadLetterQueue: deadLetterQueueOf(rule, destination),
      subscribedTopics: rule.subscribeByName === true ? this.#topicsCollectedBy(destination) : null,
    };
  }

  #topicsCollectedBy(queue: string): readonly string[] {
    const topics = this.rulesNaming(queue).flatMap((rule) => rule.topics ?? []);
    return topics.map((topic) => inHostOf(queue, topic));
  }

  /**
   * Weakens a rule that matches an alias only by accident. The name `A::A` can stand for the queue `A`, and a pattern
   * can match `A::A` without matching `A`. The pattern's rule must then not make the alias a stream, which would keep
   * messages from the consumers of `A`. Nor must it remove messages that the rule of `A` keeps.
   */
  #adaptToAlias(rule: DestinationRule, destination: string): DestinationRule {
    const target = rule.match.includes('::') ? null : aliasTargetOf(destination);
    const own = target === null ? rule : this.ruleOf(target);
    if (own === rule) return rule;
    const larger = (key: 'timeToLive' | 'deleteIdle' | 'maxMessages' | 'maxBytes'): number =>
      rule[key] && own?.[key] ? Math.max(rule[key], own[key]) : 0;
    const { whenFull = 'wait', deleteIdleQueues = false, stream = false } = own ?? {};
    return {
      ...rule,
      stream: rule.stream === true && stream,
      timeToLive: larger('timeToLive'),
      deleteIdle: larger('deleteIdle'),
      deleteIdleQueues: rule.deleteIdleQueues === true && deleteIdleQueues,
      whenFull: rule.whenFull === 'drop-oldest' ? whenFull : rule.whenFull,
      ...(rule.whenFull === 'drop-oldest' &&
        whenFull === 'drop-oldest' && { maxMessages: larger('maxMessages'), maxBytes: larger('maxBytes') }),
    };
  }
}

function parsePattern({ match, glob = false }: DestinationRule): Pattern {
  const pattern = parsePolicyPattern(match, glob);
  if (pattern === undefined) throw new Error(`${match} is not a valid destination pattern`);
  return pattern;
}

function deadLetterQueueOf(rule: DestinationRule, destination: string): string | null {
  switch (rule.deadLetter) {
    case 'shared':
      return inHostOf(destination, rule.deadLetterQueue);
    case 'individual':
      return individualDeadLetterQueue(destination);
    case 'none':
      return null;
  }
}
