// Lists the licences of the packages that a bundle contains.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.ts';

const heading = 'This package contains these packages:\n\n';
const separator = `\n${'-'.repeat(80)}\n\n`;

/**
 * Returns the name, version and licence text of each bundled package from outside the workspace.
 * @param inputs the bundled files, relative to the root
 */
export function bundledLicenses(inputs: readonly string[]) {
  const folders = new Set(
    inputs
      .map((path) => /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(path)?.[1])
      .filter((path) => path !== undefined),
  );
  const firstWithText: Map<string, string> = new Map();
  const texts = [...folders].sort().map((folder) => {
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
    const file = readdirSync(join(root, folder)).find((entry) => /^licen[cs]e/i.test(entry));
    const text = file === undefined ? '' : readFileSync(join(root, folder, file), 'utf8').trim();
    const first = firstWithText.get(text) ?? name;
    firstWithText.set(text, first);
    const shown = first === name || text === '' ? text : `The text of the licence is that of ${first}, above.`;
    return `${name} ${version} (${license})\n\n${shown}\n`;
  });
  return heading + texts.join(separator);
}

/**
 * Returns a software bill of materials in the CycloneDX format. `npm sbom` does not know what the bundles contain.
 * @param version the version of Quorate
 * @param lists the results of {@link bundledLicenses} for all bundles
 */
export function billOfMaterials(version: string, lists: readonly string[]) {
  const firstLines = lists
    .flatMap((list) => list.slice(heading.length).split(separator))
    .map((text) => text.split('\n')[0]);
  const components = [...new Set(firstLines)].sort().map((line = '') => {
    const [, name, version = '', license = ''] = /^(\S+) (\S+) \((.+)\)$/.exec(line) ?? [];
    if (name === undefined) throw new Error(`this line of a list of licences names no package: ${line}`);
    return componentOf(name, version, license);
  });
  const metadata = { component: componentOf('quorate', version, 'Apache-2.0') };
  return { bomFormat: 'CycloneDX', specVersion: '1.5', version: 1, metadata, components };
}

/** @param expression the licence */
function componentOf(name: string, version: string, expression: string) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { 'bom-ref': purl, type: 'library', name, version, purl, licenses: [{ expression }] };
}
