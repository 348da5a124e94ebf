/** The exporters of `targets.ts` as a process, and the configuration by which a server scrapes them. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

export interface ServedTargets {
  readonly child: ChildProcess;
  readonly port: number;
}

/** Resolves when they answer. */
export async function startTargets(targetCount: number, seriesPerTarget: number): Promise<ServedTargets> {
  const program = join(import.meta.dirname, 'targets.ts');
  const child = spawn(process.execPath, [program, String(targetCount), String(seriesPerTarget)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const failed = once(child, 'exit').then(() => Promise.reject(new Error('the targets did not start')));
  failed.catch(() => undefined);
  const line = once(createInterface({ input: child.stdout }), 'line') as Promise<[string]>;
  const [port] = await Promise.race([line, failed]);
  return { child, port: Number(port) };
}

export const hostOfTarget = (k: number): string => `127.0.${1 + Math.floor(k / 250)}.${(k % 250) + 1}`;

export function configurationFor(targetCount: number, port: number, interval = '1s'): string {
  const addresses = Array.from({ length: targetCount }, (_, k) => `'${hostOfTarget(k)}:${port}'`);
  return [
    `global: { scrape_interval: ${interval}, scrape_timeout: ${interval}, external_labels: { cluster: prod-eu-1 } }`,
    'scrape_configs:',
    '  - job_name: api',
    `    static_configs: [{ targets: [${addresses.join(', ')}] }]`,
    '',
  ].join('\n');
}

/** How many scrapes there were so far. */
export async function servedScrapes({ port }: Pick<ServedTargets, 'port'>): Promise<number> {
  return Number(await (await fetch(`http://127.0.0.1:${port}/served`)).text());
}
