import { featureLevels, policyKeyNames, policyKeys } from '@lockstep/core';
import { isArtemisHash, USER_PLACEHOLDER } from '@lockstep/security';

import { isTrustedUrl } from '../oidc-schema.ts';
import type { SettingsDocument } from '../settings-document.ts';
import { getIn } from '../sources.ts';
import { entriesOf } from './differences.ts';
import { hostedSections } from '../host-schema.ts';

type Feature = keyof typeof featureLevels;

type NewerValue = readonly [Feature, name: string, isUsed: (document: SettingsDocument) => boolean];

function hasPolicyEntry(
  document: SettingsDocument,
  isWanted: (entry: Readonly<Record<string, unknown>>) => boolean,
): boolean {
  return entriesOf(document, 'destinations').some(isWanted);
}

/** Returns the keys of policies that need the feature, and then the choices that need it. */
function listPolicyValues(feature: Feature): NewerValue[] {
  const keys: NewerValue[] = [];
  const choices: NewerValue[] = [];
  for (const name of policyKeyNames) {
    const key = policyKeys[name];
    if (key.feature === feature)
      keys.push([feature, `\`${name}\``, (document) => hasPolicyEntry(document, (entry) => name in entry)]);
    if (key.type !== 'choice') continue;
    for (const choice of key.choices) {
      if (key.choiceFeatures?.[choice] !== feature) continue;
      choices.push([
        feature,
        `\`${name}: ${choice}\``,
        (document) => hasPolicyEntry(document, (entry) => entry[name] === choice),
      ]);
    }
  }
  return [...keys, ...choices];
}

/** The values in the broker's settings that a node of an earlier version would refuse or misread. */
const newerValues: readonly NewerValue[] = [
  [
    'userDestinations',
    `${USER_PLACEHOLDER} in a permission`,
    (document) => entriesOf(document, 'permissions').some(({ match }) => String(match).includes(USER_PLACEHOLDER)),
  ],
  ['watchers', '`watch`', (document) => entriesOf(document, 'permissions').some((entry) => 'watch' in entry)],
  [
    'artemisHashes',
    'a hash of Artemis',
    (document) => entriesOf(document, 'users').some(({ password }) => isArtemisHash(String(password))),
  ],
  ...(Object.keys(featureLevels) as Feature[]).flatMap(listPolicyValues),
  ['exchanges', '`exchanges`', ({ exchanges }) => exchanges !== undefined],
  ['virtualHosts', '`virtualHosts`', ({ virtualHosts }) => virtualHosts !== undefined],
  [
    'virtualHosts',
    '`host` in an entry',
    (document) => hostedSections.some((key) => entriesOf(document, key).some((entry) => 'host' in entry)),
  ],
  ['virtualHosts', '`localHost`', (document) => entriesOf(document, 'links').some((entry) => 'localHost' in entry)],
  ['restrictedUsers', '`restricted`', ({ restricted }) => restricted !== undefined],
  ['populatedUserIds', '`populateJMSXUserID`', ({ populateJMSXUserID }) => populateJMSXUserID !== undefined],
  ['issuerKeys', '`oidc.keysFile`', ({ oidc }) => getIn(oidc, ['keysFile']) !== undefined],
  [
    'issuerKeys',
    'an `oidc.issuer` without https://',
    ({ oidc }) => oidc !== undefined && !isTrustedUrl(String(getIn(oidc, ['issuer']))),
  ],
];

/** Returns a line for each value of a valid document that needs a higher feature level than the one in use. */
export function findValuesAboveLevel(document: SettingsDocument, level: number): string[] {
  // The node that proposes a change has waited until the cluster reached the level `featureLevels.settings`. If the
  // node that checks the change sees a lower level, it has not caught up with the log yet, and cannot judge the values.
  if (level < featureLevels.settings) return [];
  return newerValues
    .filter(([feature, , isUsed]) => level < featureLevels[feature] && isUsed(document))
    .map(([feature, name]) => {
      return `${name} needs feature level ${featureLevels[feature]}, and level ${level} is in use: upgrade and start all members first`;
    });
}
