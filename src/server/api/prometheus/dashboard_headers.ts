/** The headers with which Grafana, and the web UI, name the panel and the user that sent a query. Any client can claim them. */
import type { IncomingHttpHeaders } from 'node:http';
import { unescape as percentDecoded } from 'node:querystring';

const lengthMax = 200;
const headerOfField = Object.entries({
  dashboardUID: 'x-dashboard-uid',
  dashboardTitle: 'x-dashboard-title',
  panelID: 'x-panel-id',
  panelTitle: 'x-panel-title',
  grafanaUser: 'x-grafana-user',
});

/** Titles that are not ASCII arrive percent-encoded. */
export function dashboardFields(headers: IncomingHttpHeaders): Record<string, string> {
  const fields: Record<string, string> = {};
  for (const [field, header] of headerOfField) {
    const value = headers[header];
    // Copied, because a slice would keep the whole of a long header in memory.
    if (value) fields[field] = String(Buffer.from(percentDecoded(String(value)).slice(0, lengthMax)));
  }
  return fields;
}
