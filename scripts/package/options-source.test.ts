import { configJsonSchema } from '@lockstep/config';
import t from 'tap';

import { optionsSource } from './options-source.ts';

t.test(
  'the type of the options has the keys of the configuration, with the defaults of embedded brokers',
  async (t) => {
    const schema = configJsonSchema() as { readonly properties: object };
    const source = await optionsSource(schema);
    const keys = [...source.matchAll(/^ {2}(\w+)\?:/gm)].map(([, key]) => key);
    t.same(keys, Object.keys(schema.properties));
    t.match(source, /Default: a temporary directory.*\n +\*\/\n +data\?: string;/);
  },
);
