import { DOMParser, ParseError } from '@xmldom/xmldom';
import type { Element } from '@xmldom/xmldom';

import { isPlaceholder, refuse } from '../input-files.ts';
import type { InputFile } from '../input-files.ts';
import { HIDDEN, SECRET_NAME } from '../report.ts';
import type { Report, Verdict } from '../report.ts';

/** Limits for the expanded file, because references and placeholders can expand a small file to a huge one. */
const beansMax = 200_000;
const depthMax = 64;
const valueLengthMax = 65_536;

/** The XML element for each of ActiveMQ's classes whose element is not simply named after the class. */
const ELEMENT_NAMES: ReadonlyMap<string, string> = new Map([
  ['BrokerService', 'broker'],
  ['XBeanBrokerService', 'broker'],
  ['KahaDBPersistenceAdapter', 'kahaDB'],
  ['DefaultAuthorizationMap', 'authorizationMap'],
  ['XBeanAuthorizationMap', 'authorizationMap'],
  ['XBeanAuthorizationEntry', 'authorizationEntry'],
  ['ActiveMQQueue', 'queue'],
  ['ActiveMQTopic', 'topic'],
  ['SpringSslContext', 'sslContext'],
]);

/** Elements whose values can be secrets under any name. */
const OPAQUE_ELEMENTS = /^(?:entry|props|constructor-arg)$/;

/** What all beans of a conversion share. */
export interface BeanContext {
  readonly report: Report;
  readonly placeholders: Map<string, string>;
  /** Finds the file of an XInclude. Without this function, XIncludes are not followed. */
  readonly include?: (reference: string) => InputFile | undefined;
}

/**
 * An element of `activemq.xml`. Spring's other spellings (`<bean>`, `<property>`, references) look like ActiveMQ's own
 * elements and attributes here. The bean remembers which of its attributes are in the report.
 */
export class Bean {
  readonly name: string;
  readonly place: string;
  readonly parent: Bean | null;
  readonly children: Bean[] = [];
  /** The values as they are written in the file, before placeholders are filled in. */
  readonly attributes: Map<string, string> = new Map();
  readonly #context: BeanContext;
  readonly #reported = new Set<string>();
  #isReported = false;

  constructor(name: string, place: string, parent: Bean | null, context: BeanContext) {
    this.name = name;
    this.place = place;
    this.parent = parent;
    this.#context = context;
    parent?.children.push(this);
  }

  /** Adds an element that another file contributes. */
  add(name: string, place: string): Bean {
    return new Bean(name, place, this, this.#context);
  }

  remove(): void {
    this.parent?.children.splice(this.parent.children.indexOf(this), 1);
  }

  /** Returns the value with the placeholders filled in, as far as their values or defaults are known. */
  get(attribute: string): string | undefined {
    return this.#fill(this.attributes.get(attribute), true)?.trim();
  }

  /** Returns the value only if the files tell it. The default of a placeholder may not be what the old broker uses. */
  certain(attribute: string): string | undefined {
    const value = this.#fill(this.attributes.get(attribute), false);
    return value === undefined || isPlaceholder(value) ? undefined : value;
  }

  /** Reads a boolean as Spring does. */
  flag(attribute: string): boolean | undefined {
    const value = this.certain(attribute)?.trim() ?? '';
    return /^(?:true|on|yes|1)$/i.test(value) ? true : /^(?:false|off|no|0)$/i.test(value) ? false : undefined;
  }

  number(attribute: string): number | undefined {
    const value = this.get(attribute) ?? '';
    return /^-?\d{1,15}(?:\.\d+)?$/.test(value) ? Number(value) : undefined;
  }

  #fill(written: string | undefined, usesDefaults: boolean): string | undefined {
    let value = written;
    for (let round = 0; round < 8 && value?.includes('${') === true; round++) {
      if (value.length > valueLengthMax) refuse(this.place, 'a value with placeholders is longer than 64 KiB');
      value = value.replace(/\$\{([^{}:]+)(?::-?([^{}]*))?\}/g, (whole, name: string, fallback?: string) => {
        return this.#context.placeholders.get(name)?.slice(0, 1024) ?? (usesDefaults ? fallback : undefined) ?? whole;
      });
    }
    return value;
  }

  /** Returns the beans below this one with such a name, in the order of the file. */
  find(name: string | RegExp): Bean[] {
    const fits = (bean: Bean): boolean => (typeof name === 'string' ? bean.name === name : name.test(bean.name));
    return this.children.flatMap((child) => [...(fits(child) ? [child] : []), ...child.find(name)]);
  }

  /** Reports the given attributes. If none is given, it reports all attributes that are not reported yet. */
  report(verdict: Verdict, ...attributes: readonly string[]): void {
    const named = attributes.length > 0 ? attributes.filter((one) => this.attributes.has(one)) : this.#unreported();
    for (const attribute of named) this.#reported.add(attribute);
    this.#isReported = true;
    const unknown = named.find((one) => /\$\{(?!activemq\.(?:data|conf|base|home)\})/.test(this.get(one) ?? ''));
    const remedy = `\`${unknown}\` has a placeholder without a value: check the result, or add a properties file that has it.`;
    const isDoubtful = unknown !== undefined && verdict[0] === 'converted';
    const setting = `${this.#path()}${this.#quote(named)}`;
    this.#context.report.add(this.place, setting, isDoubtful ? ['todo', `${verdict[1]} ${remedy}`] : verdict);
  }

  /** Reports the bean as one setting, with all beans below it. */
  reportAll(verdict: Verdict): void {
    const quoted = [this, ...this.find(/./)].map((bean) => {
      const text = `${bean === this ? this.#path() : bean.name}${bean.#quote([...bean.attributes.keys()])}`;
      for (const attribute of bean.attributes.keys()) bean.#reported.add(attribute);
      bean.#isReported = true;
      return text;
    });
    this.#context.report.add(this.place, quoted.join(' / '), verdict);
  }

  /**
   * Reports all settings of this bean and its descendants that are not reported yet. For an element without attributes,
   * `explain` is called with null as the attribute.
   */
  reportRest(explain: (bean: Bean, attribute: string | null) => Verdict): void {
    const byVerdict = new Map<string, { readonly verdict: Verdict; readonly attributes: string[] }>();
    for (const attribute of this.#unreported()) {
      const verdict = explain(this, attribute);
      const group = byVerdict.getOrInsert(verdict[1], { verdict, attributes: [] });
      group.attributes.push(attribute);
    }
    for (const { verdict, attributes } of byVerdict.values()) this.report(verdict, ...attributes);
    if (!this.#isReported && this.children.length === 0) this.report(explain(this, null));
    for (const child of this.children) child.reportRest(explain);
  }

  #unreported(): readonly string[] {
    return [...this.attributes.keys()].filter((attribute) => !this.#reported.has(attribute));
  }

  /** The names from below `broker` down to this bean. */
  #path(): string {
    const { parent, name } = this;
    if (parent === null || parent.name === 'broker' || parent.parent === null) return name;
    return parent.name === name ? parent.#path() : `${parent.#path()}/${name}`;
  }

  #quote(attributes: readonly string[]): string {
    const isOpaque = OPAQUE_ELEMENTS.test(this.name) || SECRET_NAME.test(this.name);
    const hides = (name: string): boolean => (isOpaque ? name !== 'key' : SECRET_NAME.test(name));
    return attributes.map((name) => ` ${name}="${hides(name) ? HIDDEN : this.attributes.get(name)}"`).join('');
  }
}

function parseXml({ path, text }: InputFile): Element {
  if (/<!ENTITY/.test(text.replace(/<!--.*?(?:-->|$)/gs, ''))) {
    refuse(path, 'the file declares an entity (<!ENTITY), which is not read: write its text in place of each use');
  }
  let problem = '';
  const onError = (_level: string, message: string): never => {
    // Only the beginning of the parser's message is kept, because the rest can quote a password.
    problem ||= message.split(/["'\n]|: /)[0]!.trim();
    throw new Error(problem);
  };
  // Blank lines before the declaration are a common result of copying. They are moved, so that lines keep their numbers.
  const source = text.replace(/^(\s+)(<\?xml[^>]*>)/, '$2$1').replaceAll('\ufffd', '?');
  try {
    return new DOMParser({ onError }).parseFromString(source, 'text/xml').documentElement!;
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    const line = (error.locator as { lineNumber?: number } | undefined)?.lineNumber ?? 1;
    return refuse(`${path}:${line}`, `not valid XML: ${problem}`);
  }
}

function elementsIn(element: Element): readonly Element[] {
  return [...element.childNodes].filter((node): node is Element => node.nodeType === node.ELEMENT_NODE);
}

function nameOf(element: Element): string {
  const className = element.localName === 'bean' ? (element.getAttribute('class') ?? '') : '';
  if (element.localName === 'property') return element.getAttribute('name') ?? 'property';
  if (!className.startsWith('org.apache.activemq.')) return element.localName ?? element.tagName;
  const simple = className.slice(className.lastIndexOf('.') + 1);
  return ELEMENT_NAMES.get(simple) ?? simple.charAt(0).toLowerCase() + simple.slice(1);
}

/** Returns the text of an element that only gives its parent a value; null for other elements. */
function valueOf(element: Element, depth: number): string | null {
  const inner = elementsIn(element);
  if (element.localName === 'property' && element.hasAttribute('value')) return element.getAttribute('value');
  if (inner.length === 0) return element.textContent?.trim() || null;
  if (depth > 2 || !/^(?:property|list|set|array)$/.test(element.localName ?? '')) return null;
  const values = inner.map((one) =>
    /^(?:value|list|set|array)$/.test(one.localName ?? '') ? valueOf(one, depth + 1) : null,
  );
  return values.includes(null) ? null : values.join(',');
}

/** Reads the beans of a file, with references replaced by their targets. @throws CommandError */
export function readBeans(file: InputFile, context: BeanContext): Bean {
  const document = parseXml(file);
  const byId = new Map(
    elementsIn(document).map((element) => [element.getAttribute('id') ?? element.getAttribute('name'), element]),
  );
  const referenced = new Set<Element>();
  const topLevel = new Map<Bean, Element>();
  const included = new Map<string, Element | undefined>();
  const fileNames = new Map([[document.ownerDocument, file.name]]);
  let count = 0;

  const resolveInclude = (element: Element): Element | undefined => {
    const reference = element.getAttribute('href') ?? '';
    if (element.hasAttribute('xpointer') || element.getAttribute('parse') === 'text') return undefined;
    if (included.has(reference)) return included.get(reference);
    const found = context.include?.(reference);
    const top = found && parseXml(found);
    if (found !== undefined) fileNames.set(top!.ownerDocument, found.name);
    included.set(reference, top);
    return top;
  };

  const addReferenced = (id: string, parent: Bean, above: readonly Element[]): void => {
    const target = byId.get(id);
    // A reference to a broker is not replaced: the broker stays at the top of the file, where it is converted once.
    if (target === undefined || above.includes(target) || nameOf(target) === 'broker') {
      new Bean('ref', parent.place, parent, context).attributes.set('bean', id);
      return;
    }
    referenced.add(target);
    add(target, parent, above);
  };

  const add = (element: Element, parent: Bean, above: readonly Element[]): void => {
    const place = `${fileNames.get(element.ownerDocument)}:${element.lineNumber}`;
    if (++count > beansMax || above.length > depthMax) refuse(place, 'the elements are too many or nested too deeply');
    const [name, path] = [nameOf(element), [...above, element]];
    const top = name === 'include' ? resolveInclude(element) : undefined;
    if (top !== undefined) return add(top, parent, path);
    const value = valueOf(element, 0);
    if (value !== null) {
      // The key of an acceptor includes its name, because Artemis' broker properties refer to acceptors by name.
      const key =
        element.getAttribute('key') ?? (name === 'acceptor' ? `${name} ${element.getAttribute('name')}` : name);
      const earlier = parent.attributes.get(key);
      parent.attributes.set(key, earlier === undefined ? value : `${earlier},${value}`);
      return;
    }
    if (name === 'ref')
      return addReferenced(element.getAttribute('bean') ?? element.getAttribute('local') ?? '', parent, path);
    const bean = /^(?:list|set|array)$/.test(name) ? parent : new Bean(name, place, parent, context);
    if (above.length === 0) topLevel.set(bean, element);
    for (const { name: qualified, localName, value: text } of element.attributes) {
      const attribute = localName ?? qualified;
      const isSpelling =
        element.localName === 'property' ? attribute === 'name' : attribute === 'class' && name !== 'bean';
      if (isSpelling || /^(?:xmlns|xsi:)/.test(qualified) || attribute === 'schemaLocation') continue;
      if (attribute === 'ref') addReferenced(text, bean, path);
      else if (/^#[^{#]/.test(text) && (byId.has(text.slice(1)) || attribute === 'plugins')) {
        addReferenced(text.slice(1), new Bean(attribute, place, bean, context), path);
      } else bean.attributes.set(attribute, text);
    }
    for (const child of elementsIn(element)) add(child, bean, path);
  };

  const root = new Bean('beans', file.name, null, context);
  for (const element of nameOf(document) === 'broker' ? [document] : elementsIn(document)) add(element, root, []);
  const standalone = root.children.filter((bean) => !referenced.has(topLevel.get(bean) ?? document));
  root.children.length = 0;
  for (const bean of standalone) root.children.push(bean);
  return root;
}
