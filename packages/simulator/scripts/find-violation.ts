// Runs the simulator with one mutation of the product, on several seeds until one fails, or on one scenario:
//
//     node find-violation.ts NAME --seeds N --from S --operations N [--slow] [--limits] [--first SEED] [--out FOLDER]
//     node find-violation.ts NAME --scenario FILE [--seeds N] [--out FOLDER]
//     node find-violation.ts NAME --model client|replica|autopilot|backup|disks --seeds N --from S
//     node find-violation.ts NAME --test FILE
//
// The options choose the checks, whichever checks the table names for the mutation. With --out the script shrinks the
// failing scenario and writes it to that folder as a regression scenario. The script fails unless it detects the bug.
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { Controls, describeOutcome } from '../../../scripts/mutations/run-mutant.ts';
import { checkMutation } from './check-mutation.ts';
import { mutations } from './mutation-table.ts';

const {
  values: { seeds, from, first, operations, scenario, out, model, test, slow, limits },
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
if (mutation === undefined) throw new Error(`unknown mutation: ${name}`);
const outcome = await checkMutation(
  {
    ...mutation,
    seeds: Number(seeds),
    detectedAt: Number(first),
    model,
    isSlow: slow,
    hasLimits: limits,
    test: test === undefined ? undefined : pathToFileURL(resolve(test)).href,
  },
  { from: Number(from), operations: Number(operations), scenario, out },
  new Controls(),
);
console.log(describeOutcome(outcome));
if (outcome.kind !== 'detected') process.exitCode = 1;
