// Checks the form of the Markdown pages, and the paths that they name.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './checkout.ts';
import { repositoryPaths, wrap } from './pages.ts';

const paths = repositoryPaths();
const pages = paths
  .filter((path) => path.endsWith('.md'))
  .map((path) => ({ path, text: readFileSync(join(root, path), 'utf8') }));
/** Returns a word of this length. */
const x = (length: number) => 'x'.repeat(length);

test('the prose of all pages wraps at 120 columns', () => {
  const unwrapped = pages.filter(({ text }) => wrap(text) !== text).map(({ path }) => path);
  assert.deepEqual(unwrapped, [], `run "npm run format" for ${unwrapped.join(', ')}`);
});

test('a long paragraph is filled anew, and the lines of a list item or quote keep their place', () => {
  assert.equal(wrap(`${x(118)} a b\nc\n\nshort\nlines\n`), `${x(118)} a\nb c\n\nshort\nlines\n`);
  assert.equal(wrap(`1. ${x(117)} a\n   - ${x(115)} b\n2. c`), `1. ${x(117)}\n   a\n   - ${x(115)}\n     b\n2. c`);
  assert.equal(wrap(`a\n> ${x(118)} b`), `a\n> ${x(118)}\n> b`);
  assert.equal(wrap(`- a\n\n    ${x(116)} b`), `- a\n\n    ${x(116)}\n    b`);
});

test('no new line begins with a word that would begin another block', () => {
  for (const word of ['-', '+', '*', '1.', '12)', '#', '>', '|', '===', '<div>', '~~~'])
    assert.equal(wrap(`${x(118)} a ${word} b`), `${x(118)}\na ${word} b`);
});

test('code spans and links stay whole, and forced line breaks stay', () => {
  for (const whole of ['`a b`', '``a ` b``', '[a b](c)'])
    assert.equal(wrap(`${x(116)} ${whole}.`), `${x(116)}\n${whole}.`);
  assert.equal(wrap(`${x(120)} a  \nb`), `${x(120)}\na  \nb`);
  assert.equal(wrap(`${x(120)} a\\\nb`), `${x(120)}\na\\\nb`);
});

test('code, tables, headings, HTML and a single long link are not wrapped', () => {
  const long = `${x(120)} a`;
  const blocks = [`\`\`\`\n\n${long}\n\`\`\``, `    ${long}`, `| ${long} |`, `# ${long}`, `<p>\n${long}`];
  for (const block of [...blocks, `[${long}](b)\nc`])
    assert.equal(wrap(`${block}\n\n${long}`), `${block}\n\n${x(120)}\na`);
});

test('the paths in backticks name files and folders that exist', () => {
  // A page may omit the start of a path, the folder `src` of a package, and `.ts`.
  const known = paths.flatMap((path) => [path, path.replace('/src/', '/')]).map((path) => `/${path}\n`);
  const all = known.join('').replace(/^(.*)\.ts$/gm, '$&\n$1');
  const sourcePath = /^(?:packages|docs|scripts|deploy|bench|conformance|fuzz|examples|src)\/|\/.*\.(?:ts|mjs)$/;
  // Elsewhere these are the codes of errors or the names of keys.
  const packagePath = new RegExp(
    `^(?:${paths.flatMap((path) => /^packages\/([\w-]+)$/.exec(path)?.[1] ?? []).join('|')})/`,
  );
  const named = pages.flatMap(({ path: page, text }) =>
    [...text.matchAll(/`([a-z][a-z0-9./-]*?)\/?`/g)]
      .map(([, path = '']) => ({ page, path }))
      .filter(({ path }) => !/(?:^|\/)(?:dist\/|results\/|\.)/.test(path))
      .filter(
        ({ path }) =>
          sourcePath.test(path) ||
          (/architecture|code-map|write-checks|decisions/.test(page) && packagePath.test(path)),
      ),
  );
  assert.ok(named.length > 50);
  assert.deepEqual(
    named.filter(({ path }) => !all.includes(`/${path}\n`)),
    [],
  );
});
