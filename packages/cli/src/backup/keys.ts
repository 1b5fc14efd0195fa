import { readFile, writeFile } from 'node:fs/promises';
import { generateKey } from '@quorate/backup/parts';
import { encodingOf } from '@quorate/base';
import type { Invocation } from '../command-line/command.ts';
import { badArguments } from '../ctl/arguments.ts';
import { withExitCodes } from '../utl/failures.ts';

/** Reads a file of age's keys, which has one in each line, and comments after `#`. */
export async function readKeyFile(path: string): Promise<string[]> {
  const bytes = await readFile(path);
  const lines = new TextDecoder(encodingOf(bytes)).decode(bytes).split(/[\r\n]+/);
  const keys = lines.map((line) => line.trim()).filter((line) => line !== '' && !line.startsWith('#'));
  if (keys.length === 0) throw badArguments(`${path} has no key`);
  return keys;
}

export function keygen({ args: [path = ''], program }: Invocation): Promise<void> {
  return withExitCodes(async () => {
    const { identity, recipient } = await generateKey();
    await writeFile(path, `# public key: ${recipient}\n${identity}\n`, { flag: 'wx', mode: 0o600, flush: true });
    program.stdout.write(`${recipient}\n`);
  });
}
