/**
 * The pages and headings that the messages, alerts and deployment files of the releases name, relative to `docs`.
 * Installed releases keep showing these links, so a page that moves leaves a pointer with the same anchors.
 */
export const releasedLinks = [
  'autopilot.md#monitoring',
  'backup-s3.md',
  'backup.md',
  'backup.md#check-the-backup',
  'backup.md#monitoring',
  'backup.md#run-the-job',
  'deployment.md',
  'disks.md',
  'disks.md#a-full-disk',
  'disks.md#a-page-that-nothing-can-repair',
  'disks.md#bad-disks-and-power-cuts',
  'disks.md#the-scrubber',
  'kubernetes.md',
  'limits.md#a-rejected-write',
  'limits.md#set-a-limit',
  'memory.md',
  'memory.md#how-much-a-member-needs',
  'operations.md#free-space',
  'operations.md#monitor',
  'production.md#renew-certificates',
  'recovery.md#separate-clusters',
  'recovery.md#two-histories',
  'reference/flags.md',
  'slow-members.md#a-disk-that-hangs',
  'slow-members.md#finding-the-slow-member',
  'spec/overload.md#refusals',
  'troubleshooting.md#disk-and-quota',
];
