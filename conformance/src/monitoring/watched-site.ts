import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { BackupJob } from '@quorate/bench/backup-job';
import { freePort, waitUntil } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import { BackupSite } from '../backup/backup-site.ts';
import { waitFor } from '../support/wait-for.ts';
import { CertificateAuthority, type LeafFiles, type LeafOptions } from '../tls/certificates.ts';
import { Prometheus } from './prometheus.ts';

const alertTimeoutMs = 3 * TIMEOUT_MS;
const pollMs = 250;

/** The members and the backup of one scenario, with a Prometheus that watches them. */
export class WatchedSite extends BackupSite {
  private started: Prometheus | undefined;
  private readonly expected = new Set(['QuorateMemberBusy']);
  private readonly onFired: (name: string, description: string) => void;

  constructor(directory: string, onFired: WatchedSite['onFired']) {
    super(directory);
    this.onFired = onFired;
  }

  get prometheus(): Prometheus {
    return this.started ?? assert.fail('Prometheus has not started');
  }

  /** Starts Prometheus for all machines of the site. The names of the jobs contain neither `etcd` nor `quorate`. */
  async watch(backup?: BackupJob, { isFast = true } = {}): Promise<void> {
    const members = this.prepared.map(({ endpoint }) => endpoint);
    const jobs = { members, ...(backup && { saver: [backup.metricsAddress] }) };
    this.started = await Prometheus.start(join(this.directory, 'prometheus'), jobs, isFast);
  }

  /** Writes a new certificate for the machine, or replaces it. */
  async writeCertificate({ name }: Machine, lifetime?: LeafOptions['lifetime']): Promise<LeafFiles> {
    return (await CertificateAuthority.create(this.directory, `${name}-ca`)).issue(name, { lifetime });
  }

  /** Returns the flags for a further client port with TLS. */
  async tlsFlags(machine: Machine, lifetime?: LeafOptions['lifetime']): Promise<string[]> {
    const { cert, key } = await this.writeCertificate(machine, lifetime);
    const urls = `--listen-client-urls=http://${machine.endpoint},https://127.0.0.1:${await freePort()}`;
    return [urls, `--cert-file=${cert}`, `--key-file=${key}`];
  }

  /** Causes a fault, and waits until an alert with these labels fires. The alert must not fire before. */
  async expectAlert(name: string, labels: Readonly<Record<string, string>>, fault?: () => unknown): Promise<void> {
    const find = async () =>
      (await this.prometheus.alerts()).find(
        (alert) =>
          alert.state === 'firing' &&
          Object.entries({ alertname: name, ...labels }).every(([label, value]) => alert.labels[label] === value),
      );
    if (fault !== undefined) assert.equal(await find(), undefined, `${name} fires before its fault`);
    await fault?.();
    const { description = '' } = (await waitFor(name, alertTimeoutMs, find, pollMs)).annotations;
    // A label that the alert lacks leaves a gap in the text.
    assert.doesNotMatch(description, /^ | [ .,]|<no value>|error expanding/);
    this.expected.add(name);
    this.onFired(name, description);
  }

  /** Waits until the alert has ended. */
  expectEnd(name: string): Promise<void> {
    const hasEnded = async () => (await this.prometheus.alerts()).every(({ labels }) => labels.alertname !== name);
    return waitUntil(`the end of ${name}`, alertTimeoutMs, hasEnded, pollMs);
  }

  /** Checks that no alert has blamed another part. Beside other scenarios, any member can really be busy. */
  async expectNoOthers(...allowed: readonly string[]): Promise<void> {
    const others = (await this.prometheus.fired()).filter(
      (name) => !this.expected.has(name) && !allowed.includes(name),
    );
    assert.deepEqual(others, [], `unexpected alerts have fired: ${others}`);
  }

  override async close(): Promise<void> {
    await this.started?.child.stop('SIGKILL');
    await super.close();
  }
}
