// Checks the links of all pages in a folder, and the pages that comments cite, such as `docs/spec/semantics.md#ranges`.
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { anchorOf } from './markdown.ts';
import { filesIn } from './sources.ts';

/** Programs write the files in these folders. */
const skipped = /(^|\/)(\.[^/]*|generated|results|regressions|corpus|scenarios)\//;

/** A link or an image: the `!`, the text, which may contain an image, and the target. */
export const inlineLink =
  /(!?)(?<!\\)\[((?:[^[\]]|\[[^[\]]*\])*)\]\(\s*(<[^>]*>|(?:[^\s()]|\([^\s()]*\))*)(?:\s+"[^"]*")?\s*\)/g;

const fencedCode = /^[ \t]*(`{3,}|~{3,}).*?^[ \t]*\1/gms;

/** Replaces code and comments with spaces, so that all positions stay the same. */
export function withoutCode(text: string) {
  const blank = (found: string) => found.replace(/./g, ' ');
  return text.replace(fencedCode, blank).replace(/(?<!`)(`+)(?!`)(?:(?!\n\n).)+?(?<!`)\1(?!`)|<!--.*?-->/gs, blank);
}

/** Returns the anchors of a page. GitHub numbers the repetitions of a heading. */
export function anchorsOf(text: string) {
  const anchors: Set<string> = new Set();
  for (const [, heading = ''] of text.replace(fencedCode, '').matchAll(/^#{1,6} +(.+?)(?: +#+)?\s*$/gm)) {
    const first = anchorOf(heading.replace(inlineLink, '$2'));
    let anchor = first;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${first}-${count}`;
    anchors.add(anchor);
  }
  for (const [, id = ''] of withoutCode(text).matchAll(/<\w[^>]*\s(?:id|name)=["']([^"']+)/g)) anchors.add(id);
  return anchors;
}

const inlineTargets = (prose: string): string[] =>
  [...prose.matchAll(inlineLink)].flatMap(([, , text = '', target = '']) => [...inlineTargets(text), target]);

/** Returns the targets of all links in a page, and the labels that it uses and does not define. */
function linksOf(text: string) {
  const prose = withoutCode(text);
  const definitions = [...prose.matchAll(/^ {0,3}\[([^\]^][^\]]*)\]:[ \t]*(\S+)/gm)];
  const defined = new Set(definitions.map(([, label = '']) => label.toLowerCase()));
  const used = [...prose.matchAll(/(?<![\w\\\]])\[([^[\]]+)\]\[([^[\]]*)\]/g)].map(
    ([, own = '', label]) => label || own,
  );
  const attributes = [...prose.matchAll(/<\w[^>]*>/g)].flatMap(([tag]) => [
    ...tag.matchAll(/\s(src|href|srcset)=(["'])(.*?)\2/gs),
  ]);
  const targets = [
    ...inlineTargets(prose),
    ...definitions.map(([, , target = '']) => target),
    ...attributes.flatMap(([, name, , value = '']) =>
      name === 'srcset' ? value.split(',').map((candidate) => candidate.trim().split(/\s/)[0] ?? '') : [value],
    ),
    ...[...prose.matchAll(/(?<!\()<(\w+:\/[^\s>]*)>/g)].map(([, url = '']) => url),
  ];
  return {
    targets: targets.map((target) => target.replace(/^<(.*)>$/, '$1')),
    undefinedLabels: used.filter((label) => !defined.has(label.toLowerCase())),
  };
}

export const isExternal = (target: string) => /^([a-z][a-z\d+.-]*:|\/\/)/i.test(target);

/** Checks only the form, because the tests use no network. */
const isWellFormed = (url: string) => /^(https?:\/\/[\w[]\S*|mailto:\S+@\S+)$/.test(url) && URL.canParse(url);

/** The files of a folder. It compares names itself, because some file systems ignore their case. */
class Site {
  readonly root: string;
  readonly files: readonly string[];
  readonly paths: Set<string>;
  readonly written: readonly string[];
  readonly pages: readonly string[];

  constructor(root: string) {
    this.root = root;
    this.files = filesIn(root);
    this.paths = new Set(['.', ...this.files]);
    for (const path of this.paths) this.paths.add(posix.dirname(path));
    this.written = this.files.filter((path) => !skipped.test(path));
    this.pages = this.written.filter((path) => path.endsWith('.md'));
  }

  read(path: string) {
    return readFileSync(join(this.root, path), 'utf8');
  }

  /** Returns the path that a relative link leads to. */
  resolve(from: string, target: string) {
    const file = target.replace(/[?#].*/, '').replace(/(%[\da-f]{2})+/gi, decodeURIComponent);
    return file === '' ? from : posix.join(posix.dirname(from), file).replace(/\/$/, '');
  }

  problemOf(from: string, target: string): string | undefined {
    if (isExternal(target)) return isWellFormed(target) ? undefined : 'is not a valid URL';
    if (target === '') return 'is empty';
    if (target.startsWith('/')) return 'is not relative';
    const path = this.resolve(from, target);
    if (!this.paths.has(path)) return 'leads to no file';
    const [, anchor] = target.split('#');
    if (anchor === undefined) return undefined;
    const page = this.paths.has(posix.join(path, 'README.md')) ? posix.join(path, 'README.md') : path;
    if (page.endsWith('.md')) return anchorsOf(this.read(page)).has(anchor) ? undefined : 'leads to no heading';
    const [, line] = /^(?:L\d+-)?L(\d+)$/.exec(anchor) ?? [];
    const hasLine = this.files.includes(path) && Number(line) <= this.read(path).trimEnd().split('\n').length;
    return hasLine ? undefined : 'leads to no line';
  }
}

/** Returns the links of the pages in a folder that lead nowhere, or out of the folder. */
export function brokenLinks(root: string) {
  const site = new Site(root);
  return site.pages.flatMap((page) => {
    const { targets, undefinedLabels } = linksOf(site.read(page));
    return [
      ...targets.flatMap((target) => {
        const problem = site.problemOf(page, target);
        return problem === undefined ? [] : [`${page}: ${target} ${problem}`];
      }),
      ...undefinedLabels.map((label) => `${page}: [${label}] is not defined`),
    ];
  });
}

/**
 * Returns the citations in source files that lead nowhere. They are relative to the repository or to the package.
 */
export function brokenCitations(root: string) {
  const site = new Site(root);
  const sources = site.written.filter((path) => /\.([cm]?[jt]s|tsx|css|go|ya?ml|service)$/.test(path));
  return sources.flatMap((path) => {
    const bases = ['package.json', `${path.split('/').slice(0, 2).join('/')}/package.json`, path];
    return [...site.read(path).matchAll(/(?<![\w:/.-])(?:[\w.-]+\/)*docs\/[\w/.-]+\.md(?:#[\w-]+)?/g)]
      .filter(([target]) => bases.every((base) => site.problemOf(base, target) !== undefined))
      .map(([target]) => `${path}: ${target}`);
  });
}

/**
 * Returns the pages that a reader cannot reach by links. A reader begins at the README of a folder outside `docs`, and
 * a link to a folder shows the pages in it.
 */
export function unreachablePages(root: string) {
  const site = new Site(root);
  const reached = new Set(site.pages.filter((page) => /^(?!docs\/)(.*\/)?README\.md$/.test(page)));
  for (const page of reached) {
    for (const target of linksOf(site.read(page)).targets.filter((one) => !isExternal(one))) {
      const path = site.resolve(page, target);
      for (const other of site.pages) if (other === path || posix.dirname(other) === path) reached.add(other);
    }
  }
  return site.pages.filter((page) => !reached.has(page));
}
