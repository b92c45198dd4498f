import { z } from 'zod';

import { configSchema } from './schema.ts';
import { documentKeys, secretKeyPattern } from './settings-document.ts';

const namedSecret = {
  type: 'object',
  properties: { secret: { type: 'string' } },
  required: ['secret'],
  additionalProperties: false,
};

/** Returns the JSON Schema (draft 2020-12) of the configuration file, without the rules between keys. */
export function configJsonSchema(): Record<string, unknown> {
  const schema = z.toJSONSchema(configSchema, {
    io: 'input',
    override: ({ jsonSchema, path }) => {
      const [, section] = path;
      if (section !== 'users' && documentKeys.includes(String(section)) && secretKeyPattern.test(String(path.at(-1)))) {
        // A secret can also be `{ secret: NAME }`. The schema lacks this form, because a node replaces the name by its
        // value before it applies the schema.
        delete jsonSchema.type;
        Object.assign(jsonSchema, { anyOf: [{ type: 'string' }, namedSecret] });
      }
      if (jsonSchema['shorthand'] === undefined) return;
      // The value can also be a scalar instead of the map; `properties` applies only to the map.
      delete jsonSchema['shorthand'];
      Object.assign(jsonSchema, { type: ['string', 'number', 'object'] });
    },
  });
  return { title: 'Configuration of a Lockstep node', ...schema };
}
