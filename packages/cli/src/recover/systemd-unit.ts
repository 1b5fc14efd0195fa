import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { encodingOf } from '@quorate/base';
import { badArguments } from '../ctl/arguments.ts';

/** What a service of systemd starts a member with. */
export interface Unit {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly environmentFiles: readonly string[];
  readonly workingDirectory: string;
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
  return new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n');
}

const comments = /^[ \t]*[#;].*\n?/gm;
/** Text in quotes, an escaped character, or any other character of a word. */
const wordParts = /"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)/gs;
const unquoted = (text: string): string =>
  text.replace(wordParts, (_, double?: string, single?: string, escaped?: string) =>
    double === undefined ? (single ?? escaped ?? '') : double.replace(/\\\n|\\(["\\$`])/g, '$1'),
  );
const wordsOf = (text: string): string[] => (text.match(/(?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|\S)+/gs) ?? []).map(unquoted);

/** Reads a file for `EnvironmentFile=`. Like systemd, it skips the lines that are no assignments. */
export function readEnvironmentFile(path: string): Record<string, string> {
  const assignment = /^[ \t]*(\w+)[ \t]*=[ \t]*((?:"(?:[^"\\]|\\.)*"|'[^']*')?)((?:\\.|[^\\\n])*)/gms;
  const plain = (text: string) => text.replace(/\\\n|\\(.)/g, '$1').trimEnd();
  const found = [...readText(path).replace(comments, '').matchAll(assignment)];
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
  for (const word of valuesOf('Environment').flatMap(wordsOf)) {
    const [variable = '', ...value] = word.split('=');
    env[variable] = value.join('=');
  }
  const files = valuesOf('EnvironmentFile').filter((file) => !file.startsWith('-') || existsSync(file.slice(1)));
  const environmentFiles = files.map((file) => file.replace(/^-/, ''));
  for (const file of environmentFiles) Object.assign(env, readEnvironmentFile(file));
  const words = wordsOf(valuesOf('ExecStart').at(-1) ?? '').flatMap((word) =>
    /^\$\w+$/.test(word) ? wordsOf(env[word.slice(1)] ?? '') : word.replace(/\$\{(\w+)\}/g, (_, key) => env[key] ?? ''),
  );
  const program = words.findIndex((word) => /(^|\/)(quorate|etcd|main\.js)$/.test(word) && !word.startsWith('--'));
  if (program < 0) throw badArguments(`${path} does not start quorate or etcd itself: give the member's flags instead`);
  const args = words.slice(program + (words[program + 1] === 'etcd' ? 2 : 1));
  return {
    args,
    env,
    environmentFiles,
    workingDirectory: valuesOf('WorkingDirectory').at(-1)?.replace(/^-/, '') ?? '/',
  };
}
