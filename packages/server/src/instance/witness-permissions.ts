import type { SettingsDocument } from '@lockstep/config';
import type { RunningNode, SettingsFollower } from '@lockstep/node';

/** The keys of the broker's settings that decide what a user may do. A witness keeps the users of its file. */
const permissionKeys = new Set(['permissions', 'restricted', 'xaRecovery', 'virtualHosts', 'hosts']);

/**
 * Returns the function with which a witness puts the permissions of the master's latest revision in force. It resolves
 * with false if no master has answered. `current` returns null until the node has started.
 */
export function followPermissions(
  current: () => RunningNode | null,
  follower: Pick<SettingsFollower, 'putInForce'>,
): () => Promise<boolean> {
  // A revision is identified by its number and its time, because after a takeover another revision can have the same
  // number.
  let inForce = { revision: 0, atMs: 0 };
  return async () => {
    const node = current();
    if (node === null) return false;
    const history = await node.services.settings.history();
    if (!history.confirmed) return false;
    const [latest = inForce] = history.value;
    if (latest.revision === inForce.revision && latest.atMs === inForce.atMs) return true;
    const { value, confirmed } = await node.services.settings.read(null);
    if (!confirmed || value === null) return false;
    const entries = Object.entries(JSON.parse(value.document) as SettingsDocument);
    const document = JSON.stringify(Object.fromEntries(entries.filter(([key]) => permissionKeys.has(key))));
    follower.putInForce({ ...value, document });
    inForce = { revision: value.revision, atMs: value.atMs };
    return true;
  };
}
