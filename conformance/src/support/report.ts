import { type Need, skipWithout } from '@quorate/harness';
import { errorText, indent } from './text.ts';

/** Counts and prints the results of the suites. It also prints and counts every skipped check. */
export class Report {
  private passed = 0;
  private failed = 0;
  private skipped = 0;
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
    this.failed++;
    this.failures.push(name);
    console.log(`FAIL  ${name}`);
    if (detail !== '') console.log(indent(detail));
  }

  skip(name: string, reason: string): void {
    this.skipped++;
    console.log(`skip  ${name}: ${reason}`);
  }

  /** Reports a check that lacks a program or a file. Such a check is skipped, but it fails in CI. */
  missing(name: string, reason: string): void {
    try {
      this.skip(name, skipWithout({ found: false, reason }) || reason);
    } catch (error) {
      this.fail(name, errorText(error));
    }
  }

  /** Returns whether a check lacks what it needs, and reports the check if so. */
  lacks(name: string, need: Need): boolean {
    if (!need.found) this.missing(name, need.reason);
    return !need.found;
  }

  get failureCount(): number {
    return this.failed;
  }

  /** Prints the summary and returns the exit status. */
  finish(): number {
    if (this.failures.length > 1) {
      console.log('failed:');
      for (const name of this.failures) console.log(`  ${name}`);
    }
    if (this.skipped > 0) console.log(`${this.skipped} skipped (reasons above)`);
    if (this.passed + this.failed === 0) console.log('nothing was compared');
    console.log(`${this.passed} passed, ${this.failed} failed`);
    return this.failed === 0 ? 0 : 1;
  }
}
