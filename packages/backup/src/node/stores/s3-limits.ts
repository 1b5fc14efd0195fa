export interface S3Limits {
  /** Limits each silence of the server. */
  readonly timeoutMs: number;
  /** A request waits one more timeout for this many sent bytes, because a proxy may forward them slowly. */
  readonly bytesPerTimeout: number;
  /** Replaces `timeoutMs` while the store opens and asks whether this machine is an instance of EC2. */
  readonly probeTimeoutMs: number;
  /** Limits the time that the AWS SDK may take to get credentials. */
  readonly credentialsTimeoutMs: number;
  /** Replaces `timeoutMs` while the server joins the parts of an upload. */
  readonly completeTimeoutMs: number;
  readonly attemptsMax: number;
  /** Applies to reads and multipart uploads. */
  readonly patientAttemptsMax: number;
  readonly firstDelayMs: number;
  /** All parts but the last have this size, as R2 demands. An upload has up to 10,000, and holds two in memory. */
  readonly partBytes: number;
  readonly concurrentRemovesMax: number;
}

/** The delays add up to less than a second for an ordinary request, and to between 13 and 26 s for a patient one. */
export const defaultS3Limits: S3Limits = {
  timeoutMs: 15_000,
  bytesPerTimeout: 256 * 1024,
  probeTimeoutMs: 1000,
  credentialsTimeoutMs: 120_000,
  completeTimeoutMs: 120_000,
  attemptsMax: 4,
  patientAttemptsMax: 10,
  firstDelayMs: 100,
  partBytes: 11 * 1024 * 1024,
  concurrentRemovesMax: 8,
};
