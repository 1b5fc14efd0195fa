import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';

export interface CompiledModule {
  /** The path of a CommonJS file. */
  readonly path: string;
  /** Changes with the contents of the file, because V8 compares only their length. */
  readonly tag: string;
  /** The folder for compiled code. */
  readonly cacheFolder: string;
}

type Wrapper = (exports: unknown, require: NodeJS.Require, module: object, file: string, folder: string) => void;

/**
 * Loads a module with the code that an earlier process has compiled, and keeps what this process compiles. Where the
 * user may not write, it compiles the module each time. The cache of Node.js itself exists only from version 22.8 on,
 * and needs 40 ms more for `quorate ctl put`.
 */
export function loadCompiled({ path, tag, cacheFolder }: CompiledModule): unknown {
  const cacheFile = join(cacheFolder, `${tag}-${process.version}-${process.arch}`);
  const cachedData = readIfThere(cacheFile);
  const source = `(function (exports, require, module, __filename, __dirname) {${readFileSync(path, 'utf8')}\n})`;
  const script = new Script(source, { filename: path, ...(cachedData && { cachedData }) });
  // V8 rejects the code of another version, or of other options of Node.js.
  if (cachedData === undefined || script.cachedDataRejected === true)
    process.once('exit', () => replaceFile(cacheFile, script.createCachedData()));
  const module = { exports: {} };
  const run = script.runInThisContext() as Wrapper;
  run(module.exports, createRequire(path), module, path, dirname(path));
  return module.exports;
}

function readIfThere(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch {
    return undefined;
  }
}

function replaceFile(path: string, contents: Uint8Array): void {
  const temporary = `${path}.${process.pid}`;
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(temporary, contents);
    renameSync(temporary, path);
  } catch {
    // The next process compiles the module again.
  }
}
