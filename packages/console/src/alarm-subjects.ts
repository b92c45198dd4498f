import type { Alarm } from '@lockstep/admin/types';
import { hasHostMark, hostOf, kindOf, plainName } from '@lockstep/kernel';

import { connectionHref, destinationHref } from './route.ts';

/** Something that an alarm concerns, with its page. */
export interface AlarmSubject {
  readonly text: string;
  /** The virtual host of the page; null: it shows the broker. */
  readonly host: string | null;
  readonly hash: string;
}

type Named = Pick<Alarm, 'code' | 'about' | 'connection' | 'queues'>;

/** Returns the virtual host that an alarm concerns; null: the broker. `plainHost`: the host of plain names. */
export function virtualHostOf({ code, about }: Named, plainHost: string): string | null {
  if (about === null) return null;
  if (code.startsWith('host-') || code === 'duplicate-window') return about;
  return kindOf(about) === null ? null : hostOfName(about, plainHost);
}

function hostOfName(name: string, plainHost: string): string {
  return hasHostMark(name) ? hostOf(name) : plainHost;
}

function destinationOf(name: string, plainHost: string): AlarmSubject {
  return { text: plainName(name), host: hostOfName(name, plainHost), hash: destinationHref(plainName(name)) };
}

/** Returns the pages on which an operator continues. `plainHost`: the host of plain names. */
export function subjectsOf(alarm: Named, plainHost: string): readonly AlarmSubject[] {
  const { code, about, connection, queues = [] } = alarm;
  const host = virtualHostOf(alarm, plainHost);
  if (code === 'host-full') return [{ text: 'largest queues', host, hash: '#/queues?largest=bytes' }];
  if (code === 'host-connections-full') return [{ text: 'connections', host, hash: '#/connections' }];
  const names = [...(about !== null && kindOf(about) !== null ? [about] : []), ...queues.map(({ name }) => name)];
  const subjects = names.map((name) => destinationOf(name, plainHost));
  const client = code === 'queue-full' ? 'a waiting producer' : 'its consumer';
  if (connection !== undefined) subjects.push({ text: client, host, hash: connectionHref(connection) });
  if (code.startsWith('xa-')) subjects.push({ text: 'XA branches', host: null, hash: '#/xa' });
  if (/^(?:link|broker)-/.test(code)) subjects.push({ text: 'Network', host: null, hash: '#/links' });
  if (/^(?:member|standby|disk|store)-/.test(code)) subjects.push({ text: 'Nodes', host: null, hash: '#/nodes' });
  return subjects;
}
