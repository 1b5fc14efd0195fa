// `npm run package` checks the pages of the installed packages in the same way.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from './checkout.ts';
import { brokenCitations, brokenLinks, unreachablePages } from './docs/links.ts';
import { temporaryFolder } from './docs/temporary-folder.ts';
import { relinkPages } from './package/relink.ts';

/** The paths of the examples are put together, so that they are no citations themselves. */
const docs = 'docs';

test('the links of all pages lead to a file and a heading', () => assert.deepEqual(brokenLinks(root), []));

test('the pages that comments cite exist', () => assert.deepEqual(brokenCitations(root), []));

test('links lead to every page', () => {
  assert.deepEqual(unreachablePages(root), []);
});

const targets = {
  'a.md': '# `One` [word](a.md)\n## Twice\n## Twice\n<a id="own"></a>\n```\n# Comment\n```\n',
  'a b.png': '',
  'folder/README.md': '# Top\n',
  'code.ts': 'one\ntwo\n',
};

test('links of every form are accepted, and code is not read as a link', (t) => {
  const page = `[a](a.md#one-word) [a](a.md#twice-1 "title") [wrapped\ntext](./a.md#own) ![a](a%20b.png) ![a](<a b.png>)
[a](folder/) [a](folder#top) [a](code.ts#L2) [a][Label] [label][] <img src="a%20b.png"> <https://example.com/a>
[a](https://example.com/a_(b)) [a](mailto:a@example.com) \`[a](gone.md)\` list[0][1] <!-- [a](gone.md) -->

[label]: a.md

~~~
[a](gone.md)
~~~`;
  assert.deepEqual(brokenLinks(temporaryFolder(t, { ...targets, 'README.md': page })), []);
});

for (const [link, problem] of [
  ['[a](gone.md)', 'gone.md leads to no file'],
  ['[`a`\nb](gone.md "title")', 'gone.md leads to no file'],
  ['[a](A.md)', 'A.md leads to no file'],
  ['[a](..)', '.. leads to no file'],
  ['[a](/a.md)', '/a.md is not relative'],
  ['[a]()', ' is empty'],
  ['![a](gone.png)', 'gone.png leads to no file'],
  ['[![a](gone.png)](a.md)', 'gone.png leads to no file'],
  ['[a][b]\n\n[b]: gone.md', 'gone.md leads to no file'],
  ['[a][b]', '[b] is not defined'],
  ['<img alt="a"\n  src="gone.png">', 'gone.png leads to no file'],
  ['<source srcset="a%20b.png 1x, gone.png 2x">', 'gone.png leads to no file'],
  ["<a href='a.md#gone'>", 'a.md#gone leads to no heading'],
  ['[a](#gone)', '#gone leads to no heading'],
  ['[a](a.md#twice-2)', 'a.md#twice-2 leads to no heading'],
  ['[a](a.md#comment)', 'a.md#comment leads to no heading'],
  ['[a](code.ts#L3)', 'code.ts#L3 leads to no line'],
  ['[a](https:/example.com)', 'https:/example.com is not a valid URL'],
  ['<htps://example.com>', 'htps://example.com is not a valid URL'],
] as const) {
  test(`the link ${JSON.stringify(link)} is reported`, (t) => {
    assert.deepEqual(brokenLinks(temporaryFolder(t, { ...targets, 'README.md': link })), [`README.md: ${problem}`]);
  });
}

test('a citation of a missing page or heading is reported', (t) => {
  const folder = temporaryFolder(t, {
    [`${docs}/a.md`]: '# One',
    [`packages/p/${docs}/b.md`]: '',
    'packages/p/src/view.tsx': `// ${docs}/a.md#one ${docs}/b.md ${docs}/a.md#two\n{/* ${docs}/gone.md */}`,
  });
  const expected = [`${docs}/a.md#two`, `${docs}/gone.md`].map((target) => `packages/p/src/view.tsx: ${target}`);
  assert.deepEqual(brokenCitations(folder), expected);
});

test('pages that link only to each other are reported', (t) => {
  const folder = temporaryFolder(t, {
    'README.md': '[a](a.md)',
    'a.md': '[list](list)',
    'list/one.md': '',
    'b.md': `[c](${docs}/README.md)`,
    [`${docs}/README.md`]: '[b](../b.md)',
  });
  assert.deepEqual(unreachablePages(folder), ['b.md', `${docs}/README.md`]);
});

test('a packed page keeps its pictures and own links, and names the files that stay in the repository', (t) => {
  const page = '[`a`](../../a.md#one) [b](b.md) [c](c.md) <img src="p.png"> `[d](d.md)` [e](https://example.com)';
  const repository = temporaryFolder(t, { 'packages/p/p.png': '' });
  const folder = temporaryFolder(t, { 'README.md': page, 'c.md': '' });
  assert.equal(brokenLinks(folder).length, 3);
  relinkPages(repository, join(repository, 'packages', 'p'), folder);
  assert.deepEqual(brokenLinks(folder), []);
  assert.equal(
    readFileSync(join(folder, 'README.md'), 'utf8'),
    '`a` (`a.md` in the repository) b (`packages/p/b.md` in the repository) [c](c.md) <img src="p.png"> `[d](d.md)` [e](https://example.com)',
  );
});
