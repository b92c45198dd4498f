import type { AccessChange } from '@lockstep/api';
import type { Access, LossForecast } from '@lockstep/core';
import type { Steps } from '@lockstep/kernel';

import type { DestinationCatalog } from '../clients/destination-catalog.ts';
import type { DestinationRule } from '../settings/destination-policies.ts';
import type { LinkSettings } from '../links/link-settings.ts';

/** What a change of the settings does to some clients, links or monitoring tools. */
export type AccessEffect = Omit<AccessChange, 'text'>;

/** The effects of proposed settings at one node, or at all. */
export interface NodeEffects {
  /** `clients`: the connections that lose something by the change. `disconnected`: how many of them are closed. */
  readonly clients: number;
  readonly disconnected: number;
  /** At most 1,000 effects from each node. */
  readonly access: readonly AccessEffect[];
  /** Values of `host` that lead to the default host now, and would lead nowhere. */
  readonly aliases: readonly string[];
  /** The messages that the change would destroy or make dead letters. Only the master reports them. */
  readonly losses?: LossForecast;
}

/** A node's users and permissions under proposed settings, beside those in force. */
export interface AccessPreview {
  readonly virtualHosts: ReadonlyMap<string, { readonly maxConnections: number; readonly maxBytes: number }>;
  /** Clients and links that have connected since the node's start. */
  readonly recentLogins: readonly Access[];
  /** Returns the permissions that an open connection would have. */
  accessAfter(access: Access): Access;
  /**
   * Returns what would change for the client's next CONNECT; null: that CONNECT has the same result as now.
   * `needsAlias`: an alias of the default host would admit the client.
   */
  findNextConnect(access: Access): { readonly effect: AccessEffect; readonly needsAlias: boolean } | null;
  /** Whether the client loses `read` or `write` for one of the queues, or `write` for one of `sendsTo`. */
  losesPermission(access: Access, queues: readonly string[], sendsTo: readonly string[]): Steps<boolean>;
  findMonitorEffects(): readonly AccessEffect[];
}

/**
 * The settings that a node would put in force for a document: the document combined with the node's own configuration.
 */
export interface ProposedSettings {
  readonly destinations: readonly DestinationRule[];
  readonly links: readonly LinkSettings[];
  readonly access: (catalog: DestinationCatalog) => AccessPreview;
}
