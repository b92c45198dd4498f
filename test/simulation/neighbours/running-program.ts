import type { Address } from '@lockstep/kernel';
import type { Frame } from '@lockstep/stomp-server/codec';
import type { SimProcess } from '@lockstep/testkit';

import { SimClient } from '../sim-client.ts';
import type { ClientScript } from '../sim-client.ts';
import type { Flow, Program, Receiver, Route } from './team.ts';

/** A sender skips a flow's next messages while this many of its earlier ones have no RECEIPT or ERROR. */
const unansweredMax = 20;
const replyQueue = '/temp-queue/replies';

/** What a program asks its run, and tells it. */
export interface ProgramPorts {
  /** Returns the time that the program needs for a message; Infinity: it never ends. The call may kill the program. */
  startWork(program: Program, route: Route): number;
  noteConfirmed(flow: Flow, number: number): void;
  /** A worker has sent its reply to a request. The request is done when that reply arrives. */
  noteReplied(route: Route, number: number): void;
  noteDone(route: Route, number: number): void;
}

interface Subscription {
  readonly receiver: Receiver;
  readonly waiting: Frame[];
  running: number;
}

/** One process of a program. Each of its subscriptions has its own handlers, and acknowledges a message after its work. */
export class RunningProgram implements ClientScript {
  readonly connectHeaders: readonly (readonly [string, string])[];
  readonly process: SimProcess;
  readonly #program: Program;
  readonly #flows: readonly Flow[];
  readonly #ports: ProgramPorts;
  /** Null: the program is not connected. */
  #client: SimClient | null = null;
  /** The subscriptions of the present connection, by their ids. */
  readonly #subscriptions = new Map<string, Subscription>();
  /** The numbers of the messages that have no answer, for each flow. */
  readonly #unanswered = new Map<string, Set<number>>();

  constructor(
    program: Program,
    flows: readonly Flow[],
    process: SimProcess,
    nodes: readonly Address[],
    ports: ProgramPorts,
  ) {
    this.#program = program;
    this.#flows = flows;
    this.process = process;
    this.#ports = ports;
    const refusals = program.continuesAfterRefusal ? [['on-refusal', 'continue'] as const] : [];
    this.connectHeaders = [['client-id', program.name], ...refusals];
    new SimClient(program.name, process, nodes, this, '/');
  }

  get isConnected(): boolean {
    return this.#client !== null;
  }

  send({ name, destination, bytes, groups, wantsReplies }: Flow, number: number): void {
    const unanswered = this.#unanswered.get(name) ?? new Set();
    if (this.#client === null || unanswered.size >= unansweredMax) return;
    this.#unanswered.set(name, unanswered.add(number));
    const label = `${name} ${number}`;
    const group = groups === 0 ? {} : { JMSXGroupID: `${name}-${number % groups}` };
    const reply = wantsReplies ? { 'reply-to': replyQueue } : {};
    const headers = { destination, label, receipt: label, ...group, ...reply };
    this.#client.send('SEND', Object.entries(headers), 'x'.repeat(bytes));
  }

  connected(client: SimClient): void {
    this.#client = client;
    for (const receiver of new Set(this.#flows.flatMap(({ receivers }) => receivers))) {
      if (!receiver.programs.includes(this.#program)) continue;
      const { name: id, destination, headers } = receiver;
      this.#subscriptions.set(id, { receiver, waiting: [], running: 0 });
      client.send('SUBSCRIBE', Object.entries({ id, destination, ack: 'client-individual', ...headers }));
    }
  }

  disconnected(): void {
    this.#client = null;
    this.#subscriptions.clear();
    this.#unanswered.clear();
  }

  frame(_client: SimClient, frame: Frame): void {
    if (frame.command !== 'MESSAGE') return this.#handleAnswer(frame);
    if (frame.header('subscription') === replyQueue) {
      const { flow, number } = this.#readLabel(frame.header('label')!);
      return this.#ports.noteDone({ flow, receiver: flow.receivers[0]! }, number);
    }
    const subscription = this.#subscriptions.get(frame.header('subscription')!)!;
    subscription.waiting.push(frame.copy());
    this.#startWaiting(subscription);
  }

  #handleAnswer(frame: Frame): void {
    const label = frame.header('receipt-id');
    if (label === undefined) return;
    const { flow, number } = this.#readLabel(label);
    this.#unanswered.get(flow.name)?.delete(number);
    if (frame.command === 'RECEIPT') this.#ports.noteConfirmed(flow, number);
  }

  #readLabel(label: string): { readonly flow: Flow; readonly number: number } {
    const [name, number] = label.split(' ');
    return { flow: this.#flows.find((flow) => flow.name === name)!, number: Number(number) };
  }

  #startWaiting(subscription: Subscription): void {
    const { receiver, waiting } = subscription;
    while (subscription.running < receiver.concurrency && waiting.length > 0 && this.process.state === 'running') {
      const message = waiting.shift()!;
      const { flow, number } = this.#readLabel(message.header('label')!);
      const finish = (): void => {
        if (this.#subscriptions.get(receiver.name) !== subscription) return;
        subscription.running--;
        const destination = message.header('reply-to');
        if (destination === undefined) this.#ports.noteDone({ flow, receiver }, number);
        else {
          this.#ports.noteReplied({ flow, receiver }, number);
          this.#client!.send('SEND', Object.entries({ destination, label: message.header('label')! }));
        }
        this.#client!.send('ACK', [['id', message.header('ack')!]]);
        this.#startWaiting(subscription);
      };
      subscription.running++;
      const workMs = this.#ports.startWork(this.#program, { flow, receiver });
      if (workMs === 0) finish();
      else if (workMs !== Infinity) this.process.clock.setTimer(workMs, finish);
    }
  }
}
