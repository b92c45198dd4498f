import type { AdminSession, DestinationAction, ListedHost } from '@lockstep/admin/types';
import { signal } from '@preact/signals';
import type { ReadonlySignal } from '@preact/signals';

import { ask, whenForbidden, whenLoggedOut } from './api/ask.ts';
import { useResource } from './api/polled-resource.ts';
import { currentHost, hostHref, knownHosts } from './virtual-host.ts';

const hostsPath = 'api/v1/hosts';
/** The key in the tab's storage that tells the login page why it appears. */
const endedKey = 'lockstep-session-ended';

const known = signal<AdminSession | null>(null);
/** Null: the node has not answered yet. */
export const session: ReadonlySignal<AdminSession | null> = known;

/** Requests the session until the node answers. */
export async function openSession(): Promise<AdminSession> {
  let hadUser = false;
  // The node ends a session when it expires, the process ends or the passcode changes. Then the page reloads.
  whenLoggedOut(() => {
    sessionStorage.setItem(endedKey, hadUser ? 'ended' : 'required');
    location.reload();
  });
  // Somebody has changed the user's permissions, or the virtual hosts. The pages follow.
  whenForbidden(
    (path) => void (path !== hostsPath && path !== 'api/v1/session' && Promise.all([refreshSession(), refreshHosts()])),
  );
  for (;;) {
    try {
      const { value } = await ask<AdminSession>('GET', 'api/v1/session');
      known.value = value;
      hadUser = value.user !== null;
      return value;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
}

/** Asks again, because the user's permissions may have changed. */
export async function refreshSession(): Promise<void> {
  const answer = await ask<AdminSession>('GET', 'api/v1/session').catch(() => null);
  if (answer !== null) known.value = answer.value;
}

/** Whether the user may change the broker as a whole. */
export function administers(): boolean {
  return known.value?.administers === true;
}

/** Asks for the user's virtual hosts. Returns false if it leaves the page for one that the user may use. */
export async function refreshHosts(): Promise<boolean> {
  const answer = await ask<readonly ListedHost[]>('GET', hostsPath).catch(() => null);
  if (answer === null) return true;
  knownHosts.value = answer.value;
  const [first] = answer.value;
  if (first === undefined || answer.value.some(({ name }) => name === currentHost)) return true;
  location.replace(hostHref(first.name, '#/'));
  return false;
}

/** Whether the user may manage all queues, schedules and connections of the current virtual host. */
export function administersHost(): boolean {
  return administers() || knownHosts.value.some((host) => host.name === currentHost && host.administers);
}

/** Whether the pages about the whole broker are open to the user. With virtual hosts, they are for its administrators and watchers. */
export function seesBroker(): boolean {
  return known.value?.watches === true || known.value?.hasHosts !== true;
}

/** Returns what the user may do with the destination; nothing until the node has answered. */
export function useActions(destination: string): readonly DestinationAction[] {
  const path = `api/v1/session/actions?destination=${encodeURIComponent(destination)}`;
  return useResource<readonly DestinationAction[]>(path, 10_000).value ?? [];
}

/** Why this tab has left its page for the login; null: it has begun there. */
export function explainLogin(): string | null {
  const cause = sessionStorage.getItem(endedKey);
  if (cause === 'required') return 'The broker now has users, so you must log in.';
  return cause === null ? null : 'Your session has ended. Log in, and repeat an action that was not confirmed.';
}

/** @throws ApiError with the reason of a refusal */
export async function logIn(login: string, passcode: string): Promise<void> {
  await ask('POST', 'api/v1/session', { login, passcode });
  sessionStorage.removeItem(endedKey);
  location.reload();
}

/** A user who logs out is about to leave, and must learn soon that it has failed. */
const logOutMsMax = 5000;

/** @throws ApiError if the session may still be open */
export async function logOut(): Promise<void> {
  await ask('DELETE', 'api/v1/session', undefined, logOutMsMax);
  location.reload();
}
