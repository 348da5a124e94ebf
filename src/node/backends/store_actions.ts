/** What the admin operations share. */
import { CodedError, errorText } from '../../lib/base/index.ts';

export const adminDeadlineMs = 600_000;

export function assertAdminAllowed(isAllowed: boolean): void {
  if (!isAllowed)
    throw new CodedError('unavailable', 'admin APIs disabled; start the node with --web.enable-admin-api');
}

/** `failures` has the errors by node. `down` are nodes that were needed, but not called. */
export function throwFailed(
  failures: Iterable<[string, unknown]>,
  { what = 'failed on some nodes', down = [] }: { what?: string; down?: readonly string[] } = {},
): void {
  const texts = down.map((id) => `node ${id} is down`);
  for (const [id, error] of failures) {
    // An invalid request fails the same way on every node.
    if (error instanceof CodedError && error.code === 'bad_data') throw error;
    texts.push(`node ${id}: ${errorText(error)}`);
  }
  if (texts.length > 0) throw new CodedError('unavailable', `${what}: ${texts.join('; ')}`);
}
