import { Packr } from 'msgpackr';
import type { NodeId } from '@lockstep/kernel';
import { isConfiguration } from '../../node/index.ts';
import type { Configuration, ConfigurationAt } from '../../node/index.ts';
import { unknownVersion } from '../storage/newer-format-error.ts';

export const configurationVersion = 1;
const packr: Packr = new Packr({ useRecords: false });

/**
 * Encodes a configuration as a msgpackr array that begins with a version. Used in journal entries, in snapshots, and in
 * shapes for witnesses.
 */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const { voters, votersOutgoing, votersNext, learners, witnesses, standby = [], addresses, level } = configuration;
  return packr.pack([
    configurationVersion,
    voters,
    votersOutgoing,
    votersNext,
    learners,
    witnesses,
    Object.entries(addresses),
    level,
    // Old configurations lack this field.
    ...(standby.length === 0 ? [] : [standby]),
  ]);
}

/** Null when the bytes are not a valid configuration. */
export function decodeConfiguration(bytes: Uint8Array): Configuration | null {
  const fields = unpack(bytes);
  if (fields === null || fields.length < 8 || fields.length > 9 || fields[0] !== configurationVersion) return null;
  const lists = fields.slice(1, 6);
  const addresses: unknown = fields[6];
  const level: unknown = fields[7];
  if (!lists.every(isTexts) || !isPairs(addresses) || typeof level !== 'number') return null;
  const standby: unknown = fields[8];
  if (fields.length === 9 && !(isTexts(standby) && standby.length > 0)) return null;
  const [voters = [], votersOutgoing = [], votersNext = [], learners = [], witnesses = []] = lists as NodeId[][];
  const configuration = {
    voters,
    votersOutgoing,
    votersNext,
    learners,
    witnesses,
    ...(standby === undefined ? {} : { standby: standby as NodeId[] }),
    addresses: Object.fromEntries(addresses),
    level,
  };
  return isConfiguration(configuration) ? configuration : null;
}

/** Encodes a configuration with the index of its entry, as in snapshots. */
export function encodeConfigurationAt({ index, configuration }: ConfigurationAt): Uint8Array {
  return packr.pack([index, encodeConfiguration(configuration)]);
}

/** Null when the bytes are not a valid configuration with an index. */
export function decodeConfigurationAt(bytes: Uint8Array): ConfigurationAt | null {
  const fields = unpack(bytes);
  const index = fields?.[0];
  const encoded = fields?.[1];
  if (fields?.length !== 2 || typeof index !== 'number' || !Number.isSafeInteger(index) || index < 0) return null;
  const configuration = encoded instanceof Uint8Array ? decodeConfiguration(encoded) : null;
  return configuration === null ? null : { index, configuration };
}

/** Describes the content of intact bytes that `decodeConfiguration` or `decodeConfigurationAt` cannot read. */
export function unknownConfiguration(bytes: Uint8Array): string {
  const fields = unpack(bytes);
  const inner = fields?.[1] instanceof Uint8Array ? unpack(fields[1]) : fields;
  const found = inner?.[0];
  if (typeof found === 'number' && found > configurationVersion)
    return unknownVersion('configuration layout', found, configurationVersion);
  return 'a configuration of an unknown layout';
}

function unpack(bytes: Uint8Array): readonly unknown[] | null {
  try {
    const value: unknown = packr.unpack(bytes);
    return Array.isArray(value) ? value : null;
  } catch {
    return null;
  }
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

function isPairs(value: unknown): value is [string, string][] {
  return Array.isArray(value) && value.every((item) => isTexts(item) && item.length === 2);
}
