import { confChangeHandler } from './confchange-suite.ts';
import {
  type CaseFailure,
  parseScenario,
  rewriteScenario,
  runScenario,
  type ScenarioHandler,
  type ScenarioRun,
} from './datadriven.ts';
import { interactionHandler } from './interaction/handler.ts';
import { lineDiff } from './line-diff.ts';
import { quorumHandler } from './quorum-suite.ts';

const suiteOfCommand: Readonly<Record<string, () => ScenarioHandler>> = {
  committed: quorumHandler,
  vote: quorumHandler,
  simple: confChangeHandler,
  'enter-joint': confChangeHandler,
  'leave-joint': confChangeHandler,
};

/** Creates a new handler for a scenario file. The commands of the file select it. */
function handlerFor(text: string): ScenarioHandler {
  for (const { command } of parseScenario(text).cases) {
    if (Object.hasOwn(suiteOfCommand, command)) return (suiteOfCommand[command] as () => ScenarioHandler)();
  }
  return interactionHandler();
}

/** Runs one scenario file of any suite. @throws {Error} with the number of a malformed line */
export function runScenarioFile(text: string): ScenarioRun {
  return runScenario(text, handlerFor(text));
}

/** Returns the scenario file with the current outputs. @throws {Error} with the number of a malformed line */
export function rewriteScenarioFile(text: string): string {
  return rewriteScenario(text, handlerFor(text));
}

/**
 * Tells whether a file in a scenario folder is a scenario, and not a table, a description, a hidden file or an editor's
 * backup.
 */
export function isScenarioName(path: string): boolean {
  return !/(?:^|\/)\.|~$|(?:^|\/)#[^/]*#$|\.(?:md|tsv)$/.test(path.replaceAll('\\', '/'));
}

/** Describes the wrong outputs of a file, each under `FILE:LINE: DIRECTIVE`. */
export function describeFailures(name: string, failures: readonly CaseFailure[]): string {
  return failures
    .map(({ line, directive, expected, actual }) => `${name}:${line}: ${directive}\n${lineDiff(expected, actual)}\n`)
    .join('\n');
}
