import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename, delimiter, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

export const repositoryDir = fileURLToPath(new URL('../../..', import.meta.url));
export const conformanceDir = join(repositoryDir, 'conformance');
const binDir = join(conformanceDir, '.bin');

/** A kind such as `etcd-3.5.21` is the program of that name in conformance/.bin, or comes from {@link etcdAt}. */
export type ServerKind = 'quorate' | 'etcd34' | 'etcd35' | 'etcd36' | 'etcd37' | `etcd-${string}`;
export type ClientVersion = '3.4' | '3.7';

/** The servers of the comparing suites. */
export const serverKinds: readonly ServerKind[] = ['quorate', 'etcd34', 'etcd35', 'etcd37'];

const etcdPaths = new Map<ServerKind, string>();

/** Makes the etcd at a path a kind of server, which is named after its version. */
export function etcdAt(path: string): ServerKind {
  const command = resolve(path);
  const version = /^etcd Version: (3\.\S+)/.exec(execFileSync(command, ['--version'], { encoding: 'utf8' }))?.[1];
  if (version === undefined) throw new Error(`${path} is no etcd 3`);
  const kind = `etcd-${version}` as const;
  if ((etcdPaths.get(kind) ?? command) !== command) throw new Error(`two programs are ${kind}`);
  etcdPaths.set(kind, command);
  return kind;
}

/** Returns 5 for etcd 3.5. Quorate has the version of etcd 3.7. */
export function minorVersion(kind: ServerKind): number {
  return kind === 'quorate' ? 7 : Number(/3\.?(\d+)/.exec(kind)?.[1]);
}

/** A command with its fixed first arguments, or the reason why it is missing. */
export type Program =
  | { readonly found: true; readonly command: string; readonly args: readonly string[] }
  | { readonly found: false; readonly reason: string };

export function onPath(name: string): string | undefined {
  for (const directory of (process.env.PATH ?? '').split(delimiter)) {
    const candidate = join(directory, name);
    if (directory !== '' && existsSync(candidate)) return candidate;
  }
  return undefined;
}

export function programOnPath(name: string): Program {
  const command = onPath(name);
  return command === undefined
    ? { found: false, reason: `${name} is not on the PATH` }
    : { found: true, command, args: [] };
}

/** Returns the path of a program, for a caller that is skipped without the program. */
export function commandOf(program: Program): string {
  if (!program.found) throw new Error(program.reason);
  return program.command;
}

/** The programs that scripts/build-go.ts builds by default. */
const builtPrograms = ['etcd37', 'etcdctl37', 'etcdutl37', 'etcd35', 'bbolt', 'filecheck'] as const;

export function missingPrograms(): string[] {
  return builtPrograms.filter((name) => !existsSync(join(binDir, name)));
}

function built(name: (typeof builtPrograms)[number] | ServerKind | 'etcd38' | 'twinload'): Program {
  const command = join(binDir, name);
  if (existsSync(command)) return { found: true, command, args: [] };
  return { found: false, reason: `${name} is not built (npm run build-go -w @quorate/conformance -- ${name})` };
}

function installed(name: string, variable: string): Program {
  const command = process.env[variable] ?? onPath(name);
  if (command !== undefined && existsSync(command)) return { found: true, command, args: [] };
  return { found: false, reason: `${name} 3.4 is not installed (set ${variable} to its path)` };
}

/** The bundled command of the checkout. It starts much faster than the sources. */
export const bundleDir = join(repositoryDir, '.build', 'bundle');

function quorate(): Program {
  const configured = process.env.QUORATE_COMMAND;
  if (configured !== undefined && configured !== '') {
    const [command, ...args] = configured.split(' ');
    return { found: true, command: command ?? configured, args };
  }
  return { found: true, command: join(repositoryDir, 'bin', 'quorate'), args: [] };
}

export function isQuorateCommand(command: string, args: readonly string[]): boolean {
  const own = quorate();
  if (own.found && command === own.command && own.args.every((word, i) => word === args[i])) return true;
  return basename(command) === 'quorate';
}

export function serverProgram(kind: ServerKind): Program {
  switch (kind) {
    case 'quorate':
      return quorate();
    case 'etcd34':
      return installed('etcd', 'ETCD34');
    case 'etcd35':
    case 'etcd36':
    case 'etcd37':
      return built(kind);
    default: {
      const command = etcdPaths.get(kind);
      return command === undefined ? built(kind) : { found: true, command, args: [] };
    }
  }
}

export type ToolName = 'etcdctl' | 'etcdutl';

/** Whose tools run: those of an etcd release, or ours. */
export type ToolVersion = ClientVersion | 'quorate';

/** Returns the tool of a version. Version 3.4 has no etcdutl; its etcdctl has the offline commands. */
export function toolProgram(tool: ToolName, version: ToolVersion): Program {
  if (version === 'quorate') {
    const program = quorate();
    return program.found ? { ...program, args: [...program.args, tool] } : program;
  }
  if (version === '3.7') return built(`${tool}37`);
  if (tool === 'etcdutl') return { found: false, reason: 'there is no etcdutl 3.4' };
  return installed('etcdctl', 'ETCDCTL34');
}

/** The newest alpha of etcd 3.8, for {@link etcdAt}. */
export const etcd38Program = (): Program => built('etcd38');

/** The clients of the suite `twin`; see conformance/go/twinload. */
export const twinLoadProgram = (): Program => built('twinload');

export function bboltProgram(): Program {
  return built('bbolt');
}

/** Reads WAL and snapshot files with the packages of etcd; see conformance/go/filecheck. */
export function fileCheckProgram(): Program {
  return built('filecheck');
}

export function referenceOf(version: ClientVersion): ServerKind {
  return version === '3.4' ? 'etcd34' : 'etcd37';
}
