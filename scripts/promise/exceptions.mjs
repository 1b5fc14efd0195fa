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
  {
    release: '4616e076',
    path: 'packages/client/src/silent-losses.test.ts',
    name: 'update stores neither the output of a transform nor a value without its unknown fields',
    wrongResult: 'update refused to create a missing key in its stored form, which 928fac0a stores as put does.',
  },
  {
    release: '4616e076',
    path: 'packages/client/src/keys/update-rule.test.ts',
    name: 'an update stores what the function has returned, with the unknown fields of each object, or nothing',
    wrongResult:
      'Symbols on the values of the only call made comparisons wrong. The function of this test draws another edit in each call, and expects that an equal copy loses its unknown fields.',
  },
  {
    release: '4616e076',
    path: 'packages/server/src/start/embedded-guest.nightly.test.ts',
    name: 'a program continues when its member fails',
    wrongResult: 'A program without onFatal ran on with a dead member, while 928fac0a ends it.',
  },
  {
    release: '4616e076',
    path: 'packages/bbolt/src/checksums.test.ts',
    name: 'a checksum file without parities stays valid, and gets them from the pages',
    wrongResult:
      'A database refused a flipped bit that 928fac0a restores. The test also expects that the checksum file ends without the confirmation of its last record.',
  },
];
