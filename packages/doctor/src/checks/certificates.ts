import { formatTime, listed } from '@quorate/text-formats';
import { counted, type Finding, groupsOf, step } from '../finding.ts';
import type { Certificate } from '../observations.ts';
import type { Context } from './context.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
const warningMsMax = 30 * dayMs;
/** Programs renew short-lived certificates before this share of their lifetime is left. */
const warningShare = 0.2;

const timeText = (ms: number): string => `${formatTime(ms).slice(0, 16).replace('T', ' ')} UTC`;

export function checkCertificates({ observations: { certificates, nowMs }, view }: Context): Finding[] {
  const keyOf = ({ endpoint, subject, notAfterMs }: Certificate) =>
    `${endpoint === undefined} ${notAfterMs} ${subject}`;
  return groupsOf(certificates, keyOf).flatMap((group): Finding[] => {
    const [{ endpoint, subject, isIssuer, notBeforeMs, notAfterMs }] = group;
    const endpoints = group.flatMap((one) => one.endpoint ?? []);
    const owner = endpoint === undefined ? 'this client' : listed(endpoints);
    const title = `The certificate of ${isIssuer ? 'the authority of ' : ''}${owner}${subject === '' ? '' : ` (${subject})`}`;
    const members = view.responders.filter((one) => endpoints.includes(one.endpoint)).map(({ now }) => now.id);
    const steps = [step(renewalText(group[0]))];
    const invalid = { code: 'certificate-invalid', severity: 'critical', members } as const;
    const leftMs = notAfterMs - nowMs;
    if (leftMs < 0) return [{ ...invalid, summary: `${title} has expired on ${timeText(notAfterMs)}.`, steps }];
    if (nowMs < notBeforeMs) {
      const summary = `${title} is not valid before ${timeText(notBeforeMs)}.`;
      return [{ ...invalid, summary, steps: [step('Check the clocks of this machine and of the issuer.')] }];
    }
    if (leftMs > Math.min(warningMsMax, warningShare * (notAfterMs - notBeforeMs))) return [];
    const left =
      leftMs < 2 * dayMs ? counted(Math.floor(leftMs / hourMs), 'hour') : counted(Math.floor(leftMs / dayMs), 'day');
    const summary = `${title} expires in ${left}, on ${timeText(notAfterMs)}.`;
    return [{ code: 'certificate-expiring', severity: 'warning', summary, members, steps }];
  });
}

function renewalText({ endpoint, isIssuer }: Certificate): string {
  if (isIssuer) return 'Renew the authority, and give its certificate to all members and clients.';
  if (endpoint === undefined) return 'Replace the files of --cert and --key.';
  return 'Replace the files of --cert-file and --key-file; members load them without a restart. Check the peer certificates too.';
}
