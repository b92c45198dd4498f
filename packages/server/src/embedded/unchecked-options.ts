/**
 * The keys of the configuration file, which `readOptions` checks. In the published types, a declaration of all keys
 * replaces this file; `scripts/package/options-source.ts` generates it from the schema.
 */
export interface CreateBrokerOptions {
  readonly log?: { readonly level?: string; readonly pretty?: boolean; readonly [key: string]: unknown };
  readonly [key: string]: unknown;
}
