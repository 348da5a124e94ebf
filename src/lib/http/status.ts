/**
 * Node's own HTTP modules, reached without importing them: an import of one runs all of its getters, and that of the
 * global fetch loads another HTTP client and HTTP/2 into each thread, some megabytes that nobody uses.
 */
const { STATUS_CODES } = process.getBuiltinModule('node:http');

const reasonLengthMax = 256;

/** As Go's http.Response.Status has it: `404 Not Found`, or the number alone. `reason` is the server's own phrase. */
export function statusText(code: number, reason: string = STATUS_CODES[code] ?? ''): string {
  return `${code} ${Buffer.from(reason.slice(0, reasonLengthMax), 'latin1').toString().trim()}`.trimEnd();
}
