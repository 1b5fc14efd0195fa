// Restores what some programs lose when they unpack a ZIP file of the sources: executable bits and symbolic links.
import { chmodSync, existsSync, lstatSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

export const executables = [
  '.ci/run',
  'deploy/entrypoint.sh',
  'deploy/fill-cache.sh',
  'deploy/kubernetes/make-certificates.sh',
  'deploy/kubernetes/update.sh',
  ...['etcdctl.cjs', 'etcdutl.cjs', 'quorate', 'quorate.cjs'].map((name) => `packages/cli/bin/${name}`),
];
export const links = [
  'bin/quorate',
  'deploy/helm/quorate/monitoring/alerts.yml',
  'deploy/helm/quorate/monitoring/dashboard.json',
];

/** @param root the checkout */
export function restoreModes(root: string) {
  if (process.platform === 'win32') return;
  const existing = (names: string[]) => names.map((name) => join(root, name)).filter(existsSync);
  for (const path of existing(executables)) {
    const { mode } = lstatSync(path);
    if ((mode & 0o100) === 0) chmodSync(path, mode | ((mode & 0o444) >> 2));
  }
  for (const path of existing(links).filter((one) => lstatSync(one).isFile())) {
    // A lost link is a file that contains the target.
    const target = readFileSync(path, 'utf8');
    if (!/^\.\.\/\S+$/.test(target)) continue;
    rmSync(`${path}.link`, { force: true });
    symlinkSync(target, `${path}.link`);
    renameSync(`${path}.link`, path);
  }
}
