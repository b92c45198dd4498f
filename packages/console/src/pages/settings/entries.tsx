import type { JSX } from 'preact';

import type { SettingsView } from '@lockstep/admin/types';

import { useResource } from '../../api/polled-resource.ts';
import type { ResourceState } from '../../api/polled-resource.ts';
import { Field, fieldText } from '../../parts/field.tsx';
import { Sentence } from '../../parts/sentence.tsx';

/** A user, a permission or a policy, with the values as they are written in a file. */
export type ShownEntry = Readonly<Record<string, unknown>>;

/** The part of the configuration's JSON Schema that describes a key. */
interface KeySchema {
  readonly description?: string;
  readonly allowed?: string;
  readonly default?: unknown;
  readonly type?: unknown;
  readonly enum?: readonly string[];
  readonly anyOf?: readonly KeySchema[];
}

export type Keys = Readonly<Record<string, KeySchema>>;

interface SettingsSchema {
  readonly properties: Readonly<Record<string, { readonly items: { readonly properties: Keys } }>>;
}

/** Returns the keys of the entries of a section, but not those in `without`; null until the node has answered. */
export function useKeys(section: string, without: readonly string[]): Keys | null {
  const schema = useResource<SettingsSchema>('api/v1/settings/schema', 600_000).value;
  if (schema === null) return null;
  const all = Object.entries(schema.properties[section]?.items.properties ?? {});
  return Object.fromEntries(all.filter(([key]) => !without.includes(key)));
}

/** Says that the file of the node sets the section. */
export function InFile({ section }: { readonly section: string }): JSX.Element {
  const text = `The file of this node sets \`${section}\`, so they cannot be changed here. \`lockstep settings adopt\` copies them into the broker; then delete them from the files.`;
  return (
    <p class="warn">
      <Sentence text={text} hasMarkup />
    </p>
  );
}

export function useSettings(): ResourceState<SettingsView> {
  return useResource<SettingsView>('api/v1/settings', 5000);
}

/** Returns null if the document lacks the section. */
export function entriesOfDocument({ document }: SettingsView, section: string): readonly ShownEntry[] | null {
  return (document[section] as readonly ShownEntry[] | undefined) ?? null;
}

/** An empty list is written `[]`, because an empty field means that the key is absent. */
export function valueText(value: unknown): string {
  if (Array.isArray(value)) return value.length === 0 ? '[]' : value.join(', ');
  return value === undefined ? '' : typeof value === 'string' ? value : JSON.stringify(value);
}

function isFlag({ anyOf }: KeySchema): boolean {
  return anyOf?.some(({ type }) => type === 'boolean') === true;
}

function parseValue(text: string, schema: KeySchema): unknown {
  if (text === '') return null;
  if (schema.type === 'array') {
    const items = text.replace(/^\[(.*)\]$/, '$1').split(',');
    return items.map((item) => item.trim()).filter((item) => item !== '');
  }
  if (isFlag(schema)) return text === 'true';
  return schema.type !== 'string' && /^\d{1,15}(\.\d+)?$/.test(text) ? Number(text) : text;
}

/**
 * Returns the keys whose fields the user has changed; null for an emptied one. The others are left out, so that they
 * keep what somebody else has set in the meantime.
 */
export function changedValues(fields: FormData, keys: Keys, entry: ShownEntry): ShownEntry {
  const changed = Object.entries(keys).filter(([key]) => fieldText(fields, key) !== valueText(entry[key]).trim());
  return Object.fromEntries(changed.map(([key, schema]) => [key, parseValue(fieldText(fields, key), schema)]));
}

interface KeyFieldProps {
  readonly name: string;
  readonly schema: KeySchema;
  readonly value: unknown;
}

/** The control for one key of an entry. */
export function KeyField({ name, schema, value }: KeyFieldProps): JSX.Element {
  const choices = isFlag(schema) ? ['true', 'false'] : schema.enum;
  const usual = Array.isArray(schema.default) ? '' : valueText(schema.default);
  const form = schema.type === 'array' ? ' Separate several with commas; [] means none.' : '';
  return (
    <Field label={name} hint={`${schema.description ?? ''}${form}`.replaceAll('`', '')}>
      {choices === undefined ? (
        <input
          name={name}
          defaultValue={valueText(value)}
          placeholder={usual}
          title={schema.allowed}
          autocomplete="off"
        />
      ) : (
        <select name={name}>
          <option value="">{usual === '' ? '' : `default: ${usual}`}</option>
          {choices.map((choice) => (
            <option key={choice} selected={choice === valueText(value)}>
              {choice}
            </option>
          ))}
        </select>
      )}
    </Field>
  );
}

/** Says so if the settings are only the copy of this node. */
export function Unconfirmed({ settings }: { readonly settings: SettingsView | null }): JSX.Element | null {
  if (settings === null || settings.confirmed) return null;
  return <p class="warn">No master has confirmed these settings. They cannot be changed until there is one.</p>;
}
