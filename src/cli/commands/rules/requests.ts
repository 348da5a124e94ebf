/** The requests of the `torchring rules` commands. */
import type { NodeRequest } from '../../client/api_client.ts';

/** Whose documents a command means. */
export interface Owner {
  readonly tenant?: string | undefined;
  readonly team?: string | undefined;
}

export interface RuleFile extends Owner {
  readonly path: string;
  readonly text: string;
  readonly namespace?: string | undefined;
}

export interface ReplayedFile extends RuleFile {
  /** Milliseconds, as is `until`. */
  readonly since: number;
  readonly until: number;
}

export const ownerHeaders = ({ tenant, team }: Owner): Record<string, string> => ({
  ...(tenant !== undefined && { 'x-scope-orgid': tenant }),
  ...(team !== undefined && { 'x-torchring-team': team }),
});

export function replayRequest(
  task: 'preview' | 'backfill',
  file: ReplayedFile,
  rule?: number,
): Pick<NodeRequest, 'path' | 'headers'> & { method: 'POST'; body: Uint8Array } {
  const form = new URLSearchParams({
    rules: file.text,
    file: file.path,
    namespace: file.namespace ?? '',
    start: new Date(file.since).toISOString(),
    end: new Date(file.until).toISOString(),
    rule: String(rule ?? ''),
  });
  const headers = { 'content-type': 'application/x-www-form-urlencoded', ...ownerHeaders(file) };
  return { method: 'POST', path: `/api/v1/rules/${task}`, headers, body: Buffer.from(String(form)) };
}
