// Checks the files of the installed packages for faults that otherwise only the frameworks of `npm run platforms` show.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { typeFields } from './declarations.ts';
import { libraries } from './modules.ts';

/** @param project has installed all packages */
export const installedManifests = (project: string) =>
  ['quorate', ...libraries.map((name) => `@quorate/${name}`)].map((name) =>
    JSON.parse(readFileSync(join(project, 'node_modules', name, 'package.json'), 'utf8')),
  );

export async function checkForFrameworks(project: string) {
  for (const { name, exports, types, typesVersions } of installedManifests(project)) {
    assert.deepEqual({ name, types, typesVersions }, { name, ...typeFields(exports) });
    // This file has all code that a program can import, and its name for `import.meta.url` is `fileUrl`.
    const code = readFileSync(join(project, 'node_modules', name, 'dist', 'all.cjs'), 'utf8');
    const [url] = /new URL\([^;]{0,200}?,fileUrl\)/.exec(code) ?? [];
    assert.equal(url, undefined, `Next.js would treat ${url} in ${name} as an import`);
  }
}
