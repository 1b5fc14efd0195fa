// Reads the public API of a package from its built declarations, as an editor does.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SyntaxKind } from 'typescript/ast';
import { isIdentifier } from 'typescript/ast/is';
import { API, SymbolFlags } from 'typescript/sync';

/** @typedef {import('typescript/ast').Node} Node */

/** @type {ReadonlySet<number>} */
const memberKinds = new Set([
  SyntaxKind.Constructor,
  SyntaxKind.GetAccessor,
  SyntaxKind.MethodDeclaration,
  SyntaxKind.MethodSignature,
  SyntaxKind.PropertyDeclaration,
  SyntaxKind.PropertySignature,
]);

/** @param {Node} node */
export const isPrivate = (node) => /^(?:private|protected)\b/.test(node.getText()) || /@internal\b/.test(docsOf(node));

/** @param {Node} node */
export function docsOf(node) {
  // For a constant, the docstring is before the statement.
  const statement = node.kind === SyntaxKind.VariableDeclaration ? node.parent.parent : node;
  return (statement.jsDoc ?? []).map((doc) => doc.getText()).join('\n');
}

/** @param {Node} node */
export function children(node) {
  /** @type {Node[]} */
  const found = [];
  node.forEachChild((child) => {
    found.push(child);
  });
  return found;
}

/**
 * Returns the public members of a class, interface, type or constant. The docstring of a function also describes its
 * result.
 * @param {Node} node
 * @returns {Node[]}
 */
export function membersOf(node) {
  if (node.kind === SyntaxKind.FunctionDeclaration) return [];
  return children(node).flatMap((child) => {
    if (!memberKinds.has(child.kind)) return membersOf(child);
    return isPrivate(child) ? [] : [child];
  });
}

/** @param {Node} member */
export const nameOf = (member) => children(member).find(isIdentifier)?.getText() ?? 'constructor';

/** The exports of a package with their declarations. */
export class PublicApi {
  /**
   * The declarations by exported name. A name may have two: a value and a type.
   * @type {Map<string, readonly Node[]>}
   */
  exports = new Map();

  /**
   * @param {string} name the folder in `packages`
   * @param {string} file the declarations of the module, relative to that folder
   */
  constructor(name, file = 'dist/index.d.ts') {
    this.index = fileURLToPath(new URL(`../packages/${name}/${file}`, import.meta.url));
    this.folder = mkdtempSync(join(tmpdir(), 'quorate-api-'));
    const config = join(this.folder, 'tsconfig.json');
    const lib = ['ES2025', 'ESNext.Disposable'];
    const compilerOptions = { target: 'ES2025', lib, module: 'NodeNext', types: [] };
    writeFileSync(config, JSON.stringify({ compilerOptions, files: [this.index] }));
    this.api = new API({ cwd: this.folder });
    const project = this.api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (project === undefined) throw new Error(`${config} was not read`);
    this.project = project;
    const { checker, program } = this.project;
    const source = program.getSourceFile(this.index);
    const module = source && checker.getSymbolAtLocation(source);
    if (module === undefined) throw new Error(`${this.index} was not read`);
    for (const exported of checker.getExportsOfModule(module)) {
      const node = exported.declarations[0]?.resolve(project);
      // An export statement with the tag `@internal` keeps its names working, but they are not documented.
      if (node?.kind === SyntaxKind.ExportSpecifier && isPrivate(node.parent.parent)) continue;
      this.exports.set(exported.name, this.declarationsOf(exported));
    }
  }

  close() {
    this.api.close();
    rmSync(this.folder, { recursive: true });
  }

  /** @returns {Node[]} */
  declarationsOf(symbol) {
    const named = symbol.flags & SymbolFlags.Alias ? this.project.checker.getAliasedSymbol(symbol) : symbol;
    return named.declarations.map((handle) => handle.resolve(this.project));
  }

  /**
   * Returns the exports without a docstring.
   * @param {boolean} withMembers whether every public member needs one, too
   */
  undocumented(withMembers) {
    /** @type {string[]} */
    const missing = [];
    for (const [name, declarations] of this.exports) {
      if (!declarations.some(docsOf)) missing.push(name);
      if (!withMembers) continue;
      for (const member of declarations.flatMap(membersOf)) {
        if (docsOf(member) === '') missing.push(`${name}.${nameOf(member)}`);
      }
    }
    return missing;
  }

  /** Returns the types that public declarations refer to and the package does not export. */
  hiddenTypes() {
    const exported = new Set([...this.exports.values()].flat());
    const own = dirname(this.index);
    /** @type {(node: Node) => Node[]} */
    const identifiersOf = (node) => {
      if (isIdentifier(node)) return [node];
      return memberKinds.has(node.kind) && isPrivate(node) ? [] : children(node).flatMap(identifiersOf);
    };
    /** @type {Set<string>} */
    const hidden = new Set();
    for (const [name, declarations] of this.exports) {
      for (const identifier of declarations.flatMap(identifiersOf)) {
        const symbol = this.project.checker.getSymbolAtLocation(identifier);
        if (symbol === undefined) continue;
        const [declaration] = this.declarationsOf(symbol);
        if (declaration === undefined || exported.has(declaration)) continue;
        // Members, parameters and type parameters belong to their declaration. Other types belong to other packages.
        if (declaration.parent?.kind !== SyntaxKind.SourceFile) continue;
        if (!declaration.getSourceFile().fileName.startsWith(own)) continue;
        hidden.add(`${name} refers to ${identifier.getText()}`);
      }
    }
    return [...hidden];
  }
}
