// Compares the failures of the released programs with the exceptions.

/**
 * @typedef {object} Failure
 * @property {string} release the oldest release that has this form of the program
 * @property {string} path of the program in that release. A block has the path of its page and its number
 * @property {string} name of the test. For an error of the compiler it is the line of code, and else `run`
 * @property {string} details
 */

/** @typedef {Omit<Failure, 'details'> & { wrongResult: string }} Exception */

/** @param {Omit<Failure, 'details'>} failure */
const titleOf = ({ release, path, name }) => `${release} ${path}: ${name}`;

/**
 * Returns a text for each failure without an exception, and for each exception without a failure.
 * @param {readonly Failure[]} failures
 * @param {readonly Exception[]} exceptions
 * @param {readonly { release: string, path: string }[]} leftOut the programs that qualify but have not run
 */
export function problemsOf(failures, exceptions, leftOut) {
  const [failed, excused] = [new Set(failures.map(titleOf)), new Set(exceptions.map(titleOf))];
  const isLeftOut = (/** @type {Exception} */ { release, path }) =>
    leftOut.some((program) => program.release === release && program.path === path);
  return [
    ...failures
      .filter((failure) => !excused.has(titleOf(failure)))
      .map((failure) => `FAIL  ${titleOf(failure)}\n${failure.details.trimEnd().replace(/^/gm, '    ')}`),
    ...exceptions
      .filter((exception) => !failed.has(titleOf(exception)) && !isLeftOut(exception))
      .map((exception) => `NEEDLESS EXCEPTION  ${titleOf(exception)}`),
  ];
}
