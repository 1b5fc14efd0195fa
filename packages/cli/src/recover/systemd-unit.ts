import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { attempt, textFromFile } from '@quorate/base';
import { badArguments } from '../command-line/arguments.ts';

/** What a service of systemd starts a member with. */
export interface Unit {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly environmentFiles: readonly string[];
  readonly workingDirectory: string;
  readonly user: string;
}

/** A file in an earlier folder hides one with the same name in a later folder. */
const unitFolders = ['/etc', '/run', '/usr/local/lib', '/usr/lib', '/lib'].map((root) => `${root}/systemd/system`);

/** Returns the file of a unit, which `name` names or is. */
export function findUnit(name: string): string | undefined {
  const file = name.endsWith('.service') ? name : `${name}.service`;
  const paths = name.includes('/') ? [resolve(name)] : unitFolders.map((folder) => join(folder, file));
  return paths.find((path) => existsSync(path));
}

function readText(path: string): string {
  const bytes = readFileSync(path);
  return textFromFile(bytes).replace(/\r\n?/g, '\n');
}

const comments = /^[ \t]*[#;].*\n?/gm;
/** Text in quotes, an escaped character, or any other character of a word. */
const wordParts = /"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)/gs;
const unquoted = (text: string): string =>
  text.replace(wordParts, (_, double?: string, single?: string, escaped?: string) =>
    double === undefined ? (single ?? escaped ?? '') : double.replace(/\\\n|\\(["\\$`])/g, '$1'),
  );
const wordsOf = (text: string): string[] => (text.match(/(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|\S)+/gs) ?? []).map(unquoted);

/** Reads a file for `EnvironmentFile=`. systemd skips the lines that begin with `export`, but a shell does not. */
export function readEnvironmentFile(path: string, { isForShell = false } = {}): Record<string, string> {
  const assignment = /^[ \t]*(\w+)[ \t]*=[ \t]*((?:"(?:[^"\\]|\\.)*"|'[^']*')?)((?:\\.|[^\\\n])*)/gms;
  const plain = (text: string) => text.replace(/\\\n|\\(.)/g, '$1').trimEnd();
  const text = readText(path).replace(comments, '');
  const found = [...(isForShell ? text.replace(/^[ \t]*export[ \t]/gm, '') : text).matchAll(assignment)];
  return Object.fromEntries(found.map(([, name, quoted = '', rest = '']) => [name, unquoted(quoted) + plain(rest)]));
}

/** Returns the assignments of the section `[Service]`, followed by those of the drop-in files. */
function serviceSettings(path: string): [key: string, value: string][] {
  const folders = [...unitFolders, dirname(path)].map((folder) => join(folder, `${basename(path)}.d`));
  const dropIns = new Map<string, string>();
  for (const folder of folders.filter((each) => existsSync(each)).reverse())
    for (const name of readdirSync(folder)) if (name.endsWith('.conf')) dropIns.set(name, join(folder, name));
  const paths = [path, ...[...dropIns.keys()].sort().map((name) => dropIns.get(name) as string)];
  return paths.flatMap((file) => {
    const sections = readText(file)
      .replace(comments, '')
      .replaceAll('\\\n', ' ')
      .split(/^[ \t]*(?=\[\w+\][ \t]*$)/m);
    const lines = sections.filter((section) => section.startsWith('[Service]')).join('\n');
    return [...lines.matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gm)].map(([, key = '', value = '']) => [key, value.trim()]);
  });
}

/** Expands `*` and `?` in any part of a path. */
function filesMatching(path: string): string[] {
  if (!/[*?]/.test(path)) return [path];
  const source = basename(path).replace(/\W/g, (sign) => ({ '*': '.*', '?': '.' })[sign] ?? `\\${sign}`);
  const pattern = new RegExp(`^${source}$`);
  return filesMatching(dirname(path)).flatMap((folder) =>
    (attempt(() => readdirSync(folder)) ?? [])
      .filter((name) => pattern.test(name))
      .sort()
      .map((name) => join(folder, name)),
  );
}

/** These programs and their arguments leave the member's settings alone, unlike a script or a container engine. */
const launcher = /^-|^[\d,-]+$|(^|\/)(env|exec|node|nice|ionice|chrt|taskset|numactl)$/;

const unknownValue = '\0';

/** Returns the member's flags and variables, or undefined if only running the command would show them. */
function readCommand(line: string, unitEnv: Unit['env']): Pick<Unit, 'args' | 'env'> | undefined {
  // systemd sets further variables, such as HOME. Only those of etcd are known to be empty if the unit lacks them.
  const valueFor = (name: string) => unitEnv[name] ?? (name.startsWith('ETCD_') ? '' : unknownValue);
  const expanded = (text: string, variable: RegExp) =>
    wordsOf(text).flatMap((word) =>
      /^\$\w+$/.test(word)
        ? wordsOf(unitEnv[word.slice(1)] ?? '')
        : word.replace(variable, (_, name) => valueFor(name)),
    );
  const outer = expanded(line.replace(/^[-+!:]+/, ''), /\$\{(\w+)\}/g);
  const isShell = /(^|\/)(ba|da)?sh$/.test(outer[0] ?? '') && outer[1] === '-c' && outer.length === 3;
  const words = isShell ? expanded(outer[2] as string, /\$(\w+)/g) : outer;
  const program = words.findIndex((word) => /^([^=]*\/)?(quorate|etcd|main\.js)$/.test(word));
  if (program < 0) return undefined;
  const env = { ...unitEnv };
  for (const word of words.slice(0, program)) {
    const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(word) ?? [];
    if (name !== undefined) env[name] = value;
    else if (!launcher.test(word)) return undefined;
  }
  const args = words.slice(program + (words[program + 1] === 'etcd' ? 2 : 1));
  const settings = [...args, ...words.slice(0, program).filter((word) => word.startsWith('ETCD_'))];
  if (settings.some((word) => word.includes(unknownValue))) return undefined;
  return isShell && settings.some((word) => /[$`;|&<>~]/.test(word)) ? undefined : { args, env };
}

/** Reads a unit as systemd does, as far as it concerns the settings of a member. */
export function readUnit(path: string): Unit {
  const name = basename(path, '.service');
  const [host, S] = [hostname(), '/var/lib'];
  const specifiers: Readonly<Record<string, string | undefined>> = {
    ...{ H: host, l: host.split('.')[0], n: `${name}.service`, N: name, p: name, '%': '%' },
    ...{ S, E: '/etc', t: '/run', C: '/var/cache', L: '/var/log' },
  };
  const expand = (text: string) =>
    text.replace(/%(.)/g, (whole, letter: string) => {
      if (specifiers[letter] !== undefined) return specifiers[letter];
      throw badArguments(`${path} has the specifier ${whole}: give the member's flags instead of the unit`);
    });
  const settings = serviceSettings(path);
  // An empty assignment resets a list.
  const valuesOf = (key: string): string[] => {
    const values = settings.filter(([each]) => each === key).map(([, value]) => expand(value));
    return values.slice(values.lastIndexOf('') + 1);
  };
  const env: Record<string, string> = {};
  for (const [kind, root] of Object.entries({ State: S, Runtime: '/run', Configuration: '/etc', Logs: '/var/log' })) {
    const folders = valuesOf(`${kind}Directory`).flatMap(wordsOf);
    if (folders.length > 0) env[`${kind.toUpperCase()}_DIRECTORY`] = folders.map((each) => join(root, each)).join(':');
  }
  for (const word of valuesOf('Environment').flatMap(wordsOf)) {
    const [variable = '', ...value] = word.split('=');
    env[variable] = value.join('=');
  }
  const environmentFiles = valuesOf('EnvironmentFile').flatMap((value) => {
    const files = filesMatching(value.replace(/^-/, ''));
    return value.startsWith('-') ? files.filter((file) => existsSync(file)) : files;
  });
  for (const file of environmentFiles) Object.assign(env, readEnvironmentFile(file));
  const command = readCommand(valuesOf('ExecStart').at(-1) ?? '', env);
  if (command === undefined)
    throw badArguments(
      `${path} does not start quorate or etcd with settings that can be read: give the member's flags instead`,
    );
  return {
    ...command,
    user: valuesOf('User').at(-1) ?? 'root',
    environmentFiles,
    workingDirectory: valuesOf('WorkingDirectory').at(-1)?.replace(/^-/, '') ?? '/',
  };
}
