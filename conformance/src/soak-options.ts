// The flags that only the suites `autopilot-soak`, `leader-soak`, `backup-soak` and `replica` have.
const numberFlag = (value: number, help: string) =>
  ({ type: 'string', default: `${value}`, argument: 'n', help: `${help} (default ${value})` }) as const;
const pathFlag = (help: string) => ({ type: 'string', argument: 'path', help }) as const;

export const soakFlags = {
  'fault-seconds': numberFlag(180, 'autopilot-soak: time between two faults'),
  'live-megabytes': numberFlag(80, 'autopilot-soak, leader-soak: size of the data'),
  'quota-megabytes': numberFlag(200, 'autopilot-soak: quota of a member'),
  quotas: numberFlag(50, 'autopilot-soak: writes n times the quota within --minutes, or within an hour'),
  etcd: pathFlag('autopilot-soak: runs this program instead, and tells when its cluster stops'),
  server: pathFlag('backup-soak, backup-kubernetes: backs up this program instead of the server under test'),
  seconds: numberFlag(30, 'backup-soak: duration of the faults; each fault happens at least once'),
  revisions: numberFlag(100, 'backup-soak: random revisions to restore'),
  seaweedfs: pathFlag('backup-soak: saves to the S3 server of this weed program instead of a directory'),
  encrypt: { type: 'boolean', argument: '', help: 'backup-soak: encrypts the backup' },
  megabytes: numberFlag(1000, 'replica: size of the large states; 0 leaves them out'),
  'only-sqlite': { type: 'boolean', argument: '', help: 'replica: the same as --filter sqlite' },
} as const;

export const soakUsage = Object.entries(soakFlags)
  .map(([name, { argument, help }]) => `  --${`${name} ${argument}`.padEnd(23)}${help}`)
  .join('\n');
