// Finds all metrics in the source. A scrape would miss those that exist only after an event, such as a failed snapshot.
//
// A metric is a call of `counter`, `gauge` or `histogram` on anything but `this`. Its arguments may come from
// constants, from parameters of functions in the same file, and from the rows of a table. Anything else is an error, so
// that no metric is left out.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SyntaxKind } from 'typescript/ast';
import { API } from 'typescript/sync';
import { children } from '../public-api.mjs';
import { compare } from './markdown.mjs';

/** @typedef {{ name: string, type: string, labels: string[], help: string, file: string }} Metric */
/** @typedef {any} Node a node of the syntax tree, whose `kind` decides which fields it has */
/**
 * @typedef {ReadonlyMap<Node, Node | undefined>} Bindings the expressions that stand for parameters and for columns of
 * tables
 */

const registration = /(?<!\bthis)\.(counter|gauge|histogram)\b/;

/** The value of this declaration depends on the caller or on the row. */
class Unbound extends Error {
  /** @param {Node} declaration */
  constructor(declaration) {
    super('unbound');
    this.declaration = declaration;
  }
}

/** @param {Node} node @returns {Node[]} */
const descendants = (node) => children(node).flatMap((child) => [child, ...descendants(child)]);

/** @param {Node} node */
const unreadable = (node) =>
  new Error(`${node.getSourceFile().fileName}: cannot read a metric from "${node.getText().split('\n')[0]}"`);

class MetricReader {
  /** @param {import('typescript/sync').Project} project @param {string} file */
  constructor(project, file) {
    this.project = project;
    this.file = file;
    this.calls = descendants(project.program.getSourceFile(file)).filter(
      ({ kind }) => kind === SyntaxKind.CallExpression,
    );
  }

  /** @returns {Metric[]} */
  read() {
    return this.calls.flatMap((call) => {
      const [, type] = new RegExp(`${registration.source}$`).exec(call.expression.getText()) ?? [];
      // A wrapper passes the metrics of other files on.
      const isWrapper = call.arguments.some(({ kind }) => kind === SyntaxKind.SpreadElement);
      return type === undefined || isWrapper ? [] : this.expand(call, type, new Map());
    });
  }

  /** @param {Node} call @param {string} type @param {Bindings} bindings @returns {Metric[]} */
  expand(call, type, bindings) {
    const [name, help, ...rest] = call.arguments;
    try {
      const labels = this.keysOf(rest[type === 'histogram' ? 1 : 0], bindings).sort(compare);
      return [{ name: this.textOf(name, bindings), type, labels, help: this.textOf(help, bindings), file: this.file }];
    } catch (error) {
      if (!(error instanceof Unbound)) throw error;
      const choices = this.choicesFor(error.declaration, bindings);
      if (choices.length === 0) throw unreadable(error.declaration);
      return choices.flatMap((choice) => this.expand(call, type, new Map([...bindings, ...choice])));
    }
  }

  /**
   * Returns the values of a parameter and its neighbours for each call, or of the columns for each row.
   * @param {Node} declaration
   * @param {Bindings} bindings
   * @returns {[Node, Node | undefined][][]}
   */
  choicesFor({ kind, parent }, bindings) {
    const pair = (/** @type {Node[]} */ names, /** @type {Node[]} */ values) =>
      names.map((name, i) => /** @type {[Node, Node]} */ ([name, values[i] ?? name.initializer]));
    if (kind === SyntaxKind.Parameter) {
      const callee = parent.kind === SyntaxKind.ArrowFunction ? parent.parent : parent;
      return this.calls
        .filter(({ expression }) => (expression.name ?? expression).getText() === callee.name?.getText())
        .filter(({ expression }) => this.declarationOf(expression) === callee)
        .map((call) => pair([...parent.parameters], [...call.arguments]));
    }
    // The pattern stands in `for (const [a, b] of rows)` or in `rows.map(([a, b]) => …)`.
    const owner = parent.parent.parent.parent;
    const rows = this.resolve(
      owner.kind === SyntaxKind.ForOfStatement ? owner.expression : owner.expression?.expression,
      bindings,
    );
    if (rows?.kind !== SyntaxKind.ArrayLiteralExpression) return [];
    return [...rows.elements].map((row) => pair([...parent.elements], [...row.elements]));
  }

  /** @param {Node} node @returns {Node | undefined} */
  declarationOf(node) {
    return this.project.checker.getSymbolAtLocation(node.name ?? node)?.declarations[0]?.resolve(this.project);
  }

  /**
   * Follows names and calls to the expression that they stand for.
   * @param {Node} node
   * @param {Bindings} bindings
   * @returns {Node}
   */
  resolve(node, bindings) {
    if (node?.kind === SyntaxKind.AsExpression) return this.resolve(node.expression, bindings);
    if (node?.kind === SyntaxKind.CallExpression) {
      const last = this.declarationOf(node.expression)?.body?.statements?.at(-1);
      if (last?.kind !== SyntaxKind.ReturnStatement) throw unreadable(node);
      return this.resolve(last.expression, bindings);
    }
    if (node?.kind !== SyntaxKind.Identifier) return node;
    const declaration = this.declarationOf(node);
    if (bindings.has(declaration)) return this.resolve(bindings.get(declaration), bindings);
    if ([SyntaxKind.Parameter, SyntaxKind.BindingElement].includes(declaration?.kind)) throw new Unbound(declaration);
    if (declaration?.initializer === undefined) throw unreadable(node);
    return this.resolve(declaration.initializer, bindings);
  }

  /** @param {Node} node @param {Bindings} bindings @returns {string} */
  textOf(node, bindings) {
    const value = this.resolve(node, bindings);
    if ([SyntaxKind.StringLiteral, SyntaxKind.NoSubstitutionTemplateLiteral].includes(value?.kind)) return value.text;
    if (value?.kind !== SyntaxKind.TemplateExpression) throw unreadable(node);
    const spans = [...value.templateSpans].map((span) => this.textOf(span.expression, bindings) + span.literal.text);
    return value.head.text + spans.join('');
  }

  /** @param {Node} node @param {Bindings} bindings @returns {string[]} */
  keysOf(node, bindings) {
    const value = this.resolve(node, bindings);
    if (value === undefined) return [];
    if (value.kind !== SyntaxKind.ObjectLiteralExpression) throw unreadable(node);
    return [...value.properties].flatMap((property) =>
      property.kind === SyntaxKind.SpreadAssignment ? this.keysOf(property.expression, bindings) : [property.name.text],
    );
  }
}

/**
 * Returns the metrics that these files register, sorted by name.
 * @param {readonly string[]} sources absolute paths of TypeScript files
 */
export function findMetrics(sources) {
  const files = sources.filter((path) => registration.test(readFileSync(path, 'utf8')));
  const folder = mkdtempSync(join(tmpdir(), 'quorate-metrics-'));
  const config = join(folder, 'tsconfig.json');
  writeFileSync(config, JSON.stringify({ compilerOptions: { noResolve: true, noLib: true, types: [] }, files }));
  const api = new API({ cwd: folder });
  try {
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (project === undefined) throw new Error(`${config} was not read`);
    /** @type {Map<string, Metric>} */
    const found = new Map();
    for (const metric of files.flatMap((file) => new MetricReader(project, file).read())) {
      const shape = (/** @type {Metric} */ { type, labels, help }) => JSON.stringify([type, labels, help]);
      const earlier = found.get(metric.name) ?? metric;
      if (shape(earlier) !== shape(metric)) throw new Error(`${metric.name} is ${shape(earlier)} and ${shape(metric)}`);
      found.set(metric.name, earlier);
    }
    return [...found.values()].sort((a, b) => compare(a.name, b.name));
  } finally {
    api.close();
    rmSync(folder, { recursive: true });
  }
}
