/** The configuration of a node, and the settings of a broker. */
export { user } from './access-schema.ts';
export type { ConfiguredListenerKind, TlsValues } from './access-schema.ts';
export { ConfigError } from './config-error.ts';
export { credentials, trustRemedy } from './credentials.ts';
export type { LoginFlags } from './credentials.ts';
export { destinationKey } from './destination-schema.ts';
export { exchangeKey } from './exchange-schema.ts';
export { configurationDocument } from './documentation.ts';
export { configJsonSchema } from './json-schema.ts';
export {
  idAllowed,
  idKey,
  idPattern,
  matchingKey,
  parseAddress,
  parseBytes,
  reachableAddressKey,
  textKey,
  valueKey,
} from './leaves.ts';
export { link } from './link-schema.ts';
export { checkDocument, loadConfig } from './load-config.ts';
export type { ListenerSettings, LoginFile, NodeIdentity, NodeSettings } from './load-config.ts';
export { hostOfUrl } from './login-schema.ts';
export { isTrustedUrl } from './oidc-schema.ts';
export {
  brokerHasUsers,
  readConfig,
  readConfigOrExit,
  readNodeIdentity,
  readSecret,
  readStoredDocument,
  readYamlFile,
  measureMemory,
} from './read-config.ts';
export { documentKeys, nameSecrets, pickDocument, secretVariable } from './settings-document.ts';
export type { SettingsDocument } from './settings-document.ts';
export { changeSettings, documentCharactersMax, documentOf } from './settings/change-settings.ts';
export type { ChangeRequest, SettingsPorts } from './settings/change-settings.ts';
export {
  entriesOf,
  entryKeys,
  findDifferences,
  formatDifference,
  formatValue,
  summarizeDifferences,
} from './settings/differences.ts';
export type { EntrySection } from './settings/differences.ts';
export {
  addAliases,
  adoptEntries,
  editAlias,
  editEntry,
  passwordOf,
  SettingsRefusal,
} from './settings/edit-document.ts';
export type { EntryEdit } from './settings/edit-document.ts';
export { effectLines } from './settings/effect-text.ts';
export { FileOverrides, findPrevailing } from './settings/file-overrides.ts';
export { explainOpenings, findOpenings } from './settings/find-openings.ts';
export { adviseAlarmAfter, describePolicy } from './settings/policy-in-force.ts';
export { environmentName, getIn, settings } from './sources.ts';
export type { Texts } from './sources.ts';
export { missingSecret, withoutSecrets } from './without-secrets.ts';
export { withoutLinksNote } from './settings/test-broker.ts';
