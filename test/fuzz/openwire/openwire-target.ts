import { BlockedProducers } from '@lockstep/core';
import { InputBudget, silentLogger } from '@lockstep/kernel';
import type { SessionId } from '@lockstep/kernel';
import { decodeStructure, OpenWireConnection } from '@lockstep/openwire-server';
import { defaultFlowOptions, defaultStompLimits, StompConnection } from '@lockstep/stomp-server';
import { SimRandom } from '@lockstep/testkit';

import { FuzzClock } from '../fuzz-clock.ts';
import { FuzzConnection } from '../fuzz-connection.ts';
import { generatedTarget } from '../fuzz-target.ts';
import { FuzzBroker } from '../stomp/fuzz-broker.ts';
import { clientClassName, drawJmsClient } from './client-commands.ts';
import type { FuzzCase, FuzzTarget, Outcomes } from '../fuzz-target.ts';

/** The limits are small, so that inputs exceed each of them. */
const limits = {
  ...defaultStompLimits,
  headerBytes: 1000,
  headers: 30,
  bodyBytes: 10_000,
  subscriptions: 2,
  transactions: 1,
};
const budgetBytes = 30_000;
const turnsMax = 100;

/** One JMS client, its translation and a STOMP session for each login, in front of a simulated broker. */
class OpenWireRun {
  readonly #random: SimRandom;
  readonly #clock = new FuzzClock();
  readonly #broker: FuzzBroker;
  readonly #budget = new InputBudget(budgetBytes);
  readonly #connection = new FuzzConnection(this.#clock, false);
  readonly #sessions: SessionId[] = [];
  #closes = 0;

  constructor(seed: FuzzCase['seed']) {
    this.#random = new SimRandom(seed);
    this.#broker = new FuzzBroker(this.#random);
    this.#broker.refusals = this.#random.chance(0.2) ? 0.1 : 0;
    const clock = this.#clock;
    const shared = { limits, budget: this.#budget, clock, log: silentLogger };
    let served: StompConnection;
    const translated = new OpenWireConnection(this.#connection, {
      ...{ ...shared, broker: 'paris', version: '0', heartBeatTimers: clock },
      resourceId: 'paris:a:1',
      sharedResourceId: () => null,
      serving: () => served,
      adviceFor: () => '',
    });
    const startSession = (): void => {
      const session = `f-${this.#sessions.length + 1}` as SessionId;
      this.#sessions.push(session);
      served = new StompConnection(translated, this.#broker, {
        ...{ ...shared, session, secrets: { below: () => 0 }, producers: new BlockedProducers(clock, silentLogger) },
        self: { broker: 'paris', server: 'lockstep/fuzz', failover: () => '' },
        flow: { ...defaultFlowOptions, unansweredRequests: 8, readingMsMax: 15_000 },
        // A client can log out and stay. Like a node, the run then gives it the next session.
        onClosed: () => {
          if (translated.awaitsSession) startSession();
          else this.#closes++;
        },
      });
    };
    startSession();
  }

  /** Throws what is wrong. */
  run(parts: readonly Uint8Array[]): Outcomes {
    for (const part of parts) this.#send(part);
    if (this.#random.chance(0.2)) this.#connection.reset();
    else this.#connection.finish();
    for (let turn = 0; this.#closes === 0; turn++) {
      if (turn > turnsMax) throw new Error('the connection never closes');
      this.#connection.reading(true);
      this.#broker.accept(true);
      this.#turn(true, turn === 0 ? 0 : 500);
    }
    this.#turn(true, 0);
    if (this.#closes !== 1) throw new Error(`the end of the connection was reported ${this.#closes} times`);
    if (this.#budget.used !== 0) throw new Error(`${this.#budget.used} bytes of input are still counted`);
    if (this.#sessions.some((session) => this.#broker.has(session)))
      throw new Error('a session outlives its connection');
    if (this.#clock.timers !== 0) throw new Error('a timer outlives its connection');
    return countCommands(Buffer.concat(this.#connection.written));
  }

  #send(part: Uint8Array): void {
    const random = this.#random;
    const cut = random.chance(0.3) ? random.below(part.length + 1) : 0;
    for (const piece of [part.subarray(0, cut), part.subarray(cut)]) if (piece.length > 0) this.#connection.feed(piece);
    if (random.chance(0.3)) return;
    if (random.chance(0.2)) this.#connection.reading(random.chance(0.8));
    if (random.chance(0.2)) this.#broker.accept(random.chance(0.8));
    if (random.chance(0.002)) this.#broker.drop(this.#sessions.at(-1)!, random.chance(0.5));
    this.#turn(random.chance(0.7), random.chance(0.05) ? random.pick([300, 2500, 40_000]) : 0);
  }

  #turn(answersAll: boolean, ms: number): void {
    this.#clock.endTurn();
    this.#broker.turn(answersAll);
    this.#clock.endTurn();
    this.#clock.pass(ms);
  }
}

/** Throws if the output is not a sequence of whole commands. */
function countCommands(output: Buffer): Outcomes {
  if (output.includes(clientClassName)) throw new Error("the broker passes a client's class name on");
  const counts: Record<string, number> = {};
  for (let at = 0; at < output.length; at += 4 + output.readInt32BE(at)) {
    const { kind } = decodeStructure(output.subarray(at + 4, at + 4 + output.readInt32BE(at)));
    counts[kind] = (counts[kind] ?? 0) + 1;
  }
  return counts;
}

export function openWireTarget(): FuzzTarget {
  return generatedTarget({
    name: 'openwire',
    summary: 'streams of JMS clients, damaged and cut anywhere',
    shortCases: 100,
    generate: async (random) => drawJmsClient(random),
    check: async ({ seed, parts }) => new OpenWireRun(seed).run(parts),
  });
}
