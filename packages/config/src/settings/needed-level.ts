import { featureLevels, policyKeyNames, policyKeys } from '@lockstep/core';
import { supportedLevels } from '@lockstep/raft-log';

import type { SettingsDocument } from '../settings-document.ts';
import { entriesOf } from './differences.ts';

type NewerValue = readonly [keyof typeof featureLevels, key: string, isUsed: (document: SettingsDocument) => boolean];

/** The keys in the broker's settings that a node of an earlier version would refuse. */
const newerValues: readonly NewerValue[] = [
  ...policyKeyNames.flatMap((name): NewerValue[] => {
    const key = policyKeys[name];
    if (!('feature' in key)) return [];
    return [[key.feature, name, (document) => entriesOf(document, 'destinations').some((entry) => name in entry)]];
  }),
  ['populatedUserIds', 'populateJMSXUserID', ({ populateJMSXUserID }) => populateJMSXUserID !== undefined],
];

/** Returns a line for each value of a valid document that needs a higher feature level than the one in use. */
export function findValuesAboveLevel(document: SettingsDocument, level: number): string[] {
  // A node that sees a level at which no broker serves has not caught up with the log, and cannot judge the values.
  if (level < supportedLevels.min) return [];
  return newerValues
    .filter(([feature, , isUsed]) => level < featureLevels[feature] && isUsed(document))
    .map(([feature, key]) => {
      return `\`${key}\` needs feature level ${featureLevels[feature]}, and level ${level} is in use: upgrade and start all members first`;
    });
}
