import { globalFlags } from '../ctl/global-flags.ts';

const others: readonly string[] = ['write-out', 'hex', 'command-timeout', 'keepalive-timeout'];

/** The flags of `ctl` that describe the connection. They have the same variables. */
export const connectionFlags = globalFlags.filter(({ name }) => !others.includes(name));
