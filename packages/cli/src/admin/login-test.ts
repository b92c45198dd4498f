import type { LoginTest } from '@lockstep/api';
import { defaultHost } from '@lockstep/kernel';
import { CommandError, exitCodes, jsonText, printText, textTable } from '@lockstep/platform/program';

import { adminUrlOf, askAdmin } from '../admin-client.ts';
import type { AdminFlags } from '../admin-client.ts';
import { readPassword } from '../passwd.ts';

/** Several servers of a directory may each use their whole timeout. */
const answerMs = 120_000;

/** `lockstep users test`. @throws CommandError if the node refuses the login */
export async function testLogin(
  name: string,
  flags: AdminFlags & { readonly password?: string | false },
): Promise<void> {
  const url = adminUrlOf(flags);
  const passcode = await readPassword(flags.password || undefined, false);
  const result = (await askAdmin(url, 'POST', '/api/v1/users/test', { name, passcode }, answerMs)) as LoginTest;
  printText(flags.json === true ? jsonText(result) : formatResult(result));
  if (!result.accepted) throw new CommandError(exitCodes.failed, `the login is refused: ${result.reason}`);
}

function formatResult({ accepted, steps, user, level, hosts, permissions, warnings }: LoginTest): string {
  const stepRows = steps.map(({ step, failed, detail }) => [step, failed ? 'failed' : 'ok', detail]);
  const ofSteps = textTable(['step', 'result', 'detail'], stepRows);
  if (!accepted) return ofSteps;
  const permissionRows = permissions.map(({ host = defaultHost, match, may }) => [
    ...(hosts ? [host] : []),
    match,
    may.join(', ') || 'nothing',
  ]);
  const lines = [
    ...warnings.map((warning) => `warning: ${warning}`),
    `the login of ${user} is accepted${level === user ? '' : `; {user} stands for ${level}`}`,
  ];
  return [
    ofSteps,
    textTable([...(hosts ? ['host'] : []), 'first match', 'may'], permissionRows),
    lines.join('\n'),
  ].join('\n\n');
}
