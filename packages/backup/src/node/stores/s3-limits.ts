export interface S3Limits {
  /** Limits each silence of the server. */
  readonly timeoutMs: number;
  /** Replaces `timeoutMs` while the server joins the parts of an upload. */
  readonly completeTimeoutMs: number;
  readonly attemptsMax: number;
  /** Applies to reads and multipart uploads. */
  readonly patientAttemptsMax: number;
  readonly firstDelayMs: number;
  /** The size of the first parts of an upload. S3 demands at least 5 MiB. */
  readonly partBytes: number;
  readonly concurrentRemovesMax: number;
}

/** The delays add up to less than a second for an ordinary request, and to between 13 and 26 s for a patient one. */
export const defaultS3Limits: S3Limits = {
  timeoutMs: 15_000,
  completeTimeoutMs: 120_000,
  attemptsMax: 4,
  patientAttemptsMax: 10,
  firstDelayMs: 100,
  partBytes: 8 * 1024 * 1024,
  concurrentRemovesMax: 8,
};
