import type { Bean } from '../activemq/beans.ts';
import type { Property } from '../activemq/logins.ts';
import { isPlaceholder } from '../input-files.ts';
import { HIDDEN, SECRET_NAME } from '../report.ts';
import type { Report } from '../report.ts';
import { ACCEPTOR, withAcceptorParameter } from './acceptors.ts';
import { CLOSED, PERMISSION_TYPES } from './access.ts';
import type { BrokerProperties } from './property-files.ts';

/** Matches the properties that can affect authentication or permissions. */
const OF_ACCESS = /^[^.]*(?:secur|jaas|wildcard|address(?:es)?Settings|addressConf|queueConf|\$)/i;

/** The elements whose names do not follow from those of their properties. */
const ELEMENT_NAMES: ReadonlyMap<string, string> = new Map([
  ['addressFullMessagePolicy', 'address-full-policy'],
  ['redeliveryMultiplier', 'redelivery-delay-multiplier'],
]);

/** A property whose key is split into its levels, without the first one. */
interface Change {
  readonly levels: readonly string[];
  /** Null: the property removes what its key names. */
  readonly value: string | null;
  readonly place: string;
}

function elementOf(property: string): string {
  return ELEMENT_NAMES.get(property) ?? property.replace(/[A-Z]+/g, (capitals) => `-${capitals.toLowerCase()}`);
}

/** Reads a boolean as Artemis does. Returns undefined if the text is not a boolean. */
function parseFlag(text: string): boolean | undefined {
  return /^(?:true|yes|y|on|1)$/i.test(text) ? true : /^(?:false|no|n|off|0)$/i.test(text) ? false : undefined;
}

/**
 * Splits a key at the dots outside quotes. Returns null if the key has a placeholder, an unclosed quote, or the
 * brackets of an index.
 */
function splitKey(key: string, quote: string): readonly string[] | null {
  const parts = key.split(quote);
  if (parts.length % 2 === 0 || isPlaceholder(key)) return null;
  if (parts.some((part, i) => i % 2 === 0 && /[()[\]]/.test(part))) return null;
  const levels = parts.map((part, i) => (i % 2 === 0 ? part.replaceAll('.', '\n') : part));
  return levels.join('').split('\n');
}

function childOf(parent: Bean, name: string, place: string): Bean {
  return parent.children.find((bean) => bean.name === name) ?? parent.add(name, place);
}

/**
 * Returns the last element `name` in the list whose `attribute` has this value. Adds such an element if there is none.
 */
function entryOf(list: Bean, name: string, attribute: string, value: string, place: string): Bean {
  const found = list.children.findLast((bean) => bean.name === name && bean.get(attribute) === value);
  if (found !== undefined) return found;
  const added = list.add(name, place);
  added.attributes.set(attribute, value);
  return added;
}

/** Removes the elements `name` whose `attribute` has this value, or all elements `name` if `value` is undefined. */
function removeEntries(list: Bean, name: string, attribute: string, value: string | undefined, place: string): true {
  for (const bean of list.find(name)) {
    if (value !== undefined && bean.get(attribute) !== value) continue;
    bean.reportAll(['unneeded', `${place} removes it.`]);
    bean.remove();
  }
  return true;
}

/** `securityRoles.MATCH.ROLE.PERMISSION`. It adds a `role`, which overrides the `permission` elements of its setting. */
function changeRole(core: Bean, { levels: [match, role, type, ...rest], value, place }: Change): boolean {
  const list = childOf(core, 'security-settings', place);
  if (value === null && role === undefined) return removeEntries(list, 'security-setting', 'match', match, place);
  const types =
    value === null && type === undefined ? PERMISSION_TYPES : PERMISSION_TYPES.filter((one) => one === type);
  const isGranted = value === null ? false : parseFlag(value);
  if (type === 'name' && value === role) return true;
  if (match === undefined || role === undefined || isGranted === undefined || types.length === 0 || rest.length > 0)
    return false;
  const bean = entryOf(entryOf(list, 'security-setting', 'match', match, place), 'role', 'name', role, place);
  for (const one of types) bean.attributes.set(one, String(isGranted));
  return true;
}

/** `addressSettings.MATCH.NAME` */
function changeAddressSetting(core: Bean, { levels: [match, name, ...rest], value, place }: Change): boolean {
  const list = childOf(core, 'address-settings', place);
  if (value === null) return name === undefined && removeEntries(list, 'address-setting', 'match', match, place);
  if (match === undefined || name === undefined || rest.length > 0) return false;
  const written = name.startsWith('auto') ? String(parseFlag(value) ?? value) : value;
  entryOf(list, 'address-setting', 'match', match, place).attributes.set(elementOf(name), written);
  return true;
}

/** `addressConfigurations.ADDRESS.queueConfigs.QUEUE.NAME` */
function changeAddress(core: Bean, { levels: [address, part, queue, name, ...rest], value, place }: Change): boolean {
  const list = childOf(core, 'addresses', place);
  if (value === null && part === undefined) return removeEntries(list, 'address', 'name', address, place);
  // `routingTypes` needs no change, because Lockstep has both a queue and a topic for every address.
  if (part === 'routingTypes' || (part === 'name' && value === address)) return true;
  if (address === undefined || part !== 'queueConfigs' || rest.length > 0) return false;
  const parent = entryOf(list, 'address', 'name', address, place);
  if (value === null) return name === undefined && removeEntries(parent, 'queue', 'name', queue, place);
  if (queue === undefined || name === undefined) return false;
  const known = parent.find('queue').find((one) => one.get('name') === queue);
  const bean = known ?? entryOf(childOf(parent, 'multicast', place), 'queue', 'name', queue, place);
  if (name === 'filterString') childOf(bean, 'filter', place).attributes.set('string', value);
  else bean.attributes.set(elementOf(name), value);
  return true;
}

/** `acceptorConfigurations.ACCEPTOR.params.NAME` */
function changeAcceptor(core: Bean, { levels: [acceptor, part, name, ...rest], value, place }: Change): boolean {
  const { attributes } = childOf(core, 'acceptors', place);
  if (value === null && acceptor === undefined) attributes.clear();
  else if (value === null && part === undefined) attributes.delete(ACCEPTOR + acceptor);
  else if (value === null || rest.length > 0) return false;
  else {
    const uri = attributes.get(ACCEPTOR + acceptor) ?? 'tcp://localhost:61616';
    if (part === 'factoryClassName') attributes.set(ACCEPTOR + acceptor, /InVM/.test(value) ? 'vm://0' : uri);
    else if (name === undefined || (part !== 'params' && part !== 'extraParams')) return part === 'name';
    else attributes.set(ACCEPTOR + acceptor, withAcceptorParameter(uri, name, value));
  }
  return true;
}

/** Returns false if the property is not understood. */
function apply(core: Bean, first: string, change: Change): boolean {
  const { levels, value, place } = change;
  if (first === 'securityRoles') return changeRole(core, change);
  if (/^address(?:es)?Settings$/.test(first)) return changeAddressSetting(core, change);
  if (first === 'addressConfigurations') return changeAddress(core, change);
  if (first === 'acceptorConfigurations') return changeAcceptor(core, change);
  if (value === null) return false;
  if (first === 'wildcardConfiguration' && levels.length === 1)
    childOf(core, 'wildcard-addresses', place).attributes.set(elementOf(levels[0]!), value);
  else if (levels.length > 0 || !/^[a-z][A-Za-z]*$/.test(first)) return false;
  else if (first !== 'securityEnabled') core.attributes.set(elementOf(first), value);
  else core.attributes.set('security-enabled', String(parseFlag(value) ?? value));
  return true;
}

/**
 * Changes the elements of `broker.xml` as Artemis does with its broker properties. Returns false if something that may
 * restrict access is missing or not understood.
 */
export function applyProperties(core: Bean, { sources, missing }: BrokerProperties, report: Report): boolean {
  let isComplete = missing.length === 0;
  for (const { place, name } of missing)
    report.add(place, '', ['todo', `Convert again with ${name}, which may restrict access. ${CLOSED}`]);
  for (const properties of sources) {
    const optionOf = (name: string): Property | undefined => properties.find(({ key }) => key === name);
    const [quote, removal] = [optionOf('key.surround'), optionOf('remove.value')];
    for (const property of properties.filter((one) => one !== quote && one !== removal)) {
      const { place, key } = property;
      const value = property.value.trim();
      const [first = '', ...levels] = splitKey(key, quote?.value || '"') ?? [];
      if (apply(core, first, { levels, value: value === (removal?.value ?? '-') ? null : value, place })) {
        const setting = `${key}=${SECRET_NAME.test(key) ? HIDDEN : value}`;
        report.add(place, setting, ['converted', 'It changes broker.xml, whose lines in this report show the result.']);
        continue;
      }
      const text = OF_ACCESS.test(key)
        ? `It cannot be converted, and may restrict access. Write its result into broker.xml or login.config, and convert again without it. ${CLOSED}`
        : 'It is not converted. Check whether your clients rely on it.';
      report.add(place, `${key}=${HIDDEN}`, ['todo', text]);
      if (OF_ACCESS.test(key)) isComplete = false;
    }
  }
  return isComplete;
}
