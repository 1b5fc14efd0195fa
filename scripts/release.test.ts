import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changelogOf, withVersion } from './release-text.ts';

test('a release changes the versions of our packages only', () => {
  const text = `{ "name": "quorate", "version": "0.1.0", "dependencies": { "@quorate/base": "0.1.0", "quorate": "0.1.0", "other": "0.1.0" } }`;
  const expected = `{ "name": "quorate", "version": "0.2.0", "dependencies": { "@quorate/base": "0.2.0", "quorate": "0.2.0", "other": "0.1.0" } }`;
  assert.equal(withVersion(text, '0.1.0', '0.2.0'), expected);
  assert.equal(
    withVersion("quorateVersion = '0.1.0'; // 0.1.0", '0.1.0', '0.2.0'),
    "quorateVersion = '0.2.0'; // 0.1.0",
  );
  assert.equal(withVersion("'grpc-node-quorate/0.1.0'", '0.1.0', '1.0.0'), "'grpc-node-quorate/1.0.0'");
  assert.equal(withVersion('name: quorate\nversion: "0.1.0"', '0.1.0', '1.0.0'), 'name: quorate\nversion: "1.0.0"');
});

test('a release dates its section of the changelog, which must say something', () => {
  const text = '# Changelog\n\n## 0.2.0 (unreleased)\n\n- Faster.\n\n## 0.1.0 (2026-01-01)\n\n- First.\n';
  assert.equal(changelogOf(text, '0.2.0', '2026-02-03'), text.replace('unreleased', '2026-02-03'));
  assert.equal(changelogOf(text, '0.3.0', '2026-02-03'), undefined);
  assert.equal(changelogOf(text.replace('- Faster.\n', ''), '0.2.0', '2026-02-03'), undefined);
});
