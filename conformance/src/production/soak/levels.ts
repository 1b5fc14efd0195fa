import { readdirSync } from 'node:fs';
import { percentile } from '@quorate/bench/paced-calls';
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

  /** Returns a line with the medians for each figure. A figure is level if it does not grow in the second half. */
  summarize(): { readonly line: string; readonly isLevel: boolean }[] {
    return [...this.samples].map(([figure, quarters]) => {
      const medians = quarters.map((values) => Math.round(percentile(values, 0.5)));
      const [, , third = Number.NaN, fourth = Number.NaN] = medians;
      return { line: `${figure}: ${medians.join(', ')}`, isLevel: fourth <= growthMax * third + slack };
    });
  }
}
