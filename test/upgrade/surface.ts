import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { ProcessCluster } from '../harness/process-cluster.ts';
import { program } from '../harness/program-runs.ts';
import { RawClient } from '../harness/raw-client.ts';
import { until } from '../harness/until.ts';

const run = promisify(execFile);

/** The parts of JSON Schema and OpenAPI that name what users write or read. */
interface Schema {
  readonly $ref?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
  readonly enum?: readonly unknown[];
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly { readonly name: string }[];
  readonly responses?: Readonly<Record<string, Content>>;
  readonly requestBody?: Content;
}

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

/** Schemas can refer to themselves. */
const depthMax = 6;

function addSchema(lines: Set<string>, path: string, schema: Schema | boolean | undefined, root: unknown): void {
  if (typeof schema !== 'object' || path.split('.').length > depthMax) return;
  if (schema.$ref !== undefined) {
    const keys = schema.$ref.split('/').slice(1);
    const found = keys.reduce<unknown>((value, key) => (value as Readonly<Record<string, unknown>>)[key], root);
    addSchema(lines, path, found as Schema, root);
    return;
  }
  for (const [name, inner] of Object.entries(schema.properties ?? {})) {
    lines.add(`${path}.${name}`);
    addSchema(lines, `${path}.${name}`, inner, root);
  }
  addSchema(lines, `${path}.*`, schema.items, root);
  addSchema(lines, `${path}.*`, schema.additionalProperties, root);
  for (const inner of [...(schema.anyOf ?? []), ...(schema.oneOf ?? []), ...(schema.allOf ?? [])])
    addSchema(lines, path, inner, root);
  for (const value of schema.enum ?? []) lines.add(`${path} = ${String(value)}`);
}

function addApi(lines: Set<string>, api: OpenApi): void {
  for (const [path, operations] of Object.entries(api.paths)) {
    for (const [method, operation] of Object.entries(operations)) {
      const name = `api ${method.toUpperCase()} ${path}`;
      lines.add(name);
      for (const parameter of operation.parameters ?? []) lines.add(`${name} ?${parameter.name}`);
      for (const { schema } of Object.values(operation.requestBody?.content ?? {}))
        addSchema(lines, `${name} <`, schema, api);
      for (const [code, { content = {} }] of Object.entries(operation.responses ?? {}))
        if (code.startsWith('2'))
          for (const { schema } of Object.values(content)) addSchema(lines, `${name} >`, schema, api);
    }
  }
}

/** Adds all commands and options from the shell completion. */
async function addCommands(lines: Set<string>, build: string): Promise<void> {
  const { stdout } = await run(process.execPath, [build, 'completion', 'bash']);
  for (const [, command = '', options = ''] of stdout.matchAll(/^ *'(.*)'\) commands='.*' options='(.*)' ;;$/gm)) {
    lines.add(`command ${command}`);
    for (const option of options.split(' ')) lines.add(`command ${command} ${option}`);
  }
  const [, withValue = ''] = /^ *(--\S+)\) return ;;$/m.exec(stdout) ?? [];
  for (const option of withValue.split('|')) lines.add(`command option with a value: ${option}`);
}

/** Resolves when the metrics show an alarm, which a refused configuration raises. */
async function raiseAlarm(cluster: ProcessCluster): Promise<void> {
  const node = cluster.nodes[0]!;
  await cluster.configure('{ "unknownSetting": true }');
  await cluster.reload(node);
  await until('an alarm', async () => (await (await cluster.ask(node, '/metrics')).text()).includes('reload-refused'));
}

/** Adds the API and the metrics of a node whose consumer holds a message. */
async function addAdminPort(lines: Set<string>, build: string): Promise<void> {
  const cluster = await ProcessCluster.start({ nodes: 1, launch: { build }, config: '{}' });
  try {
    const [node] = cluster.nodes;
    // The metric of alarms has labels only while there is an alarm. A released version may have an alarm on a busy
    // machine, so today's version must have one too.
    if (build === program) await raiseAlarm(cluster);
    const client = await RawClient.connected(node!.stompPort);
    client.say('SUBSCRIBE\nid:1\ndestination:/queue/a\nack:client\n\n\0SEND\ndestination:/queue/a\n\na\0');
    await client.frame('MESSAGE');
    const admin = `http://127.0.0.1:${node!.adminPort}`;
    addApi(lines, (await (await fetch(`${admin}/api/openapi.json`)).json()) as OpenApi);
    const metrics = await (await fetch(`${admin}/metrics`)).text();
    client.drop();
    for (const [, name = ''] of metrics.matchAll(/^# TYPE (\w+) /gm)) lines.add(`metric ${name}`);
    for (const [, name = '', labels = ''] of metrics.matchAll(/^(lockstep_\w+)\{(.*)\} /gm))
      for (const [, label = ''] of labels.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g))
        lines.add(`metric ${name} label ${label}`);
  } finally {
    await cluster.stop();
  }
}

/** Returns everything in a build that users depend on: commands and flags, configuration, admin API, metrics and their labels. One line for each. */
export async function surfaceOf(build: string): Promise<ReadonlySet<string>> {
  const lines = new Set<string>();
  await addCommands(lines, build);
  const schema = JSON.parse((await run(process.execPath, [build, 'schema'])).stdout) as Schema;
  addSchema(lines, 'configuration', schema, schema);
  await addAdminPort(lines, build);
  return lines;
}
