// Generates `docs/reference` and the table of `docs/spec/etcd-releases.md` from the sources. With `--check` it
// writes nothing, and fails if a page is stale.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandTree } from '../../packages/cli/src/command-line/command.ts';
import { root } from '../checkout.ts';
import { compileDeclarations } from '../package/declarations.ts';
import { apiPage, publishedModules } from './api.ts';
import { memberFlagsPage, subcommandPage, subcommands, summaryOf } from './flags.ts';
import { code, codeList, page, table } from './markdown.ts';
import { metricsPage } from './metrics.ts';
import { withDifferences } from './releases.ts';
import { stalePages, writePages } from './update.ts';

compileDeclarations();
const trees = await subcommands();
const modules = publishedModules();

const pathOf = ({ program }: CommandTree) => `${program.replace(/^quorate /, '')}.md`;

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
    modules.map(({ specifiers: [first = '', ...others], path }) => [`[${code(first)}](${path})`, codeList(others)]),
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
