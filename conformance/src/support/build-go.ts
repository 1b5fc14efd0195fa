import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { conformanceDir, missingPrograms, onPath } from '@quorate/harness';
import type { Report } from './report.ts';

/** Builds the named Go programs, or the default programs, unless they are up to date. Returns whether that worked. */
export function buildPrograms(...names: string[]): boolean {
  const script = join(conformanceDir, 'scripts', 'build-go.ts');
  return spawnSync(process.execPath, [script, ...names], { stdio: 'inherit' }).status === 0;
}

/**
 * Builds the missing Go programs when Go is installed, and reports it. Suites that need a missing program are skipped.
 */
export function buildMissingPrograms(report: Report): void {
  const missing = missingPrograms();
  if (missing.length === 0) return;
  const names = missing.join(', ');
  if (onPath('go') === undefined) {
    report.note(
      `${names}: not built, and Go is not on the PATH. The suites that need them are skipped. Install Go 1.27 or later ` +
        '(https://go.dev/dl/) and run this command again, or: npm run build-go -w @quorate/conformance',
    );
    return;
  }
  report.note(`${names}: not built yet; building them with Go (once, one or two minutes)`);
  if (!buildPrograms()) {
    report.note(
      'the build failed, so the suites that need these programs are skipped. To build again: npm run build-go -w @quorate/conformance',
    );
  }
}
