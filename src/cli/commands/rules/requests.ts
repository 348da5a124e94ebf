/** The requests of the `torchring rules` commands. */
import type { NodeRequest } from '../../client/api_client.ts';

export interface RuleFile {
  readonly path: string;
  readonly text: string;
  readonly tenant?: string | undefined;
  readonly namespace?: string | undefined;
}

export interface ReplayedFile extends RuleFile {
  /** Milliseconds, as is `until`. */
  readonly since: number;
  readonly until: number;
}

export const tenantHeader = (tenant: string | undefined): Record<string, string> =>
  tenant === undefined ? {} : { 'x-scope-orgid': tenant };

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
  const headers = { 'content-type': 'application/x-www-form-urlencoded', ...tenantHeader(file.tenant) };
  return { method: 'POST', path: `/api/v1/rules/${task}`, headers, body: Buffer.from(String(form)) };
}
