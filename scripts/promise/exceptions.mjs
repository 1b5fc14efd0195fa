// The tests and blocks of the releases that may fail, because they expect a wrong result that has been corrected. A
// refusal is no correction of a right result. Where two releases disagree, the older one is right unless its result was
// wrong. Copy `release`, `path` and `name` from the line `FAIL` of the check.

/** @type {readonly import('./verdict.mjs').Exception[]} */
export const exceptions = [
  {
    release: '928fac0a',
    path: 'packages/server/src/start/initial-auth.long.test.ts',
    name: 'a cluster that has served stays open, even without keys and if the flag is on a member that starts late',
    wrongResult: 'A founder with --initial-auth served anonymous clients if the other founders had started first.',
  },
  {
    release: '928fac0a',
    path: 'packages/server/src/start/initial-auth.long.test.ts',
    name: 'without a password file, root cannot log in with an empty password',
    wrongResult:
      'A member enabled authentication although root had neither a password nor a way to show a certificate.',
  },
];
