/**
 * Runs in a container beside the cluster, on port 8080, as its targets and its webhook receiver, and remembers what it saw.
 * `/metrics/NAME` numbers the scrapes of target NAME. After `/incident/NAME`, `/metrics/incidents` reports that incident.
 */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

export interface Observations {
  readonly scrapes: Record<string, { readonly atMs: number; readonly from: string }[]>;
  readonly pages: { readonly atMs: number; readonly incident: string; readonly status: string }[];
}

const seen: Observations = { scrapes: {}, pages: [] };
const incidents = new Set<string>();

function exposition(target: string, from: string): string {
  if (target === 'incidents') return Array.from(incidents, (name) => `incident{name="${name}"} 1\n`).join('');
  seen.scrapes[target] ??= [];
  return `scrape_number ${seen.scrapes[target].push({ atMs: Date.now(), from })}\n`;
}

createServer(async (request, response) => {
  const [, route, name = ''] = (request.url ?? '').split('/');
  if (route === 'metrics') {
    const text = exposition(name, request.socket.remoteAddress ?? '');
    response.setHeader('content-type', 'text/plain; version=0.0.4').end(text);
    return;
  }
  if (route === 'incident') incidents.add(name);
  if (route === 'hook') {
    const { status, groupLabels } = (await json(request)) as {
      status: string;
      groupLabels: { name?: string };
    };
    // The cluster's own alerts have no such label.
    if (groupLabels.name !== undefined)
      seen.pages.push({ atMs: Date.now(), incident: groupLabels.name, status });
  }
  response.end(route === 'observations' ? JSON.stringify(seen) : '');
}).listen(8080);
