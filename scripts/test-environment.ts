// No test leaves the machine, and Node.js would load extra authorities at each of the many starts. The
// user's settings for etcd and its tools would change the members and commands of the tests.
import { join } from 'node:path';

const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(NODE_EXTRA_CA_CERTS$|AWS_|ETCD(CTL)?_)/.test(name),
);

/**
 * The variables of a process that runs tests. A backup without keys would ask the metadata service of a cloud for the
 * role of this machine.
 */
export const testEnvironment: NodeJS.ProcessEnv = {
  ...Object.fromEntries(inherited),
  AWS_EC2_METADATA_DISABLED: 'true',
  // The cache keeps the sources without their types, for all processes that the tests start.
  NODE_COMPILE_CACHE: join(import.meta.dirname, '../.build/compile-cache'),
};
