// Reads the files of a release from the history of the repository.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../checkout.mjs';
import { filesIn } from '../docs/sources.mjs';

/** The files of a commit, unpacked into a folder. All paths are relative to that folder, and have slashes. */
export class ReleaseFiles {
  /** @param {string} commit @param {string} folder */
  constructor(commit, folder) {
    if (spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status !== 0)
      throw new Error(`this checkout lacks the release ${commit}. Use a clone, and run \`git fetch --unshallow\``);
    this.commit = commit;
    this.folder = folder;
    mkdirSync(folder, { recursive: true });
    const input = execFileSync('git', ['archive', commit], { cwd: root, maxBuffer: 2 ** 30 });
    execFileSync('tar', ['-xf', '-'], { cwd: folder, input });
    this.paths = new Set(filesIn(folder));
  }

  /** @param {string} path */
  read(path) {
    return readFileSync(join(this.folder, path), 'utf8');
  }
}
