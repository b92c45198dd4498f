import { compile } from 'json-schema-to-typescript';
import type { JSONSchema } from 'json-schema-to-typescript';

/** The part of JSON Schema that the configuration uses. */
interface SchemaNode {
  readonly description?: string;
  readonly allowed?: string;
  readonly default?: unknown;
  readonly properties?: Readonly<Record<string, SchemaNode>>;
  readonly items?: SchemaNode;
  readonly anyOf?: readonly SchemaNode[];
  readonly type?: unknown;
}

/** Where `createBroker` differs from `lockstep start`. */
const embeddedDefaults: Readonly<Record<string, string>> = {
  data: 'a temporary directory, which is deleted with the broker',
  listeners: 'free ports of 127.0.0.1, the first for STOMP over TCP, the second over WebSocket',
  admin: 'none',
  log: 'nothing is printed unless `level` or `pretty` is given',
};

/** Returns the source of `CreateBrokerOptions`, the type of the configuration for programs, from its JSON Schema. */
export async function optionsSource(configSchema: object): Promise<string> {
  const { type, properties = {} } = configSchema as SchemaNode;
  const sections = Object.entries(properties).map(([key, node]) => [key, documented(node, embeddedDefaults[key])]);
  const schema = { type, properties: Object.fromEntries(sections) } as JSONSchema;
  const source = await compile(schema, 'CreateBrokerOptions', {
    additionalProperties: false,
    bannerComment: '',
    ignoreMinAndMaxItems: true,
    style: { printWidth: 120, singleQuote: true, trailingComma: 'all' },
  });
  return source.replaceAll(/\n *\*\n *\* @minItems 1$/gm, '');
}

/** Adds allowed values and defaults to the descriptions, where editors show them. */
function documented(node: SchemaNode, embeddedDefault?: string): SchemaNode {
  const { properties, items, anyOf, description = '', allowed, default: preset, ...rest } = node;
  const isFlag = anyOf?.some(({ type }) => type === 'boolean') === true;
  const isSection = properties !== undefined;
  const ownDefault = preset === undefined || isSection ? undefined : `\`${formatDefault(preset)}\``;
  const defaultText = embeddedDefault ?? ownDefault;
  const lines = [
    embeddedDefault === undefined ? description : description.replace(/ Default: .*$/, ''),
    allowed === undefined || isSection || isFlag ? '' : `Allowed: ${allowed}.`,
    defaultText === undefined ? '' : `Default: ${defaultText}.`,
  ];
  const text = lines.filter((line) => line !== '').join('\n\n');
  const inner = Object.entries(properties ?? {}).map(([key, value]) => [key, documented(value)]);
  return {
    ...rest,
    ...(text === '' ? {} : { description: text.replace('the directory of this file', 'the working directory') }),
    ...(isFlag ? { type: 'boolean' } : anyOf === undefined ? {} : { anyOf: anyOf.map((one) => documented(one)) }),
    ...(items === undefined ? {} : { items: documented(items) }),
    ...(isSection ? { properties: Object.fromEntries(inner) } : {}),
  };
}

function formatDefault(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
