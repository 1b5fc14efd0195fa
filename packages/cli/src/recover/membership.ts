import { type ErrorSymbol, services } from '@quorate/api';
import { sleep } from '@quorate/base/node';
import { EtcdError } from '@quorate/client';
import type { RecoverySteps } from '@quorate/recovery';
import type { MemberConfig } from 'quorate/config';
import { ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import { FlagValues } from '../command-line/flag.ts';
import { variableOf } from '../ctl/environment.ts';
import { globalFlags } from '../ctl/global-flags.ts';
import { withSession } from '../ctl/session.ts';
import { clientFlags } from './client-flags.ts';

/** A cluster refuses changes of its members for five seconds after a member has connected. */
const passingSymbols: readonly (ErrorSymbol | undefined)[] = ['ErrGRPCUnhealthy', 'ErrGRPCMemberNotEnoughStarted'];
const patienceMs = 15_000;
const pauseMs = 250;
const credentialSymbols: readonly (ErrorSymbol | undefined)[] = [
  'ErrGRPCUserEmpty',
  'ErrGRPCUserNotFound',
  'ErrGRPCPermissionDenied',
];

/** Connects as `quorate ctl` does. The member's own certificates are the default for TLS. */
export function withMembership(invocation: Invocation, config: MemberConfig): RecoverySteps['withMembership'] {
  return async ({ clusterId, clientUrls }, use) => {
    const given = invocation.flags;
    const endpoints = given.isSet('endpoints') ? given.list('endpoints') : clientUrls;
    const { ETCDCTL_ENDPOINTS: _, ...env } = invocation.program.env;
    const flags = new FlagValues(globalFlags);
    flags.set('endpoints', endpoints.join(','));
    for (const { name } of clientFlags) if (given.isSet(name)) flags.set(name, given.text(name));
    const isGiven = (name: string) => flags.isSet(name) || (env[variableOf({ name })] ?? '') !== '';
    const { trustedCaFile, certFile, keyFile, clientCertFile, clientKeyFile, clientCertAuth, autoTls } =
      config.clientTls;
    const defaults = {
      cacert: trustedCaFile,
      'insecure-skip-tls-verify': autoTls ? 'true' : '',
      ...((clientCertAuth || trustedCaFile !== '') &&
        !isGiven('cert') && { cert: clientCertFile || certFile, key: clientKeyFile || keyFile }),
    };
    if (endpoints.some((url) => /^(https|unixs):/.test(url)))
      for (const [name, value] of Object.entries(defaults)) if (value && !isGiven(name)) flags.set(name, value);
    await withSession({ ...invocation, program: { ...invocation.program, env }, flags }, async ({ client }) => {
      const { header } = await patiently(() =>
        client.call(services.Cluster.methods.MemberList, { linearizable: false }),
      );
      if (header?.clusterId !== clusterId)
        throw new ExitError(exitCodes.failure, `another cluster responds at ${endpoints}: set --endpoints`);
      await use({
        remove: (id) => patiently(() => client.cluster.remove(id)),
        add: (peerUrls, isLearner) => patiently(() => client.cluster.add(peerUrls, { isLearner })),
      });
    });
  };
}

async function patiently<Result>(call: () => Promise<Result>): Promise<Result> {
  const endMs = performance.now() + patienceMs;
  for (; ; await sleep(pauseMs)) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      const fail = (advice: string) =>
        new ExitError(exitCodes.failure, `${error.message}. ${advice}`, { cause: error });
      if (credentialSymbols.includes(error.symbol)) throw fail('Repeat the command with --user=root');
      if (!passingSymbols.includes(error.symbol)) throw error;
      if (performance.now() > endMs) throw fail('Start or remove the members that are down, and repeat the command');
    }
  }
}
