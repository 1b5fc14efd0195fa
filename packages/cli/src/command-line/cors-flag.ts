import { hostname } from 'node:os';
import { corsOriginsOf, isCorsItem, type PageRules } from '@quorate/transport';
import { ExitError, exitCodes } from './command.ts';
import type { FlagValues } from './flag.ts';

/** Returns the web pages that may use a command with the flag `--cors`. @throws ExitError */
export function pageRulesOf(flags: FlagValues): PageRules {
  const items = flags
    .list('cors')
    .map((item) => item.trim())
    .filter((item) => item !== '');
  const invalid = items.find((item) => !isCorsItem(item));
  if (invalid !== undefined) {
    throw new ExitError(exitCodes.badArguments, `${JSON.stringify(invalid)} is not a valid value for --cors`, {
      advice: 'Write an origin without a path, such as https://app.example.com.',
    });
  }
  return { origins: corsOriginsOf(items), names: [hostname()] };
}
