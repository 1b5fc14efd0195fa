import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryDir } from './programs.ts';

/** A program or a file that a check needs. */
export type Need = { readonly found: true } | { readonly found: false; readonly reason: string };

/**
 * Returns why a check is skipped, or false if the check has all that it needs.
 * @throws Error instead if the variable CI is set, because nobody reads the output of a run that passes
 */
export function skipWithout(...needs: readonly Need[]): string | false {
  const reason = needs.flatMap((need) => (need.found ? [] : [need.reason])).join('; ');
  if (reason !== '' && process.env.CI) throw new Error(`${reason}; in CI this is a failure`);
  return reason !== '' && reason;
}

/** Finds the folder that `variable` names, or else the folder `name` in ../shared, beside the checkout. */
export function sharedFolder(name: string, variable: string): Need & { readonly path: string } {
  const path = process.env[variable] ?? join(repositoryDir, '..', 'shared', name);
  if (existsSync(path)) return { found: true, path };
  return { found: false, path, reason: `${path} is missing (${variable} names another folder)` };
}
