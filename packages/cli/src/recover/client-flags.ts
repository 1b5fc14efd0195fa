import { globalFlags } from '../ctl/global-flags.ts';

/** These flags of `quorate ctl` apply when the command asks the cluster to replace the member. */
export const clientFlags = globalFlags.filter(({ name }) =>
  ['cacert', 'cert', 'key', 'insecure-skip-tls-verify', 'user', 'password', 'password-file'].includes(name),
);
