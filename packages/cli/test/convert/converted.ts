import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Test } from 'tap';
import { parse } from 'yaml';

import { readConfig } from '@lockstep/config';
import type { NodeSettings } from '@lockstep/config';
import { appliesToHost } from '@lockstep/kernel';
import { PermissionRules } from '@lockstep/security';

import { lockstep } from '../lockstep.ts';

export interface Converted {
  readonly report: string;
  readonly node: Record<string, unknown>;
  readonly document: Record<string, unknown>;
  /** What a node has after `settings apply`. */
  readonly settings: NodeSettings;
  readonly may: (user: string, action: 'read' | 'write', destination: string, host?: string) => boolean;
}

/** Converts the files, and reads the logical broker in `folder` as a node does. Rejects with the text of a refusal. */
export async function convertTexts(
  t: Test,
  files: Record<string, string | Buffer>,
  folder = '',
  flags: readonly string[] = [],
  given: readonly string[] = Object.keys(files),
): Promise<Converted> {
  const directory = t.testdir(files);
  const to = join(directory, 'out');
  const { code, stderr } = await lockstep([
    'convert',
    ...given.map((name) => join(directory, name)),
    '--to',
    to,
    ...flags,
  ]);
  if (code !== 0) throw new Error(`exit ${code}${existsSync(to) ? ' with files' : ''}: ${stderr}`);
  const read = (name: string): string => readFileSync(join(to, name), 'utf8');
  const document = parse(read(join(folder, 'broker.yaml'))) as Record<string, unknown>;
  const settings = (await readConfig(join(to, folder, 'lockstep.yaml'), {}, {}, false)).withDocument(document);
  const may: Converted['may'] = (user, action, destination, host = '/') => {
    const rules = new PermissionRules((settings.security.permissions ?? []).filter((one) => appliesToHost(one, host)));
    const groups = user === '' ? ['anonymous'] : settings.security.users.find(({ name }) => name === user)?.groups;
    return (
      groups !== undefined &&
      rules.missingPermission({ user: user || null, groups }, action, destination, () => false) === null
    );
  };
  const node = parse(read(join(folder, 'lockstep.yaml'))) as Record<string, unknown>;
  return { report: read('report.md'), node, document, settings, may };
}
