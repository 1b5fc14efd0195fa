// Generates a reference for each published module from its built declarations.

import { globSync, readFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import type { Node } from 'typescript/ast';
import { SyntaxKind } from 'typescript/ast';
import { root } from '../checkout.ts';
import { wrapComments } from '../comments.ts';
import { declarationsFolder, declarationsOf } from '../package/declarations.ts';
import { internalModules, libraries, modules } from '../package/modules.ts';
import { children, docsOf, isPrivate, PublicApi } from '../public-api.ts';
import { code, codeList, compare, page, plain, wrap } from './markdown.ts';

export interface Module {
  specifiers: string[];
  source: string;
  path: string;
}

const manifestOf = (folder: string) => JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));

/** Returns the modules of the package `quorate` and of the libraries. A module that is in both has two specifiers. */
export function publishedModules() {
  const found: Map<string, Module> = new Map();
  const add = (specifier: string, source: string) => {
    const path = `api/${specifier.replace(/^@?quorate\//, '').replaceAll('/', '-')}.md`;
    const module = found.get(source) ?? { specifiers: [], source, path };
    module.specifiers.push(specifier);
    found.set(source, module);
  };
  for (const [subpath, target] of Object.entries<string | { module: string }>(manifestOf('.').exports)) {
    if (typeof target === 'string') continue;
    add(`quorate${subpath.slice(1)}`, modules[target.module.replace(/^\.\/dist\/|\.js$/g, '')] ?? '');
  }
  for (const folder of libraries) {
    const { name, exports } = manifestOf(`packages/${folder}`);
    for (const [subpath, target] of Object.entries<string>(exports)) {
      if (!target.endsWith('.ts') || internalModules.includes(subpath)) continue;
      add(`${name}${subpath.slice(1)}`, `packages/${folder}/${target.slice(2)}`);
    }
  }
  return [...found.values()];
}

/** Maps each module of the workspace to its declarations, because its source also has the bodies of its functions. */
function declarationPaths(): Record<string, string[]> {
  const entries = globSync('packages/*/package.json', { cwd: root }).flatMap((path) => {
    const { name, exports = {} } = manifestOf(dirname(path));
    return Object.entries<string>(exports).map(([subpath, target]) => [
      `${name}${subpath.slice(1)}`,
      [declarationsOf(join(dirname(path), target))],
    ]);
  });
  return Object.fromEntries(entries);
}

const blockTag = /\s+(?=@(?:param|returns|throws|deprecated|example)\b)/g;

/** Removes the marks of a comment. */
const commentText = (docs: string) =>
  docs
    .replace(/\/\*\*|\*\//g, '')
    .replace(/^[ \t]*\* ?/gm, '')
    .replace(/\{@link\s+([^}]+)\}/g, '`$1`')
    .trim();

/** Turns a docstring into Markdown. Code, tables and drawings keep their lines. */
function prose(docs: string) {
  const parts = commentText(docs)
    .replace(blockTag, '\n\n')
    .split(/(^```.*?^```)/ms);
  const paragraphs = parts.flatMap((part) => (part.startsWith('```') ? [part] : part.split(/\n\s*\n|\n(?=- |\d\. )/)));
  return paragraphs
    .map((text) => text.replace(/^\n+|\s+$/g, ''))
    .filter(Boolean)
    .map((text) => {
      if (/^(```|\|)/.test(text)) return text;
      if (/^(?!- |\d\. ).*\S {3,}\S|^ {2}/.test(text)) return `\`\`\`text\n${text}\n\`\`\``;
      const tagged = text
        .replace(/^@param (\S+)/, 'Parameter `$1`:')
        .replace(/^@(deprecated|example)/, '@$1:')
        .replace(/^@(\w)/, (_, letter) => letter.toUpperCase());
      return wrap(plain(tagged), /^(- |\d\. )/.test(text) ? '  ' : '');
    });
}

/**
 * Returns a declaration without its private members.
 * @param name as it is exported
 */
function signatureOf(node: Node, name: string) {
  let text = node.getText();
  const hidden = children(node).filter((child) => isPrivate(child) || child.getText().startsWith('#'));
  for (const member of hidden.reverse())
    text = text.slice(0, member.pos - node.getStart()) + text.slice(member.end - node.getStart());
  const declared =
    children(node)
      .find(({ kind }) => kind === SyntaxKind.Identifier)
      ?.getText() ?? name;
  return wrapComments(
    (node.kind === SyntaxKind.VariableDeclaration ? `const ${text};` : text)
      .replaceAll('\r', '')
      .replace(/^(export )?(declare )?/, '')
      .replace(new RegExp(`\\b${declared}\\b`), name)
      .replace(/import\("[^"]+"\)\./g, '')
      .replace(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2)),
  );
}

function section(api: PublicApi, name: string, declarations: readonly Node[]) {
  const heading = `### ${code(name)}`;
  const [first] = declarations;
  if (first?.kind === SyntaxKind.SourceFile) {
    // The codecs of a `.proto` file all have the same form, so their names are enough.
    const { checker } = api.project;
    const symbol = checker.getSymbolAtLocation(first);
    const names = symbol === undefined ? [] : checker.getExportsOfModule(symbol).map((one) => one.name);
    return [heading, wrap(`This namespace has ${codeList(names.sort(compare))}.`)];
  }
  return [
    heading,
    ...declarations.flatMap((node) => [...prose(docsOf(node)), `\`\`\`ts\n${signatureOf(node, name)}\n\`\`\``]),
  ];
}

/**
 * Returns the types that a module does not export, but whose members belong to one that it does: through `extends`, or
 * through an alias.
 */
function inheritedTypes(api: PublicApi) {
  const known = new Set([...api.exports.values()].flat());
  const found: Map<string, readonly Node[]> = new Map();
  const namesIn: (node: Node) => Node[] = (node) => {
    if (node.kind === SyntaxKind.Identifier) return [node];
    return node.kind === SyntaxKind.TypeLiteral ? [] : children(node).flatMap(namesIn);
  };
  // The loop also visits what it adds to the set.
  for (const node of known) {
    const isAlias = node.kind === SyntaxKind.TypeAliasDeclaration;
    const parts = children(node).filter(({ kind }) => isAlias || kind === SyntaxKind.HeritageClause);
    for (const name of parts.flatMap(namesIn)) {
      const symbol = api.project.checker.getSymbolAtLocation(name);
      const declarations = (symbol === undefined ? [] : api.declarationsOf(symbol)).filter(
        (one) =>
          !known.has(one) &&
          one.parent?.kind === SyntaxKind.SourceFile &&
          /^[\w-]+\/src\/(?!generated\/)/.test(
            relative(declarationsFolder, one.getSourceFile().fileName).replaceAll(sep, '/'),
          ),
      );
      for (const declaration of declarations) known.add(declaration);
      if (declarations.length > 0) found.set(name.getText(), declarations);
    }
  }
  return found;
}

function groupOf(declarations: readonly Node[]) {
  const has = (kind: number) => declarations.some((node) => node.kind === kind);
  if (has(SyntaxKind.FunctionDeclaration)) return 'Functions';
  if (has(SyntaxKind.ClassDeclaration)) return 'Classes';
  if (has(SyntaxKind.SourceFile)) return 'Namespaces';
  return has(SyntaxKind.VariableDeclaration) ? 'Constants' : 'Types';
}

export function apiPage({ specifiers: [specifier = '', ...others], source }: Module) {
  const api = new PublicApi(declarationsOf(source), declarationPaths());
  try {
    const missing = api.undocumented(false).filter((name) => groupOf(api.exports.get(name) ?? []) !== 'Namespaces');
    if (missing.length > 0) throw new Error(`these exports of ${specifier} have no docstring: ${missing.join(', ')}`);
    const group: (title: string, entries: [string, readonly Node[]][]) => string[] = (title, entries) => [
      entries.length === 0 ? '' : `## ${title}`,
      ...entries.sort(([a], [b]) => compare(a, b)).flatMap(([name, nodes]) => section(api, name, nodes)),
    ];
    return page(code(specifier), [
      others.length === 0 ? '' : `The same module is published on its own as ${codeList(others)}.`,
      ...['Functions', 'Classes', 'Constants', 'Types', 'Namespaces'].flatMap((title) =>
        group(
          title,
          [...api.exports].filter(([, nodes]) => groupOf(nodes) === title),
        ),
      ),
      ...group('Unexported types that the exported types use', [...inheritedTypes(api)]),
    ]);
  } finally {
    api.close();
  }
}
