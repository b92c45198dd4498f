/** A small team's brokers, programs and messages, as plain data. */
import type { Entry, Headers } from '../laws/run.ts';

/** The only broker of a team without a network, and otherwise the one to which the branches link. */
export const hub = 'paris';
/** The branch that the faults of networks hit. */
export const faultyBranch = 'lyon';
export const otherBranches: readonly string[] = ['nice', 'metz'];

export interface TeamBroker {
  readonly name: string;
  /** The brokers to which it opens a duplex link. */
  readonly linksTo: readonly string[];
  /** The entries of `destinations` in its file. */
  readonly policies: Entry[];
}

/** A process with one connection, on a machine of its own. */
export interface Program {
  readonly name: string;
  readonly broker: string;
  /** It connects with `on-refusal:continue`, as Lockstep's client does. */
  readonly continuesAfterRefusal: boolean;
}

/** Consumers that get each message once among them: the workers of a queue, or one subscriber of a topic. */
export interface Receiver {
  readonly name: string;
  /** False: they miss what is sent while they are not connected. */
  readonly isDurable: boolean;
  /** What they subscribe to. */
  readonly destination: string;
  /** The broker whose policy or declaration collects a topic for them; null: they need none. */
  readonly collectedAt: string | null;
  readonly programs: readonly Program[];
  /** The messages that each program handles at a time. */
  readonly concurrency: number;
  /** The headers of their SUBSCRIBE frames. */
  readonly headers: Headers;
}

/** Messages that one program sends to one destination at a constant rate. */
export interface Flow {
  readonly name: string;
  readonly sender: Program;
  readonly destination: string;
  /** Infinity: the flow has a single message. */
  readonly intervalMs: number;
  readonly bytes: number;
  /** The time that a consumer needs for each message. */
  readonly workMs: number;
  /** Its messages take turns among this number of groups; 0: they have none. */
  readonly groups: number;
  /** Its messages are requests, which count as handled when the sender has the reply. */
  readonly wantsReplies: boolean;
  readonly receivers: readonly Receiver[];
}

export interface Team {
  /** The size of the hub. Each branch has one node. */
  readonly hubNodes: number;
  readonly brokers: readonly TeamBroker[];
  /** The first one is the flow that the fault hits. */
  readonly flows: readonly Flow[];
}

/**
 * The way of a flow to one of its receivers. The check compares the pace of each such route with and without the
 * fault.
 */
export interface Route {
  readonly flow: Flow;
  readonly receiver: Receiver;
}

export function routesOf({ flows }: Team): readonly Route[] {
  return flows.flatMap((flow) => flow.receivers.map((receiver) => ({ flow, receiver })));
}

export function programsOf(team: Team): readonly Program[] {
  return [...new Set(routesOf(team).flatMap(({ flow, receiver }) => [flow.sender, ...receiver.programs]))];
}

export function nameRoute({ flow, receiver }: Route): string {
  return `${flow.name} to ${receiver.name}`;
}

/** Whether the route has no way around that broker. */
export function needsBroker({ flow, receiver }: Route, broker: string): boolean {
  if (flow.sender.broker === broker || receiver.collectedAt === broker) return true;
  return receiver.programs.every((program) => program.broker === broker);
}

/** Whether all messages of the route stay at one broker. */
export function isLocal({ flow, receiver }: Route): boolean {
  const brokers = [receiver.collectedAt ?? flow.sender.broker, ...receiver.programs.map(({ broker }) => broker)];
  return brokers.every((broker) => broker === flow.sender.broker);
}

/** Returns lines for a person who reads a failure. */
export function describeTeam(team: Team): readonly string[] {
  const brokers = team.brokers.map(({ name, linksTo, policies }) => {
    const nodes = name === hub ? team.hubNodes : 1;
    return `broker ${name}: ${JSON.stringify({ nodes, linksTo, policies })}`;
  });
  const flows = team.flows.flatMap(({ name, sender, destination, receivers, ...details }) => [
    `flow ${name}: ${sender.name} sends to ${destination} ${JSON.stringify(details)}`,
    ...receivers.map(({ name, programs, destination, headers }) => {
      const names = programs.map((program) => program.name).join(', ');
      return `  receiver ${name}: ${destination} at ${names} ${JSON.stringify(headers)}`;
    }),
  ]);
  const continuing = programsOf(team).filter(({ continuesAfterRefusal }) => continuesAfterRefusal);
  return [...brokers, ...flows, `with on-refusal:continue: ${continuing.map(({ name }) => name).join(', ')}`];
}
