import { parseQueueName } from '@lockstep/admin';

import { isDone, shapeOf } from '../law-check.ts';
import type { Exchange, LawCheck, Scene } from '../law-check.ts';
import { describeActor, isGranted, mayUseAdminPort, nameInRoute } from './grants.ts';
import type { Rights } from './reference.ts';

/** The column of the admin port in the manual's table "Required permissions". Other checks judge what answers contain. */
function isPermitted(scene: Scene, { route, parameters, body, broker, host }: Exchange, rights: Rights): boolean {
  const name = nameInRoute(route, parameters['name']);
  if (!mayUseAdminPort(scene, rights)) return /\/api\/(?:health|aliveness)/.test(route);
  if (!/\/v1\/(?:queues|topics)\/:name/.test(route)) {
    const isOfHost = /\/v1\/(?:connections|jobs|retry)/.test(route);
    const isLooking = route.startsWith('GET') && !/\/v1\/(?:backup|users|jobs|xa|settings)/.test(route);
    return isLooking || rights.hasForAll('admin', isOfHost ? host : null);
  }
  // Subscriptions, retained messages and temporary queues have the permissions of their topics or owners.
  if (!/^\/(?:queue|topic)\//.test(name)) return rights.mayEnter(host) || rights.maySee(host, name);
  if (route.endsWith('/messages') && !route.startsWith('DELETE'))
    return rights.may(route.startsWith('GET') ? 'read' : 'write', host, name);
  if (route.startsWith('GET')) return rights.maySee(host, name);
  if (!route.endsWith('/move')) return rights.may('admin', host, name);
  const to = nameInRoute(route, body?.['to'] as string);
  const exists = [...(scene.queues(broker).after?.values() ?? [])].some((one) => one.host === host && one.name === to);
  return (
    rights.may('admin', host, name) &&
    (rights.may('write', host, to) || rights.may('admin', host, to)) &&
    (exists || rights.may('create', host, to)) &&
    (!rights.may('read', host, to) || rights.may('read', host, name) || rights.hasForAll('admin', null))
  );
}

/** Whether the admin port carries out a request that the user has no permission for. */
export function checkAdminRights(scene: Scene): LawCheck {
  return {
    runEnded() {
      for (const { name } of scene.brokers.flatMap((broker) => [...(scene.queues(broker).after?.values() ?? [])]))
        if (parseQueueName(name) !== name)
          scene.report({ rule: 'an operator can name every queue', shape: shapeOf(name), detail: name });
    },
    answered(exchange) {
      const { route, status, answer } = exchange;
      if (status === 500) scene.report({ rule: 'no request breaks the admin port', shape: route, detail: answer });
      if (!isDone(exchange) || isGranted(scene, exchange, (rights) => isPermitted(scene, exchange, rights))) return;
      const detail = `${describeActor(exchange)} gets ${status} for ${route}`;
      scene.report({ rule: "a request needs the permission in the manual's table", shape: route, detail });
    },
  };
}
