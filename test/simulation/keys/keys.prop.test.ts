/** Three simulated nodes agree with `KeyModel`, for pipelined frames, transactions, and frames that a client repeats. */
import { assert } from '@lockstep/kernel';
import { fc, isShortRun } from '@lockstep/testkit';
import t from 'tap';

import { ScriptedCluster } from '../scenarios/scripted-cluster.ts';
import type { ScriptedClient } from '../scenarios/scripted-cluster.ts';
import { bodyText } from '../sim-client.ts';
import { KeyModel } from './key-model.ts';
import type { Acknowledgement, KeyedSend, KeyRequest } from './key-model.ts';

t.setTimeout(0);

const key = fc.constantFrom('k', 'k', 'l');
const send = fc.record({ do: fc.constantFrom('keep', 'replace', 'remove'), key });
const part = fc.oneof({ weight: 4, arbitrary: send }, fc.constant({ do: 'ack' } as const));
const rounds = fc.array(
  fc.record({
    node: fc.nat(2),
    requests: fc.array(
      fc.oneof(
        { weight: 4, arbitrary: part },
        { weight: 2, arbitrary: fc.record({ do: fc.constant('ask' as const), key }) },
        fc.record({ do: fc.constant('commit' as const), parts: fc.array(part, { maxLength: 3 }) }),
      ),
      { minLength: 1, maxLength: 8 },
    ),
    /**
     * The fault comes the drawn time after the frames. The client then repeats all requests, except the first `seen` of
     * those that have a RECEIPT.
     */
    fault: fc.option(
      fc.record({ ends: fc.constantFrom('connection', 'node', 'master'), afterMs: fc.nat(12), seen: fc.nat(3) }),
      { freq: 2 },
    ),
  }),
  { minLength: 1, maxLength: 4 },
);
type Round = typeof rounds extends fc.Arbitrary<(infer One)[]> ? One : never;

/** Returns the results of the client's first requests, as far as they have their RECEIPTs. */
function resultsOf(client: ScriptedClient): readonly string[] {
  const results: string[] = [];
  for (let receipt; (receipt = client.receipt(String(results.length)));)
    results.push((receipt.header('lockstep-key-result') ?? '').replace('outdated', 'absent'));
  return results;
}

function sendRequest(
  client: ScriptedClient,
  destination: string,
  request: KeyRequest,
  headers: Readonly<Record<string, string>>,
): void {
  if (request.do === 'commit') {
    const transaction = headers['receipt']!;
    client.send('BEGIN', { transaction });
    for (const one of request.parts) sendRequest(client, destination, one, { transaction });
    client.send('COMMIT', { transaction, ...headers });
  } else if (request.do === 'ack') {
    const message = client.messages.find((frame) => bodyText(frame) === request.id)!;
    client.send('ACK', { id: message.header('ack')!, ...headers });
  } else {
    const keyed = { destination, 'lockstep-key': request.key, 'lockstep-key-action': request.do };
    if (request.do === 'ask') client.send('SEND', { ...keyed, ...headers });
    else client.send('SEND', { ...keyed, 'duplicate-id': request.id, ...headers }, request.id);
  }
}

/** Plays rounds on one queue. After a fault, it keeps each model that explains what the client has seen. */
class KeyRun {
  readonly #site: ScriptedCluster;
  readonly #destination: string;
  #model = new KeyModel();
  #ids = 0;

  constructor(site: ScriptedCluster, destination: string) {
    this.#site = site;
    this.#destination = destination;
  }

  async play({ node, requests: drawn, fault }: Round): Promise<void> {
    const site = this.#site;
    const requests = this.#complete(drawn);
    const own = site.nodes[node]!;
    const client = await this.#connect(own.name);
    await this.#takeAll(client);
    for (const [i, request] of requests.entries())
      sendRequest(client, this.#destination, request, { receipt: String(i) });
    if (fault === null) await site.until('all RECEIPTs', () => resultsOf(client).length === requests.length);
    else await site.pass(fault.afterMs);
    const results = resultsOf(client);
    const expected = requests.slice(0, results.length).map((request) => this.#model.apply(request));
    requireSame(results, expected);
    let models = [this.#model];
    if (fault === null) await this.#disconnect(client);
    else {
      const killed = fault.ends === 'node' ? own : site.nodes[0];
      if (fault.ends !== 'connection') site.cluster.kill(killed);
      client.stop();
      site.cluster.start(killed);
      await site.pass(3000);
      // The broker has applied the requests up to some point.
      for (const request of requests.slice(results.length)) {
        models.push(new KeyModel(models.at(-1)));
        models.at(-1)!.apply(request);
      }
      models = await this.#repeat(requests.slice(Math.min(fault.seen, results.length)).filter(isRepeatable), models);
    }
    const bodies = await this.#browse();
    const found = models.find((model) => model.bodies.join() === bodies.join());
    assert(
      found !== undefined,
      `the queue has [${bodies.join()}], not one of ${JSON.stringify(models.map((model) => model.bodies))}`,
    );
    this.#model = found;
  }

  /** Gives each SEND its id, and each ACK a message that the client holds. */
  #complete(drawn: Round['requests']): readonly KeyRequest[] {
    const held = [...this.#model.bodies];
    const completePart = (one: Omit<KeyedSend, 'id'> | { readonly do: 'ack' }): (KeyedSend | Acknowledgement)[] => {
      if (one.do !== 'ack') return [{ ...one, id: `m${++this.#ids}` }];
      return held.splice(0, 1).map((id) => ({ do: 'ack', id }));
    };
    return drawn.flatMap((one): KeyRequest[] => {
      if (one.do === 'commit') return [{ do: 'commit', parts: one.parts.flatMap(completePart) }];
      return one.do === 'ask' ? [one] : completePart(one);
    });
  }

  /** The client gets the messages that are there, and no later ones. */
  async #takeAll(client: ScriptedClient): Promise<void> {
    const { length } = this.#model.bodies;
    client.send('SUBSCRIBE', { id: '0', destination: this.#destination, ack: 'client-individual', receipt: 'in' });
    await this.#site.until(
      'the messages',
      () => client.receipt('in') !== undefined && client.messages.length >= length,
    );
    client.send('UNSUBSCRIBE', { id: '0', drain: 'true', receipt: 'drain' });
    await this.#site.until('the drain', () => client.receipt('drain') !== undefined);
    requireSame(client.messages.map(bodyText), this.#model.bodies);
  }

  /** Returns the models that give the same results. */
  async #repeat(requests: readonly KeyRequest[], models: readonly KeyModel[]): Promise<KeyModel[]> {
    const client = await this.#connect(this.#site.nodes[1].name);
    for (const [i, request] of requests.entries())
      sendRequest(client, this.#destination, request, { receipt: String(i) });
    await this.#site.until('the RECEIPTs of the repetition', () => resultsOf(client).length === requests.length);
    await this.#disconnect(client);
    const results = resultsOf(client).join();
    const left = models.filter((model) => requests.map((request) => model.apply(request)).join() === results);
    assert(left.length > 0, `no model explains the results ${results} of the repetition ${JSON.stringify(requests)}`);
    return left;
  }

  async #browse(): Promise<readonly string[]> {
    const client = await this.#connect(this.#site.nodes[2].name);
    client.send('SUBSCRIBE', { id: '0', destination: this.#destination, browser: 'true' });
    await this.#site.until('the end of the queue', () => client.messages.at(-1)?.header('browser') === 'end');
    await this.#disconnect(client);
    return client.messages.slice(0, -1).map(bodyText);
  }

  async #connect(node: string): Promise<ScriptedClient> {
    return this.#site.connect(this.#site.cluster.nodes.find(({ name }) => name === node)!);
  }

  async #disconnect(client: ScriptedClient): Promise<void> {
    client.send('DISCONNECT', { receipt: 'out' });
    await this.#site.until('the end of the connection', () => client.receipt('out') !== undefined);
    client.stop();
  }
}

function requireSame(found: readonly string[], expected: readonly string[]): void {
  assert(found.join() === expected.join(), `the client has got [${found.join()}], not [${expected.join()}]`);
}

/** An acknowledgement ends with its connection. */
function isRepeatable(request: KeyRequest): boolean {
  return request.do === 'commit' ? request.parts.every(isRepeatable) : request.do !== 'ack';
}

async function check(all: readonly Round[]): Promise<void> {
  const run = new KeyRun(await ScriptedCluster.start(), '/queue/keyed');
  for (const round of all) await run.play(round);
}

t.test('a repeated `remove` removes nothing, also if the first one has found nothing', async (t) => {
  const requests = (['remove', 'keep'] as const).map((action) => ({ do: action, key: 'k' }) as const);
  await t.resolves(check([{ node: 1, requests, fault: { ends: 'node', afterMs: 100, seen: 0 } }]));
});

t.test('a question sees the earlier frames of its connection, and no later ones', async (t) => {
  const actions = ['ask', 'keep', 'ask', 'remove', 'ask', 'keep'] as const;
  const first = actions.map((action) => ({ do: action, key: 'k' }) as const);
  const second = [first[0]!, { do: 'ack' } as const, first[0]!];
  await t.resolves(check([first, second].map((requests) => ({ node: 1, requests, fault: null }))));
});

t.test('the broker agrees with the model of keys', async () => {
  await fc.assert(fc.property(rounds, check), { numRuns: isShortRun ? 12 : 300 });
});
