import { isDeepStrictEqual } from 'node:util';
import { attempt } from '@quorate/base';
import { listed } from '@quorate/text-formats';
import { readSize } from 'quorate/parts';
import { parse, parseDocument } from 'yaml';
import { type ClusterFolder, failure } from './cluster-folder.ts';
import { type ClusterRecord, folderOf, type Member, membersOf } from './cluster-record.ts';
import { configFile, configFileName, yamlOptions } from './settings-files.ts';

/** These keys describe one member or one start, even if all other members have the same value. */
const ownKeys =
  /^(?:name|initial-cluster(?:-state)?|force-new-cluster|discovery.*|listen-(?:client|peer)-urls|.*advertise.*)$/i;

/** The settings of a file. A key in a group has the form `GROUP/KEY`. */
type Settings = ReadonlyMap<string, unknown>;

const pathOf = (member: Member): string => `${folderOf(member)}/${configFileName}`;
const isGroup = (value: unknown): value is object => value?.constructor === Object;

function settingsOf(text: string): Settings | undefined {
  const tree: unknown = attempt(() => parse(text, { version: yamlOptions.version }));
  if (!isGroup(tree)) return undefined;
  const entries = Object.entries(tree).flatMap(([key, value]): [string, unknown][] =>
    isGroup(value) ? Object.entries(value).map(([inner, one]) => [`${key}/${inner}`, one]) : [[key, value]],
  );
  return new Map(entries);
}

/** A size has several spellings, such as `4MiB` and `4194304`. */
const meaningOf = (key: string, value: unknown): unknown =>
  (/-bytes$|^memory-limit$/.test(key) ? readSize(String(value)) : undefined) ?? value;

/** Tells whether a value has the name or a host of the member, as a path or a URL may. */
function mentions(value: unknown, { name, hosts }: Member): boolean {
  return [name, ...hosts].some((word) => new RegExp(`(?<!\\w)${RegExp.escape(word)}(?!\\w)`).test(String(value)));
}

/** Returns the settings that the operator has added, changed or removed. A removed setting has the value undefined. */
async function readChanges(folder: ClusterFolder, record: ClusterRecord, member: Member): Promise<Settings> {
  const edited = settingsOf(String(await folder.read(pathOf(member))));
  if (edited === undefined)
    throw failure(`${folder.path(pathOf(member))} is not valid YAML, so the new member cannot get its settings`);
  const generated = settingsOf(configFile(record, member)) as Settings;
  const keys = [...new Set([...edited.keys(), ...generated.keys()])];
  const changed = keys.filter((key) => !ownKeys.test(key) && !isDeepStrictEqual(edited.get(key), generated.get(key)));
  return new Map(changed.map((key) => [key, edited.get(key)]));
}

/**
 * Writes the configuration file of a new member, with the changes that all other members have in their files. Returns
 * the lines that tell the operator about these settings.
 * @param record has the new member
 */
export async function writeSharedSettings(
  folder: ClusterFolder,
  record: ClusterRecord,
  member: Member,
): Promise<string[]> {
  const others = membersOf(record).filter(({ name }) => name !== member.name);
  const changes = await Promise.all(others.map((other) => readChanges(folder, record, other)));
  const document = parseDocument(configFile(record, member), yamlOptions);
  const [shared, differing]: [string[], string[]] = [[], []];
  for (const key of new Set(changes.flatMap((one) => [...one.keys()]))) {
    const value = changes[0]?.get(key);
    const isEqual = changes.every(
      (one) => one.has(key) && isDeepStrictEqual(meaningOf(key, one.get(key)), meaningOf(key, value)),
    );
    const isShared = isEqual && !(others.length === 1 && mentions(value, others[0] as Member));
    (isShared ? shared : differing).push(key.replace('/', '.'));
    if (isShared && value === undefined) document.deleteIn(key.split('/'));
    else if (isShared) document.setIn(key.split('/'), value);
  }
  // A file that the operator has prepared, or that an interrupted command has written, stays as it is.
  if (shared.length > 0 && (await folder.read(pathOf(member))) !== undefined)
    return [`${pathOf(member)} exists already. Check that it has the ${listed(shared)} of the other members.`];
  if (shared.length > 0) await folder.write({ path: pathOf(member), content: document.toString(yamlOptions) });
  return [
    ...(shared.length > 0 ? [`${member.name} has these settings from the other members: ${listed(shared)}.`] : []),
    ...(differing.length > 0
      ? [`The other members have their own values of ${listed(differing)}. Set them in ${pathOf(member)} if necessary.`]
      : []),
  ];
}
