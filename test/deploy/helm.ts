import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

import { releasedCommits } from '../harness/released-build.ts';
import type { ReleasedVersion } from '../harness/released-build.ts';
import { runCommand } from '../package/run-command.ts';
import { root } from './manifests.ts';

/** `.ci/run` installs Helm there. */
export const helmProgram: string = join(
  process.env['HELM_PREFIX'] ?? join(homedir(), '.cache/lockstep/helm'),
  'bin/helm',
);
const chart = join(root, 'deploy/helm/lockstep');
const offline = { encoding: 'utf8', stdio: 'pipe', env: { ...process.env, KUBECONFIG: '/dev/null' } } as const;

/** Neither command contacts a cluster or a repository. @throws Error with Helm's message */
function helm(args: readonly ['lint' | 'template', ...string[]], values: object): string {
  return execFileSync(helmProgram, [...args, chart, '--values', '-'], { ...offline, input: JSON.stringify(values) });
}

export function lintChart(values: object): string {
  return helm(['lint', '--strict'], values);
}

/** `only`: one file of `templates`. */
export function renderChart(release: string, values: object, only?: string): string {
  return helm(['template', release, ...(only === undefined ? [] : [`--show-only=templates/${only}`])], values);
}

/** Returns the objects that `helm install` would create with these arguments. */
export function renderInstallation(args: readonly string[], cwd: string): string {
  return execFileSync(helmProgram, ['template', ...args], { ...offline, cwd });
}

export const chartVersion: string = (
  JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { readonly version: string }
).version;
export const releasedImage: string = `registry.example/owner/name:${chartVersion}`;

/** Packs the chart of a clone into the directory as a release does, and returns its path. @throws Error if the tag is not that of the clone */
export function packChart(directory: string, tag: string = `v${chartVersion}`, clone: string = root): string {
  const env = {
    PATH: `${dirname(helmProgram)}:${process.env['PATH']}`,
    KUBECONFIG: '/dev/null',
    HOME: directory,
    RELEASE_DIRECTORY: directory,
    GITHUB_SERVER_URL: 'https://git.example',
    GITHUB_REPOSITORY: 'Owner/Name',
    GITHUB_REF_NAME: tag,
    REGISTRY: 'registry.example',
  };
  execFileSync('bash', ['.ci/release', 'pack-chart'], { cwd: clone, env, stdio: 'pipe' });
  return join(directory, `lockstep-${tag.slice(1)}.tgz`);
}

/** Packs the chart of a released version from the repository's history, and returns its path. */
export async function packReleasedChart(directory: string, version: ReleasedVersion): Promise<string> {
  const clone = mkdtempSync(join(directory, 'released-'));
  const files = ['.ci', 'deploy', 'package.json'];
  await runCommand(['git', 'archive', `--output=${clone}/source.tar`, releasedCommits[version], ...files], {
    cwd: root,
  });
  await runCommand(['tar', '-xf', 'source.tar'], { cwd: clone });
  return packChart(directory, `v${version}`, clone);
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
