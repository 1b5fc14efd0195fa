import type { MemberCertificate } from '@quorate/api';
import { expiryWarningMs } from '@quorate/base';
import { formatTime, listed } from '@quorate/text-formats';
import { counted, type Finding, groupsOf, step } from '../finding.ts';
import { type Certificate, metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;
const unusedWarningMs = 30 * dayMs;

const renewText = 'If "quorate cert" has made the files, run "quorate cert renew".';
const userText = `Give that client a new certificate, and let it connect again. ${renewText} Then copy the user's folder.`;
const authorityText = 'Renew the authority, and give its certificate to all members and clients.';

const timeText = (ms: number): string => `${formatTime(ms).slice(0, 16).replace('T', ' ')} UTC`;
const subjectText = (subject: string): string => (subject === '' ? '' : ` (${subject})`);

/** Checks the certificates of the doctor's own handshakes, and those that Quorate members report. */
export function checkCertificates(context: Context): Finding[] {
  return [...checkHandshakes(context), ...checkReported(context)];
}

function endText(notAfterMs: number, nowMs: number): string {
  const leftMs = notAfterMs - nowMs;
  if (leftMs < 0) return `has expired on ${timeText(notAfterMs)}`;
  const [unitMs, unit] =
    leftMs >= 2 * dayMs ? [dayMs, 'day'] : leftMs >= 2 * hourMs ? [hourMs, 'hour'] : [minuteMs, 'minute'];
  const left = leftMs < minuteMs ? 'less than a minute' : counted(Math.floor(leftMs / unitMs), unit);
  return `expires in ${left}, on ${timeText(notAfterMs)}`;
}

const expiring = { code: 'certificate-expiring', severity: 'warning' } as const;
const invalid = { code: 'certificate-invalid', severity: 'critical' } as const;

function checkHandshakes({ observations: { certificates, nowMs }, view }: Context): Finding[] {
  const keyOf = ({ endpoint, subject, notAfterMs }: Certificate) =>
    `${endpoint === undefined} ${notAfterMs} ${subject}`;
  return groupsOf(certificates, keyOf).flatMap((group): Finding[] => {
    const [{ endpoint, subject, isIssuer, notBeforeMs, notAfterMs }] = group;
    const endpoints = group.flatMap((one) => one.endpoint ?? []);
    const owner = endpoint === undefined ? 'this client' : listed(endpoints);
    const title = `The certificate of ${isIssuer ? 'the authority of ' : ''}${owner}${subjectText(subject)}`;
    const members = view.responders.filter((one) => endpoints.includes(one.endpoint)).map(({ now }) => now.id);
    if (nowMs < notBeforeMs) {
      const summary = `${title} is not valid before ${timeText(notBeforeMs)}.`;
      return [{ ...invalid, summary, members, steps: [step('Check the clocks of this machine and of the issuer.')] }];
    }
    if (nowMs < expiryWarningMs(group[0])) return [];
    const summary = `${title} ${endText(notAfterMs, nowMs)}.`;
    return [{ ...(nowMs > notAfterMs ? invalid : expiring), summary, members, steps: [step(renewalText(group[0]))] }];
  });
}

function renewalText({ endpoint, isIssuer }: Certificate): string {
  if (isIssuer) return authorityText;
  if (endpoint === undefined) return `Replace the files of --cert and --key. ${renewText}`;
  return `Replace the files of --cert-file and --key-file; members load them without a restart. Check the peer certificates too. ${renewText}`;
}

function checkReported({ observations: { certificates: seen, nowMs }, view }: Context): Finding[] {
  const reported = view.responders.flatMap(({ endpoint, now }) => {
    const isSeen = ({ use, subject, notAfterMs }: MemberCertificate) =>
      ['client', 'client-ca', 'user'].includes(use) &&
      seen.some(
        (one) =>
          one.endpoint === (use === 'user' ? undefined : endpoint) &&
          one.subject === subject &&
          one.notAfterMs === notAfterMs,
      );
    return (metricsOf(now)?.certificates ?? []).filter((one) => !isSeen(one)).map((one) => ({ ...one, id: now.id }));
  });
  const due = reported.filter(({ warningMs, notAfterMs }) => nowMs >= (warningMs ?? notAfterMs - unusedWarningMs));
  const keyOf = ({ use, subject, notAfterMs, warningMs }: MemberCertificate) =>
    `${use} ${notAfterMs} ${warningMs} ${subject}`;
  return groupsOf(due, keyOf).map((group): Finding => {
    const [{ use, subject, notAfterMs, warningMs }] = group;
    const members = [...new Set(group.map(({ id }) => id))];
    if (use === 'user') {
      const summary = `The certificate of a client${subjectText(subject)} ${endText(notAfterMs, nowMs)}.`;
      return { ...expiring, summary, members, steps: [step(userText)] };
    }
    const [side, kind] = use.split('-');
    const isUnused = warningMs === undefined;
    const title = kind === 'ca' ? `${isUnused ? 'An unused' : 'The'} CA for ${side}s` : `The ${side} certificate`;
    const summary = `${title} of ${view.namesOf(members)}${subjectText(subject)} ${endText(notAfterMs, nowMs)}.`;
    const details = group.map(({ id, file }) => `${view.nameOf(id)}: ${file}`);
    const steps = [{ ...step(adviceFor(kind, isUnused)), details }];
    if (isUnused) return { ...expiring, severity: 'note', summary, members, steps };
    // No member verifies the certificates that its peers have made for themselves.
    return { ...(nowMs > notAfterMs && use !== 'peer-auto' ? invalid : expiring), summary, members, steps };
  });
}

function adviceFor(kind: string | undefined, isUnused: boolean): string {
  if (isUnused) return 'If no client or member still has a certificate of this CA, remove the CA from these files.';
  if (kind === 'ca') return `${authorityText} Members load these files without a restart.`;
  if (kind === 'auto') return 'Delete these files and restart one member at a time. It then makes a new certificate.';
  return `Replace these files and their keys; members load them without a restart. ${renewText}`;
}
