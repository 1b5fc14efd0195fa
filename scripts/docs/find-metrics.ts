// Finds all metrics in the source. A scrape would miss those that exist only after an event, such as a failed snapshot.
//
// A metric is a call of `counter`, `gauge` or `histogram` on anything but `this`. Its arguments may come from
// constants, from parameters of functions in the same file, and from the rows of a table. Anything else is an error, so
// that no metric is left out.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SyntaxKind } from 'typescript/ast';
import type { Project } from 'typescript/sync';
import { API } from 'typescript/sync';
import { children } from '../public-api.ts';
import { compare } from './markdown.ts';

export interface Metric {
  name: string;
  type: string;
  labels: string[];
  help: string;
  file: string;
}

// biome-ignore lint/suspicious/noExplicitAny: the reader checks the `kind` of a node before it reads a field.
type Node = any;

/** The expressions that stand for parameters and for columns of tables. */
type Bindings = ReadonlyMap<Node, Node | undefined>;

const registration = /(?<!\bthis)\.(counter|gauge|histogram)\b/;

/** The value of this declaration depends on the caller or on the row. */
class Unbound extends Error {
  readonly declaration: Node;

  constructor(declaration: Node) {
    super('unbound');
    this.declaration = declaration;
  }
}

const descendants = (node: Node): Node[] => children(node).flatMap((child) => [child, ...descendants(child)]);

const unreadable = (node: Node) =>
  new Error(`${node.getSourceFile().fileName}: cannot read a metric from "${node.getText().split('\n')[0]}"`);

class MetricReader {
  private readonly project: Project;
  private readonly file: string;
  private readonly calls: readonly Node[];

  constructor(project: Project, file: string) {
    this.project = project;
    this.file = file;
    this.calls = descendants(project.program.getSourceFile(file)).filter(
      ({ kind }) => kind === SyntaxKind.CallExpression,
    );
  }

  read(): Metric[] {
    return this.calls.flatMap((call) => {
      const [, type] = new RegExp(`${registration.source}$`).exec(call.expression.getText()) ?? [];
      // A wrapper passes the metrics of other files on.
      const isWrapper = call.arguments.some(({ kind }: Node) => kind === SyntaxKind.SpreadElement);
      return type === undefined || isWrapper ? [] : this.expand(call, type, new Map());
    });
  }

  expand(call: Node, type: string, bindings: Bindings): Metric[] {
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

  /** Returns the values of a parameter and its neighbours for each call, or of the columns for each row. */
  choicesFor({ kind, parent }: Node, bindings: Bindings): [Node, Node | undefined][][] {
    const pair = (names: Node[], values: Node[]) =>
      names.map((name, i) => [name, values[i] ?? name.initializer] as [Node, Node]);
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

  declarationOf(node: Node): Node | undefined {
    return this.project.checker.getSymbolAtLocation(node.name ?? node)?.declarations[0]?.resolve(this.project);
  }

  /** Follows names and calls to the expression that they stand for. */
  resolve(node: Node, bindings: Bindings): Node {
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

  textOf(node: Node, bindings: Bindings): string {
    const value = this.resolve(node, bindings);
    if ([SyntaxKind.StringLiteral, SyntaxKind.NoSubstitutionTemplateLiteral].includes(value?.kind)) return value.text;
    if (value?.kind !== SyntaxKind.TemplateExpression) throw unreadable(node);
    const spans = [...value.templateSpans].map((span) => this.textOf(span.expression, bindings) + span.literal.text);
    return value.head.text + spans.join('');
  }

  keysOf(node: Node, bindings: Bindings): string[] {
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
 * @param sources absolute paths of TypeScript files
 */
export function findMetrics(sources: readonly string[]) {
  const files = sources.filter((path) => registration.test(readFileSync(path, 'utf8')));
  const folder = mkdtempSync(join(tmpdir(), 'quorate-metrics-'));
  const config = join(folder, 'tsconfig.json');
  writeFileSync(config, JSON.stringify({ compilerOptions: { noResolve: true, noLib: true, types: [] }, files }));
  const api = new API({ cwd: folder });
  try {
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config);
    if (project === undefined) throw new Error(`${config} was not read`);
    const found: Map<string, Metric> = new Map();
    for (const metric of files.flatMap((file) => new MetricReader(project, file).read())) {
      const shape = ({ type, labels, help }: Metric) => JSON.stringify([type, labels, help]);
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
