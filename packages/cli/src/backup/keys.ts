import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { generateKey } from '@quorate/backup/parts';
import { textFromFile } from '@quorate/base';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { withExitCodes } from '../utl/failures.ts';

/** Reads a file of age's keys, which has one in each line, and comments after `#`. */
export async function readKeyFile(path: string): Promise<string[]> {
  // The error of a missing file would show the key.
  if (/AGE-SECRET-KEY/i.test(path)) throw badArguments('give the name of a file with the key, not the key itself');
  if (path === '') throw badArguments('the name of the file with the keys is empty');
  const bytes = await readFile(path);
  const lines = textFromFile(bytes).split(/[\r\n]+/);
  const keys = lines.map((line) => line.trim()).filter((line) => line !== '' && !line.startsWith('#'));
  if (keys.length === 0) throw badArguments(`${path} has no key`);
  return keys;
}

export function keygen({ args: [path = ''], program }: Invocation): Promise<void> {
  return withExitCodes(async () => {
    if (existsSync(path)) throw badArguments(`${path} exists, and a backup may need its key`);
    const { identity, recipient } = await generateKey();
    await writeFile(path, `# public key: ${recipient}\n${identity}\n`, { flag: 'wx', mode: 0o600, flush: true });
    program.stdout.write(`${recipient}\n`);
  });
}
