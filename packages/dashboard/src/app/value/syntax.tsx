import { useEffect, useState } from 'preact/hooks';
import { explain } from '../../gateway/errors.ts';
import { pageClock } from '../../gateway/page-clock.ts';
import { formatNumber } from '../shell/format.ts';
import { isYaml } from './content.ts';

export const languageNames = { text: 'Plain text', json: 'JSON', yaml: 'YAML' } as const;
export type Language = keyof typeof languageNames;

/** The check starts when the user has typed nothing for this time. */
const typingMs = 150;
/** The check of a longer text would block the page for seconds. */
const yamlCharactersMax = 300_000;

/** Recognizes broken texts too. `[section]` and `{{template}}` are not JSON. */
function guessLanguage(text: string): Language | undefined {
  if (/^\s*(?:\{(?!\{)|\[\s*(?:["{[\]\d-]|true|false|null))/.test(text)) return 'json';
  return isYaml(text) ? 'yaml' : undefined;
}

/**
 * Returns the language that the user has chosen. Until then the name of the key, the stored text and the typed text
 * decide, in this order.
 */
export function useLanguage(
  key: string,
  stored: string,
  typed: string,
): readonly [Language, (chosen: Language) => void] {
  const [chosen, choose] = useState<Language>();
  const named = /\.json$/i.test(key) ? 'json' : /\.ya?ml$/i.test(key) ? 'yaml' : undefined;
  return [chosen ?? named ?? guessLanguage(stored) ?? guessLanguage(typed) ?? 'text', choose];
}

async function findProblem(text: string, language: Language): Promise<string | undefined> {
  if (language === 'text' || text === '') return undefined;
  if (language === 'yaml') {
    if (text.length > yamlCharactersMax)
      return `YAML with more than ${formatNumber(yamlCharactersMax)} characters is not checked.`;
    const problem = (await import('./yaml-problem.ts')).yamlProblem(text);
    return problem && `This is not valid YAML: ${problem}`;
  }
  try {
    JSON.parse(text.replace(/^\ufeff/, ''));
    return undefined;
  } catch (error) {
    return `This is not valid JSON: ${explain(error)}`;
  }
}

/** Warns of broken JSON and YAML. The user can save such a value all the same. */
export function SyntaxWarning({ text, language }: { readonly text: string; readonly language: Language }) {
  const [problem, setProblem] = useState<string>();
  useEffect(() => {
    let isCurrent = true;
    const timer = pageClock.setTimer(typingMs, async () => {
      const found = await findProblem(text, language).catch((error) => `The syntax is not checked: ${explain(error)}`);
      if (isCurrent) setProblem(found);
    });
    return () => {
      isCurrent = false;
      timer.cancel();
    };
  }, [text, language]);
  return <div aria-live="polite">{problem && <p class="message warning">{problem}</p>}</div>;
}
