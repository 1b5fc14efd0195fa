// etcd's API has no fields for these reports of a Quorate member, so they travel as texts. Released members and tools
// exchange them, which makes their wording a part of the protocol. Only this file writes and reads that wording.

/** Returns the message with which a write limit rejects a write. */
export const writeLimitText = (name: string, resource: string, max: number): string =>
  `quorate: write limit "${name}" exceeded: ${resource}=${max}`;

/** Tells whether a write limit has rejected a write only for its rate, and will accept the write later. */
export const reportsWriteRate = (message: string): boolean =>
  /^quorate: write limit .* writes-per-second=[1-9]/.test(message);

/** The problem of a member whose disk is full. */
export const fullDiskProblem = 'the disk is full';

/** Returns the entry in `StatusResponse.errors` of a member that has a problem. */
export const memberProblemText = (state: 'unhealthy' | 'stalled', problem: string): string =>
  `quorate: the member is ${state}: ${problem}`;

/** Tells whether an entry in `StatusResponse.errors` says that the member is unhealthy or stalled. */
export const reportsMemberProblem = (text: string): boolean =>
  /^quorate: the member is (unhealthy|stalled):/.test(text);

/** Tells whether an entry in `StatusResponse.errors` says that the disk of the member is full. */
export const reportsFullDisk = (text: string): boolean =>
  text.startsWith('quorate: ') && text.includes(`: ${fullDiskProblem}`, 'quorate: '.length);
