import { readdirSync } from 'node:fs';
import { readUsage } from '@quorate/bench/process-usage';
import { run } from '@quorate/harness';
import type { Service } from './installed-site.ts';

const growthMax = 1.1;
/** A small figure may also grow by this amount. */
const slack = 2;

/** Records the resources that the processes use in each quarter of a run. */
export class Levels {
  private readonly samples = new Map<string, number[][]>();

  async sample({ name, dataDir, child }: Service, quarter: number): Promise<void> {
    if (child.exit !== undefined) return;
    this.add(`MiB of memory of ${name}`, quarter, readUsage(child.pid).anonymousBytes / 2 ** 20);
    this.add(`descriptors of ${name}`, quarter, readdirSync(`/proc/${child.pid}/fd`).length);
    // `du` fails if a file is deleted meanwhile, but still prints the sum.
    this.add(`MiB on the disk of ${name}`, quarter, Number.parseInt((await run('du', ['-sm', dataDir])).stdout, 10));
  }

  add(figure: string, quarter: number, value: number): void {
    const quarters = this.samples.get(figure) ?? [[], [], [], []];
    this.samples.set(figure, quarters);
    quarters[quarter]?.push(value);
  }

  /**
   * Returns a line with the means for each figure. A figure is level if it does not grow in the second half. The line
   * of a figure that grows also has the samples of that half, which tell a leak from one large process.
   */
  summarize(): { readonly line: string; readonly isLevel: boolean }[] {
    return [...this.samples].map(([figure, quarters]) => {
      // A member's memory is on one of two levels after each restart, and a median would jump between them.
      const means = quarters.map((values) => Math.round(values.reduce((sum, value) => sum + value, 0) / values.length));
      const [, , third = Number.NaN, fourth = Number.NaN] = means;
      const line = `${figure}: ${means.join(', ')}`;
      if (fourth <= growthMax * third + slack) return { line, isLevel: true };
      const samples = quarters.slice(2).map((values) => values.map(Math.round).join(' '));
      return { line: `${line} (samples: ${samples.join(' | ')})`, isLevel: false };
    });
  }
}
