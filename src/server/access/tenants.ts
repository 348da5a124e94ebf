/** Tenant names and headers, as Mimir and Thanos define them. */
import type { IncomingHttpHeaders } from 'node:http';
import { tenantProblem } from '../../lib/model/index.ts';
import { Denial } from './denial.ts';

/** The tenants that a request names, sorted. Throws Denial. */
export function namedTenants(headers: IncomingHttpHeaders): string[] {
  const given = new Set(
    [headers['x-scope-orgid'], headers['thanos-tenant']].filter((one) => one !== undefined),
  );
  if (given.size > 1) throw new Denial(400, 'the X-Scope-OrgID and THANOS-TENANT headers differ');
  const names = [...given].flatMap((text) => String(text).split('|'));
  const problem = names.map(tenantProblem).find((one) => one !== undefined);
  if (problem !== undefined)
    throw new Denial(400, `invalid X-Scope-OrgID or THANOS-TENANT header: ${problem}`);
  return [...new Set(names)].sort();
}

export const hasTenantHeader = (headers: IncomingHttpHeaders): boolean =>
  (headers['x-scope-orgid'] ?? headers['thanos-tenant']) !== undefined;
