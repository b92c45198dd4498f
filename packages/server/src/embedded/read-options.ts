import { existsSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';

import { brokerHasUsers, ConfigError, loadConfig, measureMemory } from '@lockstep/config';
import type { NodeSettings } from '@lockstep/config';

import { BrokerError } from './api.ts';

/** The place of a mistake, in messages. */
const place = 'createBroker';

const freePorts = [{ stomp: '127.0.0.1:0' }, { ws: '127.0.0.1:0' }];

type Values = Readonly<Record<string, unknown>>;

/** Checks that the options are an object, and omits keys that are `undefined`. @throws BrokerError */
export function givenOptions(options: unknown): Values {
  if (typeof options !== 'object' || options === null || Array.isArray(options)) {
    throw new BrokerError(
      `${place}: the options must be an object with keys of the configuration, as { data: './data' }`,
    );
  }
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

/** Applies the defaults of embedded brokers. `temporary`: the data directory if the options name none. */
export function withDefaults(given: Values, temporary: string | null): Values {
  const journal = given['journal'] ?? {};
  // A temporary data directory needs no syncs, because it is deleted anyway.
  const unsynced = temporary === null || typeof journal !== 'object' ? {} : { journal: { fsync: 'never', ...journal } };
  // An embedded broker shares the cores with the application, so it starts client threads only if the options ask for
  // them.
  return {
    listeners: freePorts,
    clientThreads: 0,
    ...(temporary === null ? {} : { data: temporary }),
    ...given,
    ...unsynced,
  };
}

/**
 * `directory`: the working directory, or null if it has been deleted.
 * @throws BrokerError with a line for each mistake
 */
export function readOptions(values: Values, directory: string | null): NodeSettings {
  const resolvePath = (base: string, path: string): string => {
    if (directory !== null || isAbsolute(path)) return resolve(base, path);
    throw new BrokerError(`${place}: '${path}' is relative to a working directory that is gone: give an absolute path`);
  };
  const yaml = { name: place, values: clonePlainData(values), scalars: [], oddBlank: null, locate: () => place };
  try {
    return loadConfig({
      file: { yaml, directory: directory ?? '' },
      environment: {},
      flags: {},
      anonymous: false,
      ...measureMemory(),
      workingDirectory: directory ?? '',
      resolvePath,
      exists: existsSync,
      brokerHasUsers,
    });
  } catch (error) {
    if (error instanceof ConfigError) throw new BrokerError(error.message, { cause: error });
    throw error;
  }
}

/** @throws BrokerError when there is a function or the like */
function clonePlainData(values: Values): Values {
  try {
    return structuredClone(values);
  } catch (error) {
    throw new BrokerError(`${place}: the options must be plain data: ${(error as Error).message}`, { cause: error });
  }
}
