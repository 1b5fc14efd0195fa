// V8 treats the variables of a function as constants if no code assigns them. It does not do so for the imports, the
// functions and the `var`s of a module, and esbuild turns each `const` and each class of a module into a `var`. With
// its code in functions, a member takes about 3% less processor time.

const importStatement = /^import (?:([^;"]*) from )?"([^"\n]*)";$/gm;
const exportStatement = /^export \{([^}]*)\};$/m;

/** Returns the names on both sides of each `as` in a list of imports or exports. @param {string} list */
function namesOf(list) {
  return [...list.matchAll(/([\w$]+)(?: as ([\w$]+))?/g)].map(([, from = '', to = from]) => ({ from, to }));
}

/**
 * Moves the code of a shared chunk from esbuild into a function. The imports from other chunks become its arguments,
 * and the exports become its result. Each line of code keeps its number.
 * @param {string} chunk
 * @param {number} importCount the number of its import statements, to tell them from text in a template
 * @param {ReadonlySet<string>} constantChunks the specifiers of all chunks that this function converts
 * @throws Error if the chunk would behave differently
 */
export function withConstantBindings(chunk, importCount, constantChunks) {
  const exported = namesOf(exportStatement.exec(chunk)?.[1] ?? '');
  if (exported.length === 0) return chunk;
  const imports = [...chunk.matchAll(importStatement)];
  if (imports.length !== importCount) throw new Error('a text in a chunk looks like an import statement');
  const changed = findAssigned(chunk, new Set(exported.map(({ from }) => from)));
  if (changed !== undefined) throw new Error(`a chunk assigns its export ${changed}; keep the value in an object`);
  const parameters = imports.flatMap(([, list = '', path = '']) => (constantChunks.has(path) ? namesOf(list) : []));
  const names = parameters.map(({ to }) => to);
  const head = imports.map(([statement]) => statement.replace(/\s+/g, ' ')).join('');
  const results = exported.map(({ from }) => from);
  const body = chunk
    .replace(importStatement, (statement) => statement.replace(/.+/g, ''))
    .replace(exportStatement, (statement) => `return [${results}];\n})(${names});\n${statement}`);
  return `${head}const [${results}] = (function (${names}) {${body}`;
}

/**
 * Returns one of the names that the chunk assigns after its declaration. esbuild renames each local variable that has
 * the name of a variable of the module.
 * @param {string} chunk
 * @param {ReadonlySet<string>} names
 */
function findAssigned(chunk, names) {
  const variables = [...chunk.matchAll(/^var ([\w$, ]+?)(?: =|;)/gm)].flatMap(([, list = '']) => list.split(', '));
  const any = `(${
    variables
      .filter((name) => names.has(name))
      .join('|')
      .replaceAll('$', '\\$') || '(?!)'
  })`;
  const assignment = new RegExp(
    `(?<![.\\w$]|^var )${any}(?: [-+*/%&|^?]*= |\\+\\+|--)|[ (\\[](?:\\+\\+|--)${any}[;,)\\]]`,
    'm',
  );
  return assignment.exec(chunk)?.findLast((name) => name !== undefined);
}
