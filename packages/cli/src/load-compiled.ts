import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

export interface CompiledFile {
  /** The path of a CommonJS file in ASCII. */
  readonly path: string;
  /** Changes with the contents of the file, because V8 compares only their length. */
  readonly tag: string;
  /** The folder for compiled code, if there is one. */
  readonly cacheFolder: string | undefined;
}

export interface LoadedModule<Exports> {
  readonly exports: Exports;
  /** Keeps the code of all functions that have run, unless code is kept already. */
  readonly saveCode: () => void;
}

type Wrapper = (exports: unknown, require: NodeJS.Require, module: object, file: string, folder: string) => void;

// A cache file:  | code | CRC-32 of the module's path and the code: 4 bytes |
// V8 would run damaged code, and the code contains the path for stack traces.
const checksumBytes = 4;
const checksumOf = (path: string, code: Buffer): number => crc32(code, crc32(path));

/**
 * Loads a module with the code that an earlier process has compiled. Where the user may not write, it compiles the
 * module each time. The cache of Node.js itself lacks the code of functions.
 */
export function loadCompiled({ path, tag, cacheFolder }: CompiledFile): LoadedModule<unknown> {
  // Only a member with a memory limit has this option. It must not replace the code of other members.
  const hasGuard = process.execArgv.includes('--no-concurrent-array-buffer-sweeping');
  const name = `${tag}-${process.version}-${process.arch}${hasGuard ? '-gc' : ''}`;
  const cacheFile = cacheFolder === undefined ? undefined : join(cacheFolder, name);
  const cachedData = cacheFile === undefined ? undefined : readCode(cacheFile, path);
  const source = `(function (exports, require, module, __filename, __dirname) {'use strict';${readFileSync(path, 'latin1')}\n})`;
  const script = new Script(source, { filename: pathToFileURL(path).href, ...(cachedData && { cachedData }) });
  // V8 rejects the code of another version, or of other options of Node.js.
  let isSaved = script.cachedDataRejected === false;
  const module = { exports: {} };
  const run = script.runInThisContext() as Wrapper;
  run(module.exports, createRequire(path), module, path, dirname(path));
  const saveCode = (): void => {
    if (!isSaved && cacheFile !== undefined) writeCode(cacheFile, path, script);
    isSaved = true;
  };
  return { exports: module.exports, saveCode };
}

function readCode(cacheFile: string, path: string): Buffer | undefined {
  try {
    const bytes = readFileSync(cacheFile);
    const code = bytes.subarray(0, -checksumBytes);
    return bytes.readUInt32LE(code.length) === checksumOf(path, code) ? code : undefined;
  } catch {
    return undefined;
  }
}

function writeCode(cacheFile: string, path: string, script: Script): void {
  const temporary = `${cacheFile}.${process.pid}`;
  try {
    mkdirSync(dirname(cacheFile), { recursive: true, mode: 0o755 });
    // A user who may not write learns that before the expensive step.
    writeFileSync(temporary, '', { mode: 0o644 });
    try {
      const code = script.createCachedData();
      const bytes = Buffer.concat([code], code.length + checksumBytes);
      bytes.writeUInt32LE(checksumOf(path, code), code.length);
      writeFileSync(temporary, bytes);
      renameSync(temporary, cacheFile);
    } finally {
      rmSync(temporary, { force: true });
    }
  } catch {
    // The next process compiles the module again.
  }
}
