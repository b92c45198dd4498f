import { readFileSync } from 'node:fs';

import t from 'tap';

import { findObstacles } from './find-obstacles.ts';

const ready = {
  version: '1.2.0',
  changelog: '# Changelog\n\n## 1.2.0 - 2027-03-31\n\n- x\n',
  tags: ['v1.1.0'],
  changes: '',
};

t.test('a release needs a new version, its changelog and a clean work tree', (t) => {
  t.same(findObstacles(ready), []);
  t.match(findObstacles({ ...ready, tags: ['v1.2.0'] }), [/^the tag v1\.2\.0 exists: raise `version`/]);
  for (const changelog of ['', '## 1.2.0\n', '## 1.2.0-beta - 2027-03-31\n', `## Unreleased\n\n${ready.changelog}`])
    t.match(findObstacles({ ...ready, changelog }), [/the title `## 1\.2\.0 - YYYY-MM-DD`/]);
  t.match(findObstacles({ ...ready, changes: ' M README.md\n' }), [/uncommitted changes/]);
  t.end();
});

t.test('each released version in the changelog has a title that the release accepts', (t) => {
  const titles = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8').match(/^## \d.*/gm)!;
  for (const changelog of titles)
    t.same(findObstacles({ version: changelog.split(' ')[1]!, changelog, tags: [], changes: '' }), [], changelog);
  t.end();
});
