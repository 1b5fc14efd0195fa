// This script runs a module that imports '@quorate/raft' in a VM context without Node's APIs. The context has only the
// language, a console and the given browser globals. The library's modules may import each other only by relative
// paths, as in a browser. Usage: node --experimental-vm-modules scripts/browser.ts FILE [GLOBAL...]
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { fileURLToPath, pathToFileURL } from 'node:url';
import vm from 'node:vm';

const library = new URL('../src/index.ts', import.meta.url).href;
const [file = '', ...names] = process.argv.slice(2);

const context = vm.createContext({ console });
for (const name of names) context[name] = Reflect.get(globalThis, name);
for (const name of ['Buffer', 'global', 'process', 'require', 'setImmediate']) {
  assert.equal(vm.runInContext(`typeof ${name}`, context), 'undefined');
}

const modules = new Map<string, vm.Module>();

function load(url: string) {
  const loaded = modules.get(url);
  if (loaded !== undefined) return loaded;
  const module = new vm.SourceTextModule(stripTypeScriptTypes(readFileSync(fileURLToPath(url), 'utf8')), {
    identifier: url,
    context,
  });
  modules.set(url, module);
  return module;
}

function link(specifier: string, from: vm.Module) {
  if (specifier === '@quorate/raft' && from === program) return load(library);
  assert.match(specifier, /^\.\.?\//, `import of ${specifier} in ${from.identifier}`);
  return load(new URL(specifier, from.identifier).href);
}

const program = load(pathToFileURL(file).href);
await program.link(link);
await program.evaluate();
