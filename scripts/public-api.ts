// Reads the public API of a package, as an editor does.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Node } from 'typescript/ast';
import { SyntaxKind } from 'typescript/ast';
import { isIdentifier } from 'typescript/ast/is';
import { API, type Project, SymbolFlags, type Symbol as TsSymbol } from 'typescript/sync';

const memberKinds: ReadonlySet<number> = new Set([
  SyntaxKind.Constructor,
  SyntaxKind.GetAccessor,
  SyntaxKind.MethodDeclaration,
  SyntaxKind.MethodSignature,
  SyntaxKind.PropertyAssignment,
  SyntaxKind.PropertyDeclaration,
  SyntaxKind.PropertySignature,
]);

export const isPrivate = (node: Node) =>
  /^(?:private\b|protected\b|#)/.test(node.getText()) || /@internal\b/.test(docsOf(node));

export function docsOf(node: Node) {
  // For a constant, the docstring is before the statement.
  const statement = node.kind === SyntaxKind.VariableDeclaration ? node.parent.parent : node;
  return (statement.jsDoc ?? []).map((doc) => doc.getText()).join('\n');
}

export function children(node: Node) {
  const found: Node[] = [];
  node.forEachChild((child) => {
    found.push(child);
  });
  return found;
}

/**
 * Returns the public members of a class, interface, type or constant. The docstring of a function also describes its
 * result.
 */
export function membersOf(node: Node): Node[] {
  if (node.kind === SyntaxKind.FunctionDeclaration) return [];
  return children(node).flatMap((child) => {
    if (!memberKinds.has(child.kind)) return membersOf(child);
    return isPrivate(child) ? [] : [child];
  });
}

export const nameOf = (member: Node) => children(member).find(isIdentifier)?.getText() ?? 'constructor';

/** The exports of a package with their declarations. */
export class PublicApi {
  /** The declarations by exported name. A name may have two: a value and a type. */
  exports: Map<string, readonly Node[]> = new Map();

  readonly project: Project;
  private readonly index: string;
  private readonly folder: string;
  private readonly api: API;

  /**
   * @param index the source or the declaration file of a module
   * @param paths replaces the files of imported packages
   */
  constructor(index: string, paths: Record<string, string[]> = {}) {
    this.index = index;
    this.folder = mkdtempSync(join(tmpdir(), 'quorate-api-'));
    const config = join(this.folder, 'tsconfig.json');
    const compilerOptions = { lib: ['ESNext'], module: 'NodeNext', types: [], paths };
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

  declarationsOf(symbol: TsSymbol): Node[] {
    const named = symbol.flags & SymbolFlags.Alias ? this.project.checker.getAliasedSymbol(symbol) : symbol;
    return named.declarations.flatMap((handle) => handle.resolve(this.project) ?? []);
  }

  /**
   * Returns the exports without a docstring.
   * @param withMembers whether every public member needs one, too
   */
  undocumented(withMembers: boolean) {
    const missing: string[] = [];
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
    const identifiersOf: (node: Node) => Node[] = (node) => {
      if (isIdentifier(node)) return [node];
      return memberKinds.has(node.kind) && isPrivate(node) ? [] : children(node).flatMap(identifiersOf);
    };
    const hidden: Set<string> = new Set();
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
