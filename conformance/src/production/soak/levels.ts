import { readdirSync } from 'node:fs';
import { percentile } from '@quorate/bench/paced-calls';
import { readUsage } from '@quorate/bench/process-usage';
import { run } from '@quorate/harness';
import type { Service } from './installed-site.ts';

const growthMax = 1.1;
/** A small figure may also grow by this amount. */
const slack = 2;

type Average = (values: number[]) => number;

/** Disk space has peaks, such as a new snapshot beside an expired one. */
const median: Average = (values) => percentile(values, 0.5);
/** A member's memory is on one of two levels after each restart, and a median would jump between them. */
export const mean: Average = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;

/** Records the resources that the processes use in each quarter of a run. */
export class Levels {
  private readonly figures = new Map<string, { readonly quarters: number[][]; readonly average: Average }>();

  async sample({ name, dataDir, child }: Service, quarter: number): Promise<void> {
    if (child.exit !== undefined) return;
    this.add(`MiB of memory of ${name}`, quarter, readUsage(child.pid).anonymousBytes / 2 ** 20, mean);
    this.add(`descriptors of ${name}`, quarter, readdirSync(`/proc/${child.pid}/fd`).length);
    // `du` fails if a file is deleted meanwhile, but still prints the sum.
    this.add(`MiB on the disk of ${name}`, quarter, Number.parseInt((await run('du', ['-sm', dataDir])).stdout, 10));
  }

  add(name: string, quarter: number, value: number, average = median): void {
    const figure = this.figures.get(name) ?? { quarters: [[], [], [], []], average };
    this.figures.set(name, figure);
    figure.quarters[quarter]?.push(value);
  }

  /**
   * Returns a line with the averages for each figure. A figure is level if it does not grow in the second half. The
   * line of a figure that grows also has the samples of that half, which tell a leak from one large process.
   */
  summarize(): { readonly line: string; readonly isLevel: boolean }[] {
    return [...this.figures].map(([name, { quarters, average }]) => {
      const averages = quarters.map((values) => Math.round(average(values)));
      const [, , third = Number.NaN, fourth = Number.NaN] = averages;
      const line = `${name}: ${averages.join(', ')}`;
      if (fourth <= growthMax * third + slack) return { line, isLevel: true };
      const samples = quarters.slice(2).map((values) => values.map(Math.round).join(' '));
      return { line: `${line} (samples: ${samples.join(' | ')})`, isLevel: false };
    });
  }
}
