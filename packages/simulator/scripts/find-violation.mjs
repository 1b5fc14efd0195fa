// Runs the simulator with a mutation of the product, on several seeds until one fails, or on one scenario:
//
//     node find-violation.mjs NAME --seeds N --from S --operations N [--slow] [--limits] [--first SEED] [--out FOLDER]
//     node find-violation.mjs NAME --scenario FILE [--seeds N] [--out FOLDER]
//     node find-violation.mjs NAME --model client|replica|autopilot|backup|disks --seeds N --from S
//     node find-violation.mjs NAME --test FILE
//
// mutations.mjs runs this script. It prints one line before each seed, and finally its result as JSON. With --out it
// shrinks the failing scenario and writes it to that folder as a regression scenario.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { register } from 'node:module';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { hasCode } from '@quorate/base';
import { mutations } from './mutation-table.mjs';

const {
  values: { seeds, from, first, operations, scenario: path, out, model, test, slow, limits },
  positionals: [name],
} = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '1' },
    from: { type: 'string', default: '1' },
    first: { type: 'string' },
    operations: { type: 'string', default: '400' },
    scenario: { type: 'string' },
    model: { type: 'string' },
    slow: { type: 'boolean', default: false },
    limits: { type: 'boolean', default: false },
    test: { type: 'string' },
    out: { type: 'string' },
  },
});
const mutation = mutations.find((one) => one.name === name);
if (mutation === undefined && name !== 'none') throw new Error(`unknown mutation: ${name}`);
const registration = /** @type {const} */ ([
  new URL('mutation-hooks.mjs', import.meta.url).href,
  { data: { edits: mutation?.edits ?? [] } },
]);
if (test !== undefined) {
  const setup = `import { register } from 'node:module'; register(...${JSON.stringify(registration)});`;
  const args = [`--import=data:text/javascript,${encodeURIComponent(setup)}`, '--test-reporter=tap', test];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  const text = /^not ok \d+ - (.*)/m.exec(stdout)?.[1];
  const result = { found: text === undefined ? null : { seed: 0, checker: 'unit test', text }, runs: 1 };
  writeFileSync(2, stderr);
  writeFileSync(1, `${JSON.stringify(result)}\n`);
  process.exit();
}
register(...registration);

const { drawScenario, failureFile, readScenarioFile, models, runScenario, shrink, writeScenarioFile } = await import(
  '../dist/index.js'
);
const { makeSimulationDeps } = await import('../dist/node/simulation-deps.js');
// A mutation may leave a rejected promise without a handler when its node has crashed. That does not count as a
// detection.
process.on('unhandledRejection', (error) => {
  let cause = error;
  while (cause instanceof Error && !hasCode(cause, 'io/stopped')) ({ cause } = cause);
  if (!hasCode(cause, 'io/stopped')) throw error;
});

/** @param {import('../dist/index.js').Scenario} scenario */
async function run(scenario) {
  process.stdout.write(`seed ${scenario.seed}\n`);
  const { violations } = await (model
    ? models[model](scenario.seed, makeSimulationDeps())
    : runScenario(scenario, makeSimulationDeps()));
  return violations;
}

/** @returns {Generator<import('../dist/index.js').Scenario>} */
function* scenarios() {
  if (path !== undefined) {
    const { scenario } = readScenarioFile(readFileSync(path, 'utf8'));
    for (let i = 0; i < Number(seeds); i++) yield { ...scenario, seed: scenario.seed + i };
    return;
  }
  const all = Array.from({ length: Number(seeds) }, (_, i) => Number(from) + i);
  for (const seed of new Set([...all.filter((each) => each === Number(first)), ...all]))
    yield drawScenario(seed, { operations: Number(operations), script: mutation?.script, slow, limits });
}

/**
 * @param {import('../dist/index.js').Scenario} failing
 * @param {string} checker
 * @param {string} folder
 */
async function writeFailure(failing, checker, folder) {
  const shrunk = await shrink(failing, checker, run);
  if (shrunk === undefined) throw new Error(`seed ${failing.seed} does not fail again`);
  const file = failureFile(failing, shrunk.violation, shrunk.scenario);
  mkdirSync(folder, { recursive: true });
  writeFileSync(
    join(folder, `${name.replaceAll(' ', '-')}.json`),
    writeScenarioFile({ ...file, why: mutation?.why ?? '', mutation: name }),
  );
}

/** @type {{ seed: number, checker: string, text: string } | null} */
let found = null;
let runs = 0;
for (const scenario of scenarios()) {
  const [violation] = await run(scenario);
  runs++;
  if (violation === undefined) continue;
  found = { seed: scenario.seed, checker: violation.checker, text: violation.text };
  if (out !== undefined) await writeFailure(scenario, violation.checker, out);
  break;
}
process.stdout.write(`${JSON.stringify({ found, runs })}\n`);
