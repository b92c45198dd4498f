// @ts-check
/**
 * Joins the lists that `licenses.ts` has added to the bundles into `build/sbom.cdx.json`, in the format CycloneDX 1.6.
 * Plain JavaScript, because a package manager may run `prepack` below `node_modules`, where Node.js runs no TypeScript.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** @typedef {{ name: string, version: string, license: string }} Manifest */

const root = join(import.meta.dirname, '../..');

/**
 * @param {Manifest} manifest
 * @param {'application' | 'library'} type
 */
function componentOf({ name, version, license }, type) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { type, 'bom-ref': purl, name, version, purl, licenses: [{ expression: license }] };
}

/** @type {Map<string, ReturnType<typeof componentOf>>} */
const components = new Map();
for (const bundle of ['program', 'lib', 'browser', 'console']) {
  const folder = join(root, 'build', bundle, 'licenses');
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.json'))) {
    /** @type {Manifest[]} */
    const libraries = JSON.parse(readFileSync(join(folder, file), 'utf8'));
    for (const library of libraries) {
      const component = componentOf(library, 'library');
      components.set(component.purl, component);
    }
  }
}

const product = componentOf(JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')), 'application');
const references = [...components.keys()].toSorted();
const sbom = {
  bomFormat: 'CycloneDX',
  specVersion: '1.6',
  version: 1,
  metadata: { component: product },
  components: references.map((reference) => components.get(reference)),
  dependencies: [{ ref: product.purl, dependsOn: references }],
};
writeFileSync(join(root, 'build/sbom.cdx.json'), `${JSON.stringify(sbom, null, 2)}\n`);
