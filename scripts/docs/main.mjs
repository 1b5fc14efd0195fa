// Generates `docs/reference` and the table of `docs/spec/etcd-releases.md` from the built packages. With `--check` it
// writes nothing, and fails if a page is stale.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { apiPage, publishedModules } from './api.mjs';
import { memberFlagsPage, subcommandPage, subcommands, summaryOf } from './flags.mjs';
import { code, codeList, page, table } from './markdown.mjs';
import { metricsPage } from './metrics.mjs';
import { withDifferences } from './releases.mjs';
import { stalePages, writePages } from './update.mjs';

const trees = await subcommands();
const modules = publishedModules();

/** @param {import('./flags.mjs').CommandTree} tree */
const pathOf = ({ program }) => `${program.replace(/^quorate /, '')}.md`;

const index = page('Reference', [
  '## Commands and flags',
  table(
    ['command', 'meaning'],
    [
      ['[`quorate`](flags.md)', 'Starts a member.'],
      ...trees.map((tree) => [`[${code(tree.program)}](${pathOf(tree)})`, summaryOf(tree)]),
    ],
  ),
  '## Metrics',
  '[Metrics](metrics.md) lists the metrics of a member, the gRPC proxy, a backup job and the replica library.',
  '## Modules',
  table(
    ['module', 'also published as'],
    modules.map(({ specifiers: [first, ...others], path }) => [`[${code(first)}](${path})`, codeList(others)]),
  ),
]);

const pages = new Map([
  ['README.md', index],
  ['flags.md', memberFlagsPage()],
  ['metrics.md', metricsPage()],
]);
for (const tree of trees) pages.set(pathOf(tree), subcommandPage(tree));
for (const module of modules) pages.set(module.path, apiPage(module));

const folder = join(root, 'docs', 'reference');
const stale = stalePages(folder, pages).map((path) => `docs/reference/${path}`);
const releasesPath = 'docs/spec/etcd-releases.md';
const releasesPage = readFileSync(join(root, releasesPath), 'utf8').replaceAll('\r\n', '\n');
if (withDifferences(releasesPage) !== releasesPage) stale.push(releasesPath);
if (!process.argv.includes('--check')) {
  writeFileSync(join(root, releasesPath), withDifferences(releasesPage));
  writePages(folder, pages);
  console.log([...stale, `${stale.length} of ${pages.size} pages have changed`].join('\n'));
} else if (stale.length > 0) {
  console.error([...stale, 'These pages do not match the source. Run `npm run docs` and commit them.'].join('\n'));
  process.exitCode = 1;
}
