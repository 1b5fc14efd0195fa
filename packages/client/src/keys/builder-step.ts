import { InvalidRequestError } from '../errors.ts';

/** A call of `if`, `do` or `else`, or the beginning of a transaction. */
export class BuilderStep {
  private readonly method: string;
  private readonly parent: BuilderStep | undefined;
  /** All steps from one `transaction()` share this set. It has those that are neither extended nor committed. */
  private readonly unused: Set<BuilderStep>;
  private readonly counter: { steps: number };
  private readonly number: number;

  constructor(method = '', parent?: BuilderStep) {
    this.method = method;
    this.parent = parent;
    this.unused = parent?.unused ?? new Set();
    this.counter = parent?.counter ?? { steps: 0 };
    this.number = this.counter.steps++;
    if (parent === undefined) return;
    this.unused.delete(parent);
    this.unused.add(this);
  }

  /**
   * Rejects a commit that lacks the result of another step. A program may prepare several transactions from a common
   * beginning, if it commits them in the order in which it has built them.
   * @throws InvalidRequestError
   */
  commit(): void {
    this.unused.delete(this);
    for (const step of this.unused) {
      if (step.number > this.number && step.method !== 'if' && !step.extends(this)) continue;
      throw new InvalidRequestError(
        `the result of ${step.method} was ignored, so this commit would lack it; write txn = txn.${step.method}(…), or build each transaction from client.transaction()`,
      );
    }
  }

  private extends(other: BuilderStep): boolean {
    let step = this.parent;
    while (step !== undefined && step !== other) step = step.parent;
    return step !== undefined;
  }
}
