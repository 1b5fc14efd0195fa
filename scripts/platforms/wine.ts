// Installs the Wine of Debian 13. Node.js 26 cannot reserve its memory under the Wine 8 of Debian 12.
import { existsSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createProject, run } from '../package/commands.ts';
import { toolFolder } from './tools.ts';

const folder = join(toolFolder, 'wine-10');
const programs = join(folder, 'debian/usr/lib/wine');

/** Runs a program for Windows in a folder. The first call installs Wine, which needs root, mmdebstrap and patchelf. */
export async function runInWine(cwd: string, args: string[]): Promise<void> {
  const stamp = join(folder, 'installed');
  if (!existsSync(stamp)) {
    await install();
    writeFileSync(stamp, '');
  }
  const variables = {
    // The prefix has a link to the root folder, which the linter would follow in the checkout.
    WINEPREFIX: join(cwd, 'wine-prefix'),
    WINEDEBUG: '-all',
    WINEDLLOVERRIDES: 'mscoree,mshtml=',
    // An extraction does not run the package's script, which copies zlib1.dll from this folder.
    WINEPATH: `Z:${join(folder, 'debian/usr/x86_64-w64-mingw32/lib')}`,
  };
  // The services of Wine would keep a pipe open for some seconds.
  const line = 'exec "$@" </dev/null >/dev/null 2>&1';
  await run(cwd, ['sh', '-c', line, 'sh', join(programs, 'wine64'), ...args], variables);
}

async function install(): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  createProject(folder);
  await run(folder, ['mmdebstrap', '--variant=extract', '--include=wine64', 'trixie', 'debian']);
  const libraries = join(folder, 'debian/usr/lib/x86_64-linux-gnu');
  // The script with this name would start the server of the machine.
  renameSync(join(programs, 'wineserver64'), join(programs, 'wineserver'));
  const loader = ['--set-interpreter', join(libraries, 'ld-linux-x86-64.so.2')];
  await run(programs, ['patchelf', ...loader, '--force-rpath', '--set-rpath', libraries, 'wine64', 'wineserver']);
  // The server looks for its tables one folder deeper than the other programs.
  symlinkSync('.', join(folder, 'debian/usr/share/wine/wine'));
}
