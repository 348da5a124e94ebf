/** A node of 0.8.0 lists a worker that did not respond as `unknown` among its skipped targets. */
export const isReport = (entry: unknown): boolean => entry !== 'unknown';
