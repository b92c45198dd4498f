import type { Alarm, AlarmCode, Explanation, ReasonCode } from '@lockstep/node';

import type { Entry, Settings } from '../laws/run.ts';
import { linkUser, operator, passcode, userEntry } from '../laws/run.ts';

export interface SiteClient {
  readonly frames: readonly { readonly command: string; readonly headers: Readonly<Record<string, string>> }[];
  say(frames: string): void;
  stopReading(): void;
  drop(): void;
}

/** A running broker, simulated or real. Its nodes have numbers from 0. */
export interface Site {
  /** The URI of its first node, for links. */
  readonly uri: string;
  /** Opens a connection that has sent nothing. */
  open(node: number): Promise<SiteClient>;
  /** Returns the JSON of the answer. `route`: such as `GET /api/v1/alarms`. */
  ask(node: number, route: string, user?: string, body?: Entry): Promise<unknown>;
  master(): Promise<number>;
  until(what: string, isDone: () => boolean | Promise<boolean>): Promise<void>;
  /** The node stops without closing its connections. */
  freeze(node: number): void;
  kill(node: number): Promise<void>;
}

/** Faults that only a simulated machine has. */
export interface MachineFaults {
  hangDisk(node: number): void;
}

/** A situation in which messages do not move, and what the operator must learn about it. */
export interface Incident {
  /** The question to `explain`, and codes in its answer. */
  readonly subject: string;
  readonly reasons: readonly ReasonCode[];
  readonly alarm: AlarmCode;
  /** Default: the subject. */
  readonly about?: string | null;
  /** Matches the reason of the alarm. */
  readonly text?: RegExp;
  /** The virtual host of the subject. */
  readonly host?: string;
}

export interface Staged {
  /** The node that is asked. */
  readonly node: number;
  readonly incidents: readonly Incident[];
  /** Destinations that must have no alarm. */
  readonly quiet?: readonly string[];
  /** What the clients keep doing during the incident. This function is called a few times each second. */
  readonly tick?: (number: number) => void | Promise<void>;
}

export interface Scene<Extra = unknown> {
  readonly name: string;
  readonly nodes: number;
  /** Keys of each node's file. */
  readonly file?: Entry;
  readonly hasSmallHeap?: true;
  /** The size of each node's disk. */
  readonly diskBytes?: number;
  /** A second broker of one node, with these settings. */
  readonly other?: Settings;
  readonly settings?: (otherUri: string) => Settings;
  stage(site: Site & Extra, other: Site): Promise<Staged>;
}

/** Gives both brokers their settings, with the users. */
export async function applySettings(scene: Omit<Scene, 'stage'>, site: Site, other: Site): Promise<void> {
  const users = [operator, 'ann', linkUser].map(userEntry);
  const apply = async (to: Site, settings?: Settings): Promise<unknown> =>
    to.ask(0, 'POST /api/v1/settings', operator, { document: { users, ...settings } });
  if (other !== site) await apply(other, scene.other);
  await apply(site, scene.settings?.(other.uri));
}

export async function connectTo(site: Site, node: number, headers = '', user: string = operator): Promise<SiteClient> {
  const client = await site.open(node);
  client.say(`CONNECT\naccept-version:1.2\nlogin:${user}\npasscode:${passcode}\n${headers}\n\0`);
  await site.until('CONNECTED', () => client.frames.length > 0);
  if (client.frames[0]!.command !== 'CONNECTED') throw new Error(client.frames[0]!.headers['message']);
  return client;
}

export function sendFrames(destination: string, count = 1, headers = '', bytes = 1): string {
  return `SEND\ndestination:${destination}\n${headers}\n${'x'.repeat(bytes)}\0`.repeat(count);
}

export function subscribeFrame(
  destination: string,
  headers = 'ack:client-individual\n',
  id: string = destination,
): string {
  return `SUBSCRIBE\nid:${id}\ndestination:${destination}\n${headers}\n\0`;
}

/** Sends the frames and waits until they have had their effect. Returns the text of an ERROR, or null. */
export async function complete(site: Site, client: SiteClient, frames: string): Promise<string | null> {
  const from = client.frames.length;
  const last = frames.lastIndexOf('\0', frames.length - 2) + 1;
  client.say(frames.slice(0, last) + frames.slice(last).replace('\n', '\nreceipt:done\n'));
  const findAnswer = (): SiteClient['frames'][number] | undefined =>
    client.frames.slice(from).find(({ command }) => command !== 'MESSAGE');
  await site.until('an answer', () => findAnswer() !== undefined);
  return findAnswer()!.headers['message'] ?? null;
}

export function messagesOf({ frames }: SiteClient, destination: string): readonly Readonly<Record<string, string>>[] {
  return frames.flatMap(({ headers }) => (headers['destination'] === destination ? [headers] : []));
}

/** Returns a function that acknowledges the next message of the destination, if the client has one. */
export function createAcknowledger(client: SiteClient, destination: string): () => void {
  let next = 0;
  return () => {
    while (next < client.frames.length && client.frames[next]!.headers['destination'] !== destination) next++;
    if (next < client.frames.length) client.say(`ACK\nid:${client.frames[next++]!.headers['ack']}\n\n\0`);
  };
}

export async function listAlarms(site: Site, node: number, user?: string): Promise<readonly Alarm[]> {
  return (await site.ask(node, 'GET /api/v1/alarms', user)) as readonly Alarm[];
}

export function findAlarm(
  alarms: readonly Alarm[],
  { subject, alarm, about = subject, text }: Incident,
): Alarm | undefined {
  return alarms.find((one) => one.code === alarm && one.about === about && (text?.test(one.reason) ?? true));
}

/** Returns the reasons of the incident that `explain` does not give. */
export async function findMissingReasons(site: Site, node: number, incident: Incident): Promise<readonly string[]> {
  const query = `subject=${encodeURIComponent(incident.subject)}&host=${incident.host ?? '/'}`;
  const { reasons } = (await site.ask(node, `GET /api/v1/explain?${query}`)) as Explanation;
  return incident.reasons.filter((wanted) => !reasons.some(({ code }) => code === wanted));
}
