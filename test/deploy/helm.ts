import { execFileSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { root } from './manifests.ts';

/** `.ci/run` installs Helm there. */
export const helmProgram: string = join(
  process.env['HELM_PREFIX'] ?? join(homedir(), '.cache/lockstep/helm'),
  'bin/helm',
);
const chart = join(root, 'deploy/helm/lockstep');

/** Neither command contacts a cluster or a repository. @throws Error with Helm's message */
function helm(args: readonly ['lint' | 'template', ...string[]], values: object): string {
  const env = { ...process.env, KUBECONFIG: '/dev/null' };
  const options = { input: JSON.stringify(values), encoding: 'utf8', stdio: 'pipe', env } as const;
  return execFileSync(helmProgram, [...args, chart, '--values', '-'], options);
}

export function lintChart(values: object): string {
  return helm(['lint', '--strict'], values);
}

/** `only`: one file of `templates`. */
export function renderChart(release: string, values: object, only?: string): string {
  return helm(['template', release, ...(only === undefined ? [] : [`--show-only=templates/${only}`])], values);
}

/** A chart can read only its own files, so it has a copy of the alert rules. */
export const alertRules: { readonly source: string; readonly copy: string } = {
  source: join(root, 'deploy/prometheus/lockstep-alerts.yml'),
  copy: join(chart, 'files/lockstep-alerts.yml'),
};

/** Returns the files of `deploy/kubernetes` by name. */
export function plainManifests(): Readonly<Record<string, string>> {
  const head = '# Generated from deploy/helm/lockstep by `pnpm run manifests`. See docs/start/containers.md.\n';
  const tidy = (text: string): string =>
    `${head}${text.replaceAll(/^(?:# Source: .*)?\n/gm, '').replace(/^---\n/, '')}`;
  return {
    // A checksum would not follow the changes that users make in this file.
    'lockstep.yaml': tidy(renderChart('lockstep', { restartOnChange: false })),
    'service-monitor.yaml': tidy(
      renderChart('lockstep', { serviceMonitor: { enabled: true } }, 'service-monitor.yaml'),
    ),
  };
}
