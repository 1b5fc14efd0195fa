import { listed } from '@quorate/text-formats';
import { type Finding, type Result, type Step, step } from '../finding.ts';
import type { OpenPort } from '../observations.ts';
import { enableAuthStep } from './auth-off.ts';
import { type Context, skippedFor } from './context.ts';

const tlsText = 'See docs/production.md#from-http-to-https.';

/** Reports the ports at which a member has served the doctor without a certificate and without a user. */
export function checkOpenPorts(context: Context): Result[] {
  const { observations, view } = context;
  const { open = [], untested = [] } = observations.ports ?? {};
  const findingFor = (port: OpenPort['port'], danger: string, ...steps: Step[]): Finding[] => {
    const found = open.filter((each) => each.port === port);
    if (found.length === 0) return [];
    const members = found.map(({ memberId }) => memberId);
    const urls = listed(found.map(({ url }) => url).sort());
    const summary = `Everyone who reaches ${urls} ${danger}.`;
    const local = step(
      `If only its own machine uses ${view.namesOf(members)}, put 127.0.0.1 into --listen-${port}-urls.`,
    );
    return [{ code: `${port}-port-open`, severity: 'warning', summary, members, steps: [...steps, local] }];
  };
  return [
    ...findingFor(
      'client',
      'can read and change all keys, without a certificate or a password',
      step(`Serve only https to clients, with --client-cert-auth and --trusted-ca-file. ${tlsText}`),
      enableAuthStep(context, 'Or give each client a user.'),
    ),
    ...findingFor(
      'peer',
      'can act as a member without a certificate, and so read and change all keys. Users and roles do not apply there',
      step(`Use https peer URLs, with --peer-client-cert-auth and --peer-trusted-ca-file. ${tlsText}`),
    ),
    ...skippedFor(context, 'open-ports', untested),
  ];
}
