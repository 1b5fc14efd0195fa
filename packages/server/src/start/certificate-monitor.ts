import type { MemberCertificate } from '@quorate/api';
import { type Clock, expiryWarningMs, type Logger, PeriodicTask } from '@quorate/base';
import type { MetricsRegistry } from '@quorate/telemetry';
import { formatTime } from '@quorate/text-formats';
import type { InventoryEntry, TlsMaterial } from '@quorate/tls/node';

export interface CertificateMonitorDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
}

/** The TLS files of a member for its clients and for its peers. */
export type MemberTls = Readonly<Record<'client' | 'peer', TlsMaterial | undefined>>;

interface ListedCertificate extends InventoryEntry {
  /** The label of the metrics, such as `peer` or `client-ca`. */
  readonly use: string;
}

const expiryMetric = 'quorate_certificate_expiry_timestamp_seconds';
const warningMetric = 'quorate_certificate_warning_timestamp_seconds';
const unusedMetric = 'quorate_certificate_unused_ca_expiry_timestamp_seconds';
const userMetric = 'quorate_certificate_user_expiry_timestamp_seconds';

const checkIntervalMs = 60_000;
const expiredRepeatMs = 3_600_000;
const expiringRepeatMs = 24 * expiredRepeatMs;

/** Reports in the metrics when the certificates of a member expire, and warns in the log before they do. */
export class CertificateMonitor {
  private readonly deps: CertificateMonitorDeps;
  private readonly tls: MemberTls;
  private readonly task: PeriodicTask;
  /** The time of the last line for each current problem. */
  private loggedMs = new Map<string, number>();

  constructor(deps: CertificateMonitorDeps, tls: MemberTls) {
    this.deps = deps;
    this.tls = tls;
    this.task = new PeriodicTask(deps.clock, checkIntervalMs, () => this.check(), 'approximate');
    if (tls.client === undefined && tls.peer === undefined) return;
    this.warn();
    this.task.start();
    deps.metrics.onScrape(() => {
      this.updateMetrics();
      // A scrape does not wait for the disk, so the next scrape shows changed files.
      void this.refresh();
    });
  }

  close(): void {
    this.task.stop();
  }

  /** Returns undefined without TLS. */
  report(): MemberCertificate[] | undefined {
    const certificates = this.list().map((certificate) => {
      const { kind, use, file, subject, notAfterMs } = certificate;
      const warningMs = kind === 'unused-authority' ? undefined : expiryWarningMs(certificate);
      return { use, file, subject, notAfterMs, warningMs };
    });
    return certificates.length === 0 ? undefined : certificates;
  }

  private async check(): Promise<void> {
    await this.refresh();
    this.warn();
  }

  /** A member otherwise reads renewed files only at a handshake, and the connections of peers last for months. */
  private async refresh(): Promise<void> {
    await Promise.all([this.tls.client?.refresh(), this.tls.peer?.refresh()]);
  }

  private list(): ListedCertificate[] {
    const nowMs = this.deps.clock.wallMs();
    return Object.entries(this.tls).flatMap(([side, material]) => {
      const ownUse = material?.settings.autoTls === true ? `${side}-auto` : side;
      const entries = material?.listCertificates(nowMs) ?? [];
      const uses = { own: ownUse, user: 'user', authority: `${side}-ca`, 'unused-authority': `${side}-ca` };
      return entries.map((entry) => ({ ...entry, use: uses[entry.kind] }));
    });
  }

  private updateMetrics(): void {
    const { metrics } = this.deps;
    for (const name of [expiryMetric, warningMetric, unusedMetric, userMetric]) metrics.removeFamily(name);
    // Certificates with the same labels share a series, which shows the certificate that expires first.
    const certificates = this.report()?.sort((a, b) => b.notAfterMs - a.notAfterMs) ?? [];
    for (const { use, file, subject, notAfterMs, warningMs } of certificates) {
      if (use === 'user') {
        const userHelp = 'The time at which the certificate of a client expires that has missed its renewal.';
        metrics.gauge(userMetric, userHelp, { subject }).set(notAfterMs / 1_000);
        continue;
      }
      const labels = { use, file, subject };
      if (warningMs === undefined) {
        const unusedHelp = 'The time at which a trusted CA expires that the member and its recent clients do not use.';
        metrics.gauge(unusedMetric, unusedHelp, labels).set(notAfterMs / 1_000);
        continue;
      }
      const expiryHelp = 'The time at which a certificate or a CA that the member uses expires.';
      const warningHelp = 'The time from which the log and the doctor warn that a certificate or a CA expires.';
      metrics.gauge(expiryMetric, expiryHelp, labels).set(notAfterMs / 1_000);
      metrics.gauge(warningMetric, warningHelp, labels).set(warningMs / 1_000);
    }
  }

  private warn(): void {
    const nowMs = this.deps.clock.wallMs();
    const loggedMs = new Map<string, number>();
    for (const certificate of this.list().filter((each) => nowMs >= expiryWarningMs(each))) {
      const { kind, use, file, subject, notAfterMs } = certificate;
      const hasExpired = nowMs > notAfterMs;
      const key = JSON.stringify([certificate, hasExpired]);
      const repeatMs = kind === 'unused-authority' ? Infinity : hasExpired ? expiredRepeatMs : expiringRepeatMs;
      const lastMs = this.loggedMs.get(key);
      const isDue = lastMs === undefined || nowMs - lastMs >= repeatMs;
      loggedMs.set(key, isDue ? nowMs : lastMs);
      if (isDue) this.log(certificate, hasExpired, { use, file, subject, 'not-after': formatTime(notAfterMs) });
    }
    this.loggedMs = loggedMs;
  }

  private log({ kind, use }: ListedCertificate, hasExpired: boolean, fields: Readonly<Record<string, string>>): void {
    const { logger } = this.deps;
    if (kind === 'unused-authority') {
      const message = hasExpired ? 'an unused CA has expired' : 'an unused CA expires soon';
      logger.warn(message, { ...fields, advice: 'remove the CA from the file' });
      return;
    }
    if (kind === 'user') {
      const message = hasExpired
        ? 'the certificate of a client has expired'
        : 'the certificate of a client expires soon';
      logger.warn(message, { ...fields, advice: 'give the client a new one' });
      return;
    }
    const advice = use.endsWith('-auto')
      ? 'delete the file and restart the member'
      : 'replace the file, for example with "quorate cert renew"';
    if (hasExpired) logger.error('a TLS certificate has expired', { ...fields, advice });
    else logger.warn('a TLS certificate expires soon', { ...fields, advice });
  }
}
