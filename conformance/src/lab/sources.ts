import { repositoryDir } from '@quorate/harness';
import { runOnHost } from './host.ts';

/** Lists the files that a commit of all changes would have. */
const list =
  'list() { comm -z -23 <(git ls-files -zco --exclude-standard "$@" | sort -zu) <(git ls-files -zd | sort -z); }';

/** Makes a folder like a fresh clone of a commit. By default, it has the changes that are not committed. */
export async function copySources(folder: string, commit?: string): Promise<void> {
  const archive = commit === undefined ? 'list | tar --null -T - -c' : `git archive ${commit}`;
  await runOnHost(repositoryDir, `${list}; mkdir -p "$1"; ${archive} | tar -x -C "$1"`, folder);
}

/** Returns a text that changes with the sources of the command, and with the files below `paths`. */
export function sourceDigests(...paths: string[]): Promise<string> {
  const program = ['packages', 'scripts', 'package.json', 'package-lock.json', ':!*.test.*', ':!*.md'];
  return runOnHost(repositoryDir, `${list}; list "$@" | xargs -0 sha256sum`, ...program, ...paths);
}
