import type { Actor, Message, Scene } from '../law-check.ts';
import type { Entry } from '../run.ts';
import { entriesOf, meaningsOf, Rights } from './reference.ts';

/** Whether a revision that has been in force since that step grants something to the user. */
export function isGranted(
  scene: Scene,
  { user, broker }: Pick<Actor, 'user' | 'broker'>,
  grants: (rights: Rights) => boolean,
  since: number = scene.step,
): boolean {
  return scene.settingsSince(broker, since).some((settings) => grants(new Rights(settings, user)));
}

/** Whether the admin port admits the user, and so shows the broker as a whole. */
export function mayUseAdminPort({ run }: Scene, rights: Rights): boolean {
  return (run.file['admin'] as Entry | undefined)?.['operatorsOnly'] !== true || rights.isOperator;
}

/** See `meaningsOf`. Call it when the frame is sent, because exchanges change. */
export function meaningsNow(
  scene: Scene,
  { broker, host }: Actor,
  frame: Pick<Message, 'command' | 'headers'>,
): readonly (readonly string[])[] {
  return meaningsOf(frame, entriesOf(scene.settingsSince(broker, scene.step).at(-1)!.exchanges, host));
}

/** The canonical name for the parameter `name` of a route. */
export function nameInRoute(route: string, name: string = ''): string {
  return name.startsWith('/') ? name : `/${route.includes('/topics/') ? 'topic' : 'queue'}/${name}`;
}

export function describeActor({ user, broker, host }: Actor): string {
  return `${user} (${broker}, host ${host})`;
}
