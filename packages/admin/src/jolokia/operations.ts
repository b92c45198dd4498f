// What Jolokia's types of request do. Lockstep answers those that only read.
import type { JmxBean, Beans } from './beans.ts';
import { lazyArray, LazyJson, objectOf } from './lazy-json.ts';
import type { JsonEntry } from './lazy-json.ts';
import { formatObjectName, isNamePattern } from './object-names.ts';
import type { ObjectName } from './object-names.ts';
import { badRequest, JolokiaError } from './requests.ts';
import type { JolokiaRequest } from './requests.ts';

/** The versions of the agent in ActiveMQ 5, whose answers these are. Clients choose their requests by them. */
const jolokiaVersions = { agent: '1.7.1', protocol: '7.2' } as const;

/** The commands of Lockstep that replace ActiveMQ's operations, by the start of an operation's name. */
const commands: readonly (readonly [operations: RegExp, command: string])[] = [
  [/^purge/, 'lockstep purge'],
  [/^(?:removeQueue|destroy)/, 'lockstep delete'],
  [/^(?:browse|getMessage)/, 'lockstep browse'],
  [/^send/, 'lockstep send'],
  [/^move/, 'lockstep move'],
  [/^retry/, 'lockstep retry'],
  [/^pause/, 'lockstep pause'],
  [/^resume/, 'lockstep resume'],
  [/Jobs?(?:\(|$)/, 'lockstep jobs'],
  [/^health/, 'lockstep alarms'],
];

/** Returns the `value` of the answer, or a `JolokiaError`. `version`: that of Lockstep. */
export async function carryOut(request: JolokiaRequest, beans: Beans, version: string): Promise<unknown> {
  const { type, name, operation, path, isCanonical } = request;
  if (type === 'version') return { ...jolokiaVersions, config: {}, info: { product: 'lockstep', version } };
  if (type === 'write') return refuseChange('`lockstep settings` changes the settings');
  if (type === 'exec') {
    const command = commands.find(([operations]) => operations.test(operation))?.[1];
    return refuseChange(command === undefined ? '`lockstep help` lists the commands' : `use \`${command}\``);
  }
  if (type !== 'read' && type !== 'search') return badRequest('Lockstep answers the types read, search and version');
  if (name === null) return badRequest(`${type} needs the name of a bean`);
  if (type === 'search') return lazyArray(beans.find(name), (bean) => formatObjectName(bean.name, isCanonical));
  if (path !== '') return badRequest('Lockstep reads whole attributes: leave the path out');
  return isNamePattern(name) ? readPattern(request, name, beans) : readBean(request, name, beans);
}

function refuseChange(remedy: string): JolokiaError {
  return new JolokiaError(403, 'java.lang.SecurityException', `Jolokia only reads in Lockstep: ${remedy}`);
}

function noSuchBean(name: ObjectName): JolokiaError {
  return new JolokiaError(404, 'javax.management.InstanceNotFoundException', formatObjectName(name, false));
}

async function readBean(
  { attribute, ignoresErrors }: JolokiaRequest,
  name: ObjectName,
  beans: Beans,
): Promise<unknown> {
  for await (const bean of beans.find(name)) {
    const names = attribute.length === 0 ? Object.keys(bean.attributes) : [attribute].flat();
    const unknown = names.find((one) => !Object.hasOwn(bean.attributes, one));
    if (unknown !== undefined && (!ignoresErrors || typeof attribute === 'string'))
      return new JolokiaError(404, 'javax.management.AttributeNotFoundException', `No such attribute: ${unknown}`);
    const values = await readAttributes(bean, names);
    return typeof attribute === 'string' ? values[0]![1] : objectOf(values);
  }
  return noSuchBean(name);
}

/** The value has each bean with those of the requested attributes that it has. */
async function readPattern(
  { attribute, isCanonical }: JolokiaRequest,
  name: ObjectName,
  beans: Beans,
): Promise<unknown> {
  const wanted = new Set([attribute].flat());
  let hasBeans = false;
  async function* readAll(): AsyncGenerator<JsonEntry, void> {
    for await (const bean of beans.find(name)) {
      hasBeans = true;
      const names = Object.keys(bean.attributes).filter((one) => wanted.size === 0 || wanted.has(one));
      if (names.length > 0)
        yield [formatObjectName(bean.name, isCanonical), objectOf(await readAttributes(bean, names))];
    }
  }
  // The first entry decides between a value and an error.
  const entries = readAll();
  const first = await entries.next();
  if (first.done === true) return hasBeans ? badRequest('No matching attributes found') : noSuchBean(name);
  async function* withFirst(entry: JsonEntry): AsyncGenerator<JsonEntry, void> {
    yield entry;
    yield* entries;
  }
  return new LazyJson('object', withFirst(first.value));
}

async function readAttributes({ attributes }: JmxBean, names: readonly string[]): Promise<readonly JsonEntry[]> {
  const entries: JsonEntry[] = [];
  for (const name of new Set(names)) {
    const attribute = Object.hasOwn(attributes, name) ? attributes[name] : `ERROR: No such attribute: ${name}`;
    entries.push([name, typeof attribute === 'function' ? await attribute() : attribute]);
  }
  return entries;
}
