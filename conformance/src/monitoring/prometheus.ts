import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child, freePort, repositoryDir, waitUntil } from '@quorate/harness';
import { stringify } from 'yaml';
import { TIMEOUT_MS } from '../autopilot/machine.ts';

export const rulesPath = join(repositoryDir, 'deploy', 'monitoring', 'alerts.yml');

export interface Alert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly state: 'pending' | 'firing';
}

interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [seconds: number, value: string];
}

/** The addresses of the targets by the name of their job. */
export type Jobs = Readonly<Record<string, readonly string[]>>;

/** Turns each minute of a `for` and of a range into three seconds. */
const shortened = (rules: string): string =>
  rules.replace(/(for: |\[)(\d+)m\b/g, (_, before: string, minutes: string) => `${before}${3 * Number(minutes)}s`);

/** A real Prometheus with the rules of `deploy`. */
export class Prometheus {
  readonly child: Child;
  private readonly url: string;
  private readonly directory: string;

  private constructor(directory: string, port: number, jobs: Jobs, isFast: boolean) {
    this.url = `http://127.0.0.1:${port}`;
    this.directory = directory;
    mkdirSync(directory);
    const rules = readFileSync(rulesPath, 'utf8');
    writeFileSync(join(directory, 'alerts.yml'), isFast ? shortened(rules) : rules);
    this.setJobs(jobs);
    const interval = isFast ? '2s' : '5s';
    const config = {
      global: { scrape_interval: interval, evaluation_interval: interval },
      rule_files: ['alerts.yml'],
      scrape_configs: [{ job_name: 'all', file_sd_configs: [{ files: ['targets.yml'], refresh_interval: '1s' }] }],
    };
    writeFileSync(join(directory, 'prometheus.yml'), stringify(config));
    const flags = [
      '--config.file=prometheus.yml',
      '--storage.tsdb.path=data',
      `--web.listen-address=127.0.0.1:${port}`,
    ];
    this.child = new Child('prometheus', flags, { cwd: directory });
  }

  /** Resolves when Prometheus has scraped all targets. With `isFast`, it runs shortened rules. */
  static async start(directory: string, jobs: Jobs, isFast: boolean): Promise<Prometheus> {
    const prometheus = new Prometheus(directory, await freePort(), jobs, isFast);
    await prometheus.child.waitForLog(/Server is ready/);
    const count = Object.values(jobs).flat().length;
    await waitUntil('all targets', TIMEOUT_MS, async () => (await prometheus.query('up == 1')).length === count, 250);
    return prometheus;
  }

  setJobs(jobs: Jobs): void {
    const groups = Object.entries(jobs).map(([job, targets]) => ({ labels: { job }, targets }));
    writeFileSync(join(this.directory, 'targets.yml'), stringify(groups));
  }

  async query(query: string): Promise<Series[]> {
    return (await this.get<{ result: Series[] }>(`query?${new URLSearchParams({ query })}`)).result;
  }

  /** Waits until a query has no result. */
  whenEmpty(query: string): Promise<void> {
    return waitUntil(`the end of ${query}`, TIMEOUT_MS, async () => (await this.query(query)).length === 0, 250);
  }

  async alerts(): Promise<Alert[]> {
    return (await this.get<{ alerts: Alert[] }>('alerts')).alerts;
  }

  /** Returns the names of the alerts that have fired since the start. It fails if a rule has ever had an error. */
  async fired(): Promise<string[]> {
    assert.doesNotMatch(this.child.log, /Evaluating rule failed|Expanding alert template failed/);
    const series = await this.query('count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1d]))');
    return series.map(({ metric }) => metric.alertname as string).sort();
  }

  private async get<Data>(path: string): Promise<Data> {
    const { data, error } = (await (await fetch(`${this.url}/api/v1/${path}`)).json()) as {
      data: Data;
      error?: string;
    };
    assert.equal(error, undefined, decodeURIComponent(path));
    return data;
  }
}
