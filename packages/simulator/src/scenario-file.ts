import type { Violation } from './history/history.ts';
import type { Scenario } from './scenario.ts';

/** A scenario file. Failed runs write such files, and the regression tests in `scenarios/` are such files. */
export interface ScenarioFile {
  /** The reason why the scenario fails or failed. */
  readonly why: string;
  /** The mutation of the mutation table that makes the scenario fail again. */
  readonly mutation?: string;
  /**
   * The origin of the scenario: its seed, its number of operations, and its violation after shrinking. Some scenarios
   * were edited by hand.
   */
  readonly found: Violation & { readonly seed: number; readonly operations: number };
  readonly scenario: Scenario;
}

const columnsMax = 260;

/**
 * Returns the defaults for the fields of a scenario. They are neutral, so that a new feature of the simulator does not
 * change old files. The compiler requires every new field of {@link Scenario} here.
 */
export function defaultScenario(members: number): Omit<Scenario, 'seed' | 'members'> {
  const each = <Value>(value: Value): Value[] => Array.from({ length: members }, () => value);
  return {
    waitsForLeader: true,
    hasUsers: false,
    hasAllRequests: false,
    shortTimeouts: false,
    clients: 2,
    watchers: 0,
    leaseClients: 0,
    mirrors: 0,
    lockClients: 0,
    applications: 0,
    operations: 400,
    writeProfile: 'default',
    thinkMs: 20,
    network: { latencyMs: 0.5, jitterMs: 0.5, loss: 0, duplication: 0, reorders: false },
    disks: each({ syncMs: 1, otherMs: 0.05 }),
    clockRates: each(1),
    walSegmentBytes: each(65_536),
    compactEveryEntries: each(1_000),
    watchLimits: each({}),
    flags: each([]),
    faults: [],
  };
}

/** Reads a file of {@link writeScenarioFile}, also of an older version. */
export function readScenarioFile(text: string): ScenarioFile {
  const file = JSON.parse(text) as Partial<ScenarioFile>;
  const { scenario } = file;
  if (typeof scenario?.seed !== 'number' || typeof scenario.members !== 'number')
    throw new Error('no scenario with a seed and a number of members');
  const { why = '', found = { seed: scenario.seed, operations: scenario.operations, checker: '', text: '' } } = file;
  const { seed, members } = scenario;
  // A rewritten file begins with these two fields.
  const first: Partial<Scenario> = { seed, members };
  return { ...file, why, found, scenario: { ...first, ...defaultScenario(members), ...scenario } };
}

/** Returns the file for a failed scenario and the shrunk one that violates the same checker. */
export function failureFile(
  { seed, operations }: Scenario,
  { checker, text }: Violation,
  shrunk: Scenario,
): ScenarioFile {
  // The file omits the stack, because its locations depend on the build.
  const [first = ''] = text.split(' | ');
  return { why: '', found: { seed, operations, checker, text: first }, scenario: shrunk };
}

/** Formats a file as JSON with one fault per line. */
export function writeScenarioFile({ why, mutation, found, scenario }: ScenarioFile): string {
  return `${formatJson({ why, mutation, found, scenario }, '')}\n`;
}

/** Formats JSON: a value that fits is on one line, but each object of a list has its own line. */
function formatJson(value: unknown, indent: string, nameLength = 0): string {
  const flat = JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return flat;
  const isList = Array.isArray(value);
  const isFlat = isList ? value.every((item) => typeof item !== 'object') : indent !== '';
  if (flat === '[]' || (isFlat && indent.length + nameLength + flat.length < columnsMax)) return flat;
  const inner = `${indent}  `;
  const lines = isList
    ? value.map((item) => inner + formatJson(item, inner))
    : Object.entries(value)
        .filter(([, part]) => part !== undefined)
        .map(([name, part]) => `${inner}${JSON.stringify(name)}: ${formatJson(part, inner, name.length + 4)}`);
  const [open, close] = isList ? '[]' : '{}';
  return `${open}\n${lines.join(',\n')}\n${indent}${close}`;
}
