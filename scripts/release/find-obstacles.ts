export interface ReleaseState {
  readonly version: string;
  readonly changelog: string;
  /** Existing tags. */
  readonly tags: readonly string[];
  /** Output of `git status --porcelain`. */
  readonly changes: string;
}

/** The title of a released version in the changelog, such as `## 1.2.0 - 2027-03-31`. */
const datedTitle = /^## (\S+) - \d{4}-\d\d-\d\d$/;

/** Returns what prevents a release, with the remedies; empty if nothing does. */
export function findObstacles({ version, changelog, tags, changes }: ReleaseState): readonly string[] {
  const obstacles: string[] = [];
  if (changes !== '') obstacles.push('there are uncommitted changes: commit them first');
  if (tags.includes(`v${version}`)) {
    obstacles.push(`the tag v${version} exists: raise \`version\` in package.json, by semantic versioning`);
  }
  const firstTitle = changelog.split('\n').find((line) => line.startsWith('## ')) ?? '';
  if (datedTitle.exec(firstTitle)?.[1] !== version) {
    obstacles.push(
      `CHANGELOG.md does not begin with this version: give its first section the title \`## ${version} - YYYY-MM-DD\`, with the day of the release`,
    );
  }
  return obstacles;
}
