// Reads the imports and exports of a formatted module. The patterns also match the programs that a test holds in
// template literals, so the imports of these programs count too.

/**
 * @typedef {{ name: string, alias: string }} Binding The name `*` stands for the whole module.
 * @typedef {{ specifier: string, bindings: Binding[] }} Import
 */

/** @param {string} clause such as `{ a, type B as C }` or `* as all` @returns {Binding[]} */
function bindingsOf(clause) {
  const [, outside, inside = ''] =
    /^([^{]*)(?:\{([^}]*)\})?/.exec(clause.replace(/\/\*.*?\*\/|\/\/[^\n]*/gs, '')) ?? [];
  const named = inside.split(',').flatMap((part) => {
    const [, name, alias = name] = /(?:type )?([\w$]+)(?: as ([\w$]+))?/.exec(part) ?? [];
    return name === undefined ? [] : [{ name, alias }];
  });
  return outside.trim() === ''
    ? named
    : [{ name: '*', alias: /[\w$]+|\*(?! as)/.exec(outside.replace('* as', ''))?.[0] ?? '*' }, ...named];
}

/** @param {string} code @param {'import' | 'export'} keyword @returns {Import[]} */
function statementsOf(code, keyword) {
  const pattern = new RegExp(
    `^ *${keyword} (?:type )?((?:[\\w$]+, )?(?:\\{[^}]*\\}|\\*(?: as [\\w$]+)?|[\\w$]+)) from '([^'$]+)'`,
    'gm',
  );
  return [...code.matchAll(pattern)].map(([, clause, specifier]) => ({ specifier, bindings: bindingsOf(clause) }));
}

/** Returns all modules that the code loads by a literal name. @param {string} code @returns {Import[]} */
export function importsOf(code) {
  const whole = [...code.matchAll(/(?:^import |\b(?:import|require|import\.meta\.resolve)\()'([^'$]+)'/gm)];
  return [
    ...statementsOf(code, 'import'),
    ...statementsOf(code, 'export'),
    ...whole.map(([, specifier]) => ({ specifier, bindings: [{ name: '*', alias: '*' }] })),
  ];
}

/**
 * Returns the relative paths from which the code makes URLs, to read files or to start programs.
 * @param {string} code
 */
export const urlsOf = (code) =>
  [...code.matchAll(/new URL\(\s*'([^']+)',\s*import\.meta\.url/g)].map(([, path]) => path);

/**
 * Returns the names that a module declares and exports, and the names that it passes on from other modules.
 * @param {string} code
 * @returns {{ declared: Binding[], forwarded: Import[] }}
 */
export function exportsOf(code) {
  const declarations = code.matchAll(
    /^export (?:abstract |async |declare )*(?:class|const|function\*?|interface|let|type) ([\w$]+)/gm,
  );
  const declared = [...declarations].map(([, name]) => ({ name, alias: name }));
  const forwarded = statementsOf(code, 'export');
  const imports = statementsOf(code, 'import');
  for (const [, clause] of code.matchAll(/^export (?:type )?(\{[^}]*\});/gm)) {
    for (const { name, alias } of bindingsOf(clause)) {
      const source = imports.find(({ bindings }) => bindings.some((one) => one.alias === name));
      const imported = source?.bindings.find((one) => one.alias === name);
      if (source && imported)
        forwarded.push({ specifier: source.specifier, bindings: [{ name: imported.name, alias }] });
      else declared.push({ name, alias });
    }
  }
  return { declared, forwarded };
}
