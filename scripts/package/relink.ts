// A package contains few pages of the repository, and the repository has no public address. So a link that leaves the
// package becomes text that names the file. Pictures are copied.
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { inlineLink, isExternal, withoutCode } from '../docs/links.ts';
import { filesIn } from '../docs/sources.ts';

const picture = /(?<=[("' ])[\w./-]+\.(?:gif|jpg|png|svg|webp)\b/g;

/**
 * Rewrites the pages of a package.
 * @param root the repository
 * @param source the folder that the pages were copied from
 * @param folder the package
 */
export function relinkPages(root: string, source: string, folder: string) {
  for (const page of filesIn(folder).filter((path) => path.endsWith('.md'))) {
    let text = readFileSync(join(folder, page), 'utf8');
    const prose = withoutCode(text);
    const pathOf = (target: string) => join(dirname(page), target.replace(/#.*/, ''));
    const isIn = (parent: string, path: string) => !path.startsWith('..') && existsSync(join(parent, path));
    for (const path of (prose.match(picture) ?? []).map(pathOf))
      if (isIn(source, path)) cpSync(join(source, path), join(folder, path));
    for (const { 0: link, 1: mark = '', 2: label = '', 3: target = '', index } of [
      ...prose.matchAll(inlineLink),
    ].reverse()) {
      if (isExternal(target) || isIn(folder, pathOf(target))) continue;
      const start = index + mark.length + 1;
      const path = relative(root, join(source, pathOf(target))).replaceAll(sep, '/');
      const words = `${text.slice(start, start + label.length)} (\`${path}\` in the repository)`;
      text = text.slice(0, index) + words + text.slice(index + link.length);
    }
    writeFileSync(join(folder, page), text);
  }
}
