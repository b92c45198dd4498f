import { assert, AssertionError, isObject } from '@lockstep/kernel';
import type { JsonCheck, Logger, NodeId } from '@lockstep/kernel';
import type { LogMemberStatus, MemberQuestions, QuestionOutcome } from '@lockstep/raft-log';

/**
 * Why a request has no reply.
 *
 * - `no-master`: this node knows no master.
 * - `silent`: the other node has not replied in time.
 * - `declined`: its version does not know the request, it is not the master any more, or it can't serve the request
 *   now. On the wire, the reply is `null` in all three cases.
 * - `malformed`: its reply does not have the expected form.
 */
export type RequestFailure = 'no-master' | 'silent' | 'declined' | 'malformed';

export type RequestOutcome<Reply> =
  | { readonly reply: Reply; readonly failure?: never }
  | { readonly reply?: never; readonly failure: RequestFailure };

/** A handler returns this if it can't serve a request now. */
export const declined: unique symbol = Symbol('declined');
export type Declined = typeof declined;

type Handler<Args extends Arguments, Reply> = (...args: Args) => Reply | Declined | Promise<Reply | Declined>;
type Arguments = readonly unknown[];

/** The combined answers of all nodes. */
export interface NodeAnswers<Item> {
  readonly items: readonly Item[];
  /** Members that serve clients and have not answered. */
  readonly missing: readonly NodeId[];
}

/** The JSON of a request. */
export interface RequestForm<Args extends Arguments> {
  /** For the log. */
  readonly name: string;
  readonly encode: (...args: Args) => unknown;
  /** Returns null for other requests and for malformed ones. */
  readonly decode: (json: unknown) => Args | null;
}

/** A request without arguments: `{ key: value }`. `a.b` stands for a key `b` inside the key `a`. */
export function fixedAt(path: string, value: string | true = true): RequestForm<[]> {
  const form = valueAt(path, (json): json is typeof value => json === value);
  return { name: path, encode: () => form.encode(value), decode: (json) => form.decode(json) && [] };
}

/** A request with one argument: `{ key: argument }`. */
export function valueAt<Value>(path: string, check: JsonCheck<Value>): RequestForm<[Value]> {
  const keys = path.split('.');
  return {
    name: path,
    encode: (value) => keys.reduceRight<unknown>((inner, key) => ({ [key]: inner }), value),
    decode(json) {
      const value = keys.reduce((outer, key) => (isObject(outer) ? outer[key] : undefined), json);
      return check(value) ? [value] : null;
    },
  };
}

/** The node that sends and serves requests. */
export interface RequestPorts {
  readonly node: NodeId;
  readonly log: Logger;
  readonly questions: MemberQuestions;
  /** All members of the cluster, this node included. */
  readonly members: () => readonly LogMemberStatus[];
}

/** A row of the table of requests. */
abstract class RequestKind<Args extends Arguments, Reply> {
  protected readonly ports: RequestPorts;
  protected readonly form: RequestForm<Args>;
  protected handler: Handler<Args, Reply> | null = null;
  readonly #isReply: JsonCheck<Reply>;
  #hasWarned = false;

  constructor(ports: RequestPorts, form: RequestForm<Args>, isReply: JsonCheck<Reply>) {
    this.ports = ports;
    this.form = form;
    this.#isReply = isReply;
  }

  /** Sets the handler of this node, which gets only well-formed requests. Without a handler, the node declines. */
  serve(handler: Handler<Args, Reply>): void {
    assert(this.handler === null, `the request ${this.form.name} has two handlers`);
    this.handler = handler;
  }

  /** Returns null if the JSON is not a well-formed request of this kind. */
  tryServe(json: unknown): Promise<Reply | Declined> | null {
    const args = this.form.decode(json);
    return args === null ? null : this.#run(args);
  }

  protected outcomeOf(outcome: QuestionOutcome): RequestOutcome<Reply> {
    if (typeof outcome === 'string') return { failure: outcome === 'no-leader' ? 'no-master' : outcome };
    if (this.#isReply(outcome.answer)) return { reply: outcome.answer };
    // Some requests are repeated every second, so only the first failure is logged.
    if (!this.#hasWarned) {
      const problem = `ignored a malformed reply to the request ${this.form.name}`;
      this.ports.log.warn(`${problem}: compare the versions of the nodes with \`lockstep members\``);
    }
    this.#hasWarned = true;
    return { failure: 'malformed' };
  }

  async #run(args: Args): Promise<Reply | Declined> {
    try {
      return this.handler === null ? declined : await this.handler(...args);
    } catch (error) {
      // After a failed assertion, the state of this node can't be trusted, so that error must end the process.
      if (error instanceof AssertionError) throw error;
      this.ports.log.error(`could not serve the request ${this.form.name}: ${String(error)}`);
      return declined;
    }
  }
}

/** A request that the master serves, after a majority has confirmed that it still is the master. */
export class MasterRequest<Args extends Arguments, Reply> extends RequestKind<Args, Reply> {
  /** The master may be this node. */
  async ask(...args: Args): Promise<RequestOutcome<Reply>> {
    return this.outcomeOf(await this.ports.questions.askLeader(this.form.encode(...args)));
  }
}

/** A request that every node serves. */
export class NodeRequest<Args extends Arguments, Reply> extends RequestKind<Args, Reply> {
  readonly #timeoutMs: number | undefined;
  #asksStandby = false;
  #asksWitnesses = false;

  constructor(ports: RequestPorts, form: RequestForm<Args>, isReply: JsonCheck<Reply>, timeoutMs?: number) {
    super(ports, form, isReply);
    this.#timeoutMs = timeoutMs;
  }

  /** Makes `askOthers` and `collect` also ask the standby members that are up. They never count as missing. */
  withStandby(): this {
    this.#asksStandby = true;
    return this;
  }

  /** Like `withStandby`, for the witnesses. */
  withWitnesses(): this {
    this.#asksWitnesses = true;
    return this;
  }

  /** The member may be this node. */
  async ask(member: NodeId, ...args: Args): Promise<RequestOutcome<Reply>> {
    const { node, questions } = this.ports;
    if (member !== node) return this.outcomeOf(await questions.ask(member, this.form.encode(...args), this.#timeoutMs));
    const reply = this.handler === null ? declined : await this.handler(...args);
    return reply === declined ? { failure: 'declined' } : { reply };
  }

  /** Asks the other nodes that serve clients. Each reply is an item. */
  async askOthers(...args: Args): Promise<NodeAnswers<Reply>> {
    const { node, members } = this.ports;
    const others = members().filter(
      ({ id, part }) =>
        id !== node && (part !== 'witness' || this.#asksWitnesses) && (part !== 'standby' || this.#asksStandby),
    );
    const replies = await Promise.all(
      others.map(async ({ id, alive }) => (alive ? (await this.ask(id, ...args)).reply : undefined)),
    );
    return {
      items: replies.filter((reply) => reply !== undefined),
      missing: others
        .filter(({ part }, i) => replies[i] === undefined && part !== 'standby' && part !== 'witness')
        .map(({ id }) => id),
    };
  }

  /** Joins the lists of this node, which comes first, and of the other nodes that serve clients. */
  async collect<Item>(this: NodeRequest<Args, readonly Item[]>, ...args: Args): Promise<NodeAnswers<Item>> {
    const { node } = this.ports;
    const [{ reply }, { items, missing }] = await Promise.all([this.ask(node, ...args), this.askOthers(...args)]);
    return { items: [reply ?? [], ...items].flat(), missing: reply === undefined ? [node, ...missing] : missing };
  }
}

type Route = Pick<RequestKind<Arguments, unknown>, 'tryServe'>;

/** Passes each request that arrives to the row of the table that recognizes it, and declines all others. */
export class RequestRouter {
  readonly #ports: RequestPorts;
  readonly #masterRoutes: Route[] = [];
  readonly #nodeRoutes: Route[] = [];

  constructor(ports: RequestPorts) {
    this.#ports = ports;
    ports.questions.onQuestion((json, asLeader) => this.#serve(json, asLeader));
  }

  protected toMaster<Args extends Arguments, Reply>(
    form: RequestForm<Args>,
    isReply: JsonCheck<Reply>,
  ): MasterRequest<Args, Reply> {
    const request = new MasterRequest(this.#ports, form, isReply);
    this.#masterRoutes.push(request);
    return request;
  }

  /** `timeoutMs`: how long a node waits for the reply; by default a second. */
  protected toNode<Args extends Arguments, Reply>(
    form: RequestForm<Args>,
    isReply: JsonCheck<Reply>,
    timeoutMs?: number,
  ): NodeRequest<Args, Reply> {
    const request = new NodeRequest(this.#ports, form, isReply, timeoutMs);
    this.#nodeRoutes.push(request);
    return request;
  }

  async #serve(json: unknown, asMaster: boolean): Promise<unknown> {
    for (const route of asMaster ? this.#masterRoutes : this.#nodeRoutes) {
      const serving = route.tryServe(json);
      if (serving === null) continue;
      const reply = await serving;
      return reply === declined ? null : reply;
    }
    return null;
  }
}
