import { type Need, skipWithout } from '@quorate/harness';
import { errorText, indent } from './text.ts';

/** Counts and prints the results of the suites. It also prints and counts every skipped check. */
export class Report {
  private passed = 0;
  private skipped = 0;
  private repeatedSetups = 0;
  private readonly failures: string[] = [];
  private readonly verbose: boolean;

  constructor(verbose: boolean) {
    this.verbose = verbose;
  }

  note(text: string): void {
    console.log(text);
  }

  pass(name: string): void {
    this.passed++;
    if (this.verbose) console.log(`ok    ${name}`);
  }

  fail(name: string, detail: string): void {
    this.failures.push(name);
    console.log(`FAIL  ${name}`);
    if (detail !== '') console.log(indent(detail));
  }

  /** Reports a check that passes if it has found no problem. */
  verdict(name: string, problems: readonly string[]): void {
    if (problems.length === 0) this.pass(name);
    else this.fail(name, problems.join('\n'));
  }

  /** Reports an error of `work` as a failure. Returns whether `work` has ended without an error. */
  async guard(name: string, work: () => Promise<unknown>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (error) {
      this.fail(name, errorText(error));
      return false;
    }
  }

  /** Runs a check that passes unless it throws an error. Returns whether the check has passed. */
  check(name: string, work: () => Promise<unknown>): Promise<boolean> {
    return this.guard(name, () => work().then(() => this.pass(name)));
  }

  /** Reports that a check runs again, because its setup has failed. Nothing else may be repeated. */
  repeatSetup(name: string, reason: string): void {
    this.repeatedSetups++;
    console.log(`setup ${name}: ${reason}`);
  }

  skip(name: string, reason: string): void {
    this.skipped++;
    console.log(`skip  ${name}: ${reason}`);
  }

  /** Reports a check that lacks a program or a file. Such a check is skipped, but it fails with QUORATE_NO_SKIPS. */
  missing(name: string, reason: string): void {
    try {
      this.skip(name, skipWithout({ found: false, reason }) || reason);
    } catch (error) {
      this.fail(name, errorText(error));
    }
  }

  /** Returns whether a check lacks what it needs, and reports the check if so. */
  lacks(name: string, ...needs: readonly Need[]): boolean {
    const lacking = needs.find((need) => !need.found);
    if (lacking !== undefined) this.missing(name, lacking.reason);
    return lacking !== undefined;
  }

  get failureCount(): number {
    return this.failures.length;
  }

  /** Prints the summary and returns the exit status. */
  finish(): number {
    if (this.failures.length > 1) {
      console.log('failed:');
      for (const name of this.failures) console.log(`  ${name}`);
    }
    if (this.repeatedSetups > 0) console.log(`${this.repeatedSetups} setups repeated (reasons above)`);
    if (this.skipped > 0) console.log(`${this.skipped} skipped (reasons above)`);
    if (this.passed + this.failureCount === 0) console.log('nothing was compared');
    console.log(`${this.passed} passed, ${this.failureCount} failed`);
    return this.failureCount === 0 ? 0 : 1;
  }
}
