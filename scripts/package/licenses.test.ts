import assert from 'node:assert/strict';
import { test } from 'node:test';
import { billOfMaterials, bundledLicenses } from './licenses.ts';

test('the bill of materials has each package of all bundles once', () => {
  const server = ['node_modules/yaml/dist/index.js', 'node_modules/ws/index.js', 'packages/base/src/index.ts'];
  const page = ['node_modules/@preact/signals/dist/signals.js', 'node_modules/yaml/browser/index.js'];
  const { metadata, components } = billOfMaterials('1.2.3', [server, page].map(bundledLicenses));
  assert.equal(metadata.component.purl, 'pkg:npm/quorate@1.2.3');
  assert.deepEqual(
    components.map(({ purl, licenses }) => `${purl.replace(/@[\d.]+$/, '')} ${licenses[0]?.expression}`),
    ['pkg:npm/%40preact/signals MIT', 'pkg:npm/ws MIT', 'pkg:npm/yaml ISC'],
  );
});

test('a list of licences has each text once', () => {
  const list = bundledLicenses(['api', 'core'].map((name) => `node_modules/@opentelemetry/${name}/index.js`));
  assert.equal(list.split('TERMS AND CONDITIONS FOR USE').length, 2);
  assert.match(list, /core \S+ \(Apache-2.0\)\n\nThe text of the licence is that of @opentelemetry\/api/);
});
