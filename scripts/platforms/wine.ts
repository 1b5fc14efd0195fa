// Installs the Wine of Debian 13. Node.js 26 cannot reserve its memory under the Wine 8 of Debian 12.
import { renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../package/commands.ts';
import { extractDebian, installOnce } from './tools.ts';

const programsIn = (folder: string): string => join(folder, 'debian/usr/lib/wine');

/** Runs a program for Windows in a folder. The first call installs Wine, which needs root, mmdebstrap and patchelf. */
export async function runInWine(cwd: string, args: string[]): Promise<void> {
  const folder = await installOnce('wine-10', install);
  const variables = {
    // The prefix must be outside the checkout, because the linter would follow the prefix's link to `/`.
    WINEPREFIX: join(cwd, 'wine-prefix'),
    WINEDEBUG: '-all',
    WINEDLLOVERRIDES: 'mscoree,mshtml=',
    // Wine needs zlib1.dll from this folder. Only a full installation of the package copies that file.
    WINEPATH: `Z:${join(folder, 'debian/usr/x86_64-w64-mingw32/lib')}`,
  };
  // The services of Wine would keep a pipe open for some seconds.
  const line = 'exec "$@" </dev/null >/dev/null 2>&1';
  await run(cwd, ['sh', '-c', line, 'sh', join(programsIn(folder), 'wine64'), ...args], variables);
}

async function install(folder: string): Promise<void> {
  await extractDebian(folder, 'wine64');
  const programs = programsIn(folder);
  const libraries = join(folder, 'debian/usr/lib/x86_64-linux-gnu');
  // The package's `wineserver` is a script that starts the server in `/usr/lib`, so the real server replaces it.
  renameSync(join(programs, 'wineserver64'), join(programs, 'wineserver'));
  const loader = ['--set-interpreter', join(libraries, 'ld-linux-x86-64.so.2')];
  await run(programs, ['patchelf', ...loader, '--force-rpath', '--set-rpath', libraries, 'wine64', 'wineserver']);
  // The server looks for its code pages in `share/wine/wine`, but the package has them in `share/wine`.
  symlinkSync('.', join(folder, 'debian/usr/share/wine/wine'));
}
