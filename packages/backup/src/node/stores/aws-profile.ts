import fs from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { attempt, messageOf, textFromFile } from '@quorate/base';
import type { StoreSettings } from '../../backup-store.ts';
import { targetError } from './store-error.ts';

export type Env = StoreSettings['env'];
type Section = Map<string, string>;

/** The settings of one profile in the files of the AWS CLI. A nested setting has a name such as `s3.endpoint_url`. */
export interface AwsProfile {
  readonly name: string;
  readonly credentialsFile: string;
  readonly values: ReadonlyMap<string, string>;
}

/** Returns the first variable that is not empty. A value from a Kubernetes secret often ends with a line break. */
export function variable(env: Env, ...names: string[]): string | undefined {
  return names.map((name) => env[name]?.trim()).find((value) => value !== undefined && value !== '');
}

export async function readProfile(env: Env): Promise<AwsProfile> {
  const chosen = variable(env, 'AWS_PROFILE', 'AWS_DEFAULT_PROFILE');
  const name = chosen ?? 'default';
  const config = await readSections(env, 'AWS_CONFIG_FILE', 'config');
  const credentials = await readSections(env, 'AWS_SHARED_CREDENTIALS_FILE', 'credentials');
  const inConfig =
    config.sections.get(`profile ${name}`) ?? (name === 'default' ? config.sections.get(name) : undefined);
  const inCredentials = credentials.sections.get(name);
  if (name !== 'default' && inConfig === undefined && inCredentials === undefined) {
    throw targetError(`the AWS profile "${name}" is neither in ${credentials.file} nor in ${config.file}`);
  }
  const values = new Map([
    ...(config.sections.get(`services ${inConfig?.get('services')}`) ?? []),
    ...(inConfig ?? []),
  ]);
  // A token belongs to the key beside it.
  if (inCredentials?.has('aws_access_key_id') === true) values.delete('aws_session_token');
  for (const [key, value] of inCredentials ?? []) values.set(key, value);
  return { name, credentialsFile: credentials.file, values };
}

export async function readTextFile(file: string): Promise<string> {
  const bytes = await fs.readFile(file);
  return textFromFile(bytes);
}

async function readSections(env: Env, variableName: string, defaultName: string) {
  const named = variable(env, variableName);
  const file = (named ?? path.join('~', '.aws', defaultName)).replace(/^~(?=[\\/])/, () => homeOf(env));
  const text = await readTextFile(file).catch((error: NodeJS.ErrnoException) => {
    // A service often has no access to a home directory.
    if (named === undefined || error.code === 'ENOENT') return '';
    throw targetError(`cannot read ${variableName}: ${messageOf(error)}`, error);
  });
  return { file, sections: parseSections(text) };
}

function homeOf(env: Env): string {
  // The user of a container may have no entry in /etc/passwd.
  return variable(env, process.platform === 'win32' ? 'USERPROFILE' : 'HOME') ?? attempt(() => os.homedir()) ?? '';
}

function parseSections(text: string): Map<string, Section> {
  const sections = new Map<string, Section>();
  let section: Section = new Map();
  let parent: { readonly key: string; readonly indent: number } | undefined;
  for (const rawLine of text.split(/\r\n?|\n/)) {
    const line = rawLine.replace(/(^|\s)[#;].*/, '').trim();
    const header = /^\[(.*)\]/.exec(line)?.[1]?.replace(/["']/g, '').trim().replace(/\s+/, ' ');
    if (header !== undefined) {
      section = sections.get(header) ?? new Map();
      sections.set(header, section);
      parent = undefined;
      continue;
    }
    const [, key, value = ''] = /^([\w-]+)\s*[=:]\s*(.*)$/.exec(line) ?? [];
    if (key === undefined) continue;
    const indent = rawLine.search(/\S/);
    if (parent !== undefined && indent <= parent.indent) parent = undefined;
    if (value !== '') section.set((parent === undefined ? key : `${parent.key}.${key}`).toLowerCase(), value);
    else parent ??= { key, indent };
  }
  return sections;
}
