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

type Named = Pick<Alarm, 'code' | 'about'>;

/** Returns the virtual host that an alarm concerns; null: the broker. `plainHost`: the host of plain names. */
export function hostOfAlarm({ code, about }: Named, plainHost: string): string | null {
  if (about === null) return null;
  if (code.startsWith('host-')) return about;
  if (kindOf(about) === null) return null;
  return hasHostMark(about) ? hostOf(about) : plainHost;
}

/** Returns the pages on which an operator continues. `plainHost`: the host of plain names. */
export function subjectsOf(alarm: Named, plainHost: string): readonly AlarmSubject[] {
  const { code, about } = alarm;
  const host = hostOfAlarm(alarm, plainHost);
  if (about === null) return [];
  if (code.startsWith('host-')) {
    const page = code === 'host-connections-full' ? 'connections' : 'queues';
    return [{ text: page, host, hash: `#/${page}` }];
  }
  if (host === null) return [];
  return [{ text: plainName(about), host, hash: destinationHref(plainName(about)) }];
}
