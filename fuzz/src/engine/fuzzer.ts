import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { nextBelow, type Random, SeededRandom } from '@quorate/base';
import { Coverage } from './coverage.ts';
import { minimize } from './minimize.ts';
import { mutateBytes } from './mutate.ts';
import { regressionsOf, saveRegression } from './regressions.ts';
import { type Target, VerificationError } from './target.ts';
import { Watchdog } from './watchdog.ts';

export interface FuzzOptions {
  readonly seed: number;
  /** The fuzzer stops at whichever of the two limits comes first. */
  readonly runs: number;
  readonly durationMs: number;
  /**
   * Tells whether the fuzzer mutates inputs that reached new code. Otherwise it mutates only the seeds, several times
   * as fast.
   */
  readonly guided: boolean;
  /** Tells whether the fuzzer minimizes failing inputs and writes them to the folder of regressions. */
  readonly savesRegressions: boolean;
  readonly onFinding?: (finding: Finding) => void;
}

export interface Finding {
  readonly target: string;
  readonly message: string;
  readonly stack: string;
  readonly input: Uint8Array;
  readonly path: string | undefined;
}

export interface Totals {
  readonly target: string;
  inputs: number;
  durationMs: number;
  /** The number of inputs that reached new code. */
  corpus: number;
  readonly outcomes: Map<string, number>;
  readonly findings: Finding[];
  /** A hash of all inputs; equal for equal seeds. */
  digest: string;
}

/** The number of inputs between two reads of the coverage, each of which costs as much as many inputs. */
const batchInputs = 64;
const hangMs = 10_000;
const defaultMemoryBytesMax = 64 * 1024 * 1024;

/** Runs a target with mutated inputs. Inputs that reach new code become the base of further ones. */
export class Fuzzer {
  private readonly target: Target;
  private readonly options: FuzzOptions;
  private readonly random: Random;
  private readonly coverage: Coverage | undefined;
  private readonly watchdog: Watchdog;
  private readonly corpus: Uint8Array[] = [];
  private readonly knownSignatures = new Set<string>();
  private readonly digest = createHash('sha256');
  private readonly totals: Totals;

  constructor(target: Target, options: FuzzOptions) {
    this.target = target;
    this.options = options;
    this.random = new SeededRandom(options.seed);
    this.coverage = options.guided ? new Coverage(target.coveredPaths) : undefined;
    this.watchdog = new Watchdog(target.name, target.inputBytesMax, hangMs);
    const { name } = target;
    this.totals = { target: name, inputs: 0, durationMs: 0, corpus: 0, outcomes: new Map(), findings: [], digest: '' };
  }

  async run(): Promise<Totals> {
    const { totals, options } = this;
    await this.watchdog.started();
    const startMs = performance.now();
    try {
      const seeds = [...(await this.target.seeds(this.random)), ...regressionsOf(this.target.name).values()];
      for (const seed of seeds) await this.runInput(seed);
      this.coverage?.isNew(true);
      this.corpus.push(...seeds);
      while (totals.inputs < options.runs && performance.now() - startMs < options.durationMs) await this.runBatch();
    } finally {
      this.coverage?.close();
      await this.watchdog.close();
    }
    totals.corpus = this.corpus.length;
    totals.durationMs = performance.now() - startMs;
    totals.digest = this.digest.digest('hex').slice(0, 16);
    return totals;
  }

  private async runBatch(): Promise<void> {
    const count = Math.min(batchInputs, this.options.runs - this.totals.inputs);
    const inputs = Array.from({ length: count }, () => this.nextInput());
    for (const input of inputs) await this.runInput(input);
    if (this.coverage?.isNew(false)) await this.findNewInputs(inputs, this.coverage);
    await nextTurn();
  }

  /** Finds the inputs that reached new code, by bisection. */
  private async findNewInputs(inputs: readonly Uint8Array[], coverage: Coverage): Promise<void> {
    const middle = Math.ceil(inputs.length / 2);
    for (const half of [inputs.slice(0, middle), inputs.slice(middle)]) {
      for (const input of half) await this.runTarget(input);
      if (half.length === 0 || !coverage.isNew(half.length === 1)) continue;
      if (half.length > 1) await this.findNewInputs(half, coverage);
      else this.corpus.push(half[0] as Uint8Array);
    }
  }

  private nextInput(): Uint8Array {
    const { random, target } = this;
    let input = this.pickInput();
    const kind = target.mutate === undefined ? 0 : nextBelow(random, 4);
    if (kind > 0) input = target.mutate?.(input, random) ?? input;
    if (kind < 2) {
      const { inputBytesMax, dictionary = [] } = target;
      input = mutateBytes(input, { random, inputBytesMax, dictionary, other: () => this.pickInput() });
    }
    return input.length > target.inputBytesMax ? input.subarray(0, target.inputBytesMax) : input;
  }

  /** Picks an input, half of the time from the newest quarter, which is the least explored. */
  private pickInput(): Uint8Array {
    const { corpus, random } = this;
    const from = nextBelow(random, 2) === 0 ? corpus.length - Math.ceil(corpus.length / 4) : 0;
    return corpus[from + nextBelow(random, corpus.length - from)] ?? new Uint8Array(0);
  }

  private async runInput(input: Uint8Array): Promise<void> {
    const { totals } = this;
    totals.inputs++;
    this.digest.update(`${input.length} `).update(input);
    const outcome = await this.runTarget(input);
    if (typeof outcome === 'string') totals.outcomes.set(outcome, (totals.outcomes.get(outcome) ?? 0) + 1);
    else await this.report(input, outcome);
  }

  private async runTarget(input: Uint8Array): Promise<string | Error> {
    return runTarget(this.target, input, this.watchdog);
  }

  private async report(input: Uint8Array, error: Error): Promise<void> {
    const signature = signatureOf(error);
    if (this.knownSignatures.has(signature)) return;
    this.knownSignatures.add(signature);
    const fails = async (candidate: Uint8Array): Promise<boolean> => {
      const outcome = await this.runTarget(candidate);
      return outcome instanceof Error && signatureOf(outcome) === signature;
    };
    const minimized = this.options.savesRegressions ? await minimize(input, fails) : input;
    this.coverage?.discard();
    const path = this.options.savesRegressions ? saveRegression(this.target.name, minimized) : undefined;
    const { message } = error;
    const finding = { target: this.target.name, message, stack: error.stack ?? message, input: minimized, path };
    this.totals.findings.push(finding);
    this.options.onFinding?.(finding);
  }
}

/** Runs one input and returns its outcome, or the error of a failed check. */
export async function runTarget(target: Target, input: Uint8Array, watchdog?: Watchdog): Promise<string | Error> {
  watchdog?.begin(input);
  const before = memoryBytes();
  try {
    const outcome = await target.run(input);
    const usedBytes = memoryBytes() - before;
    const maxBytes = target.memoryBytesMax ?? defaultMemoryBytesMax;
    return usedBytes > maxBytes ? new VerificationError(`more than ${maxBytes} bytes of memory`) : outcome;
  } catch (error) {
    return error instanceof Error ? error : new Error(`thrown: ${String(error)}`);
  } finally {
    watchdog?.end();
  }
}

/** The young generation is mostly garbage, and is larger than the limit. */
function youngBytes(): number {
  return getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')?.space_used_size ?? 0;
}

function memoryBytes(): number {
  const { external_memory: external, used_heap_size: heap } = getHeapStatistics();
  return external + heap - youngBytes();
}

/** Returns equal signatures for equal bugs: the error message without its numbers, and the location. */
function signatureOf(error: Error): string {
  const frame = /packages\/[^)\s]*?:\d+/.exec(error.stack ?? '')?.[0] ?? '';
  return `${error.name} ${error.message.replace(/0x[0-9a-f]+|\d+/g, '#').slice(0, 60)} ${frame}`;
}
