/** Reports what the nodes made of an edited file. */
import { pause, systemClock } from '../../../lib/base/index.ts';
import type { LocalNode } from './layout.ts';
import { clusterViewOf, getJson } from './wait.ts';

interface Reload {
  readonly reloadConfigSuccess: boolean;
  readonly lastConfigTime: string;
}

const intervalMs = 1_000;

async function failureOf(node: LocalNode): Promise<string | undefined> {
  const problem = (await clusterViewOf(node))?.problems?.find(({ code }) => code === 'reload_failed');
  return problem?.message.replace(/^.*?\(--config\.file=".*?"\): (parsing YAML file )?/, '');
}

/** Follows one node for as long as it responds, and then the next. */
export async function reportReloads(
  nodes: readonly LocalNode[],
  print: (line: string) => void,
  stop: AbortSignal,
): Promise<void> {
  let [at, before]: [number, string | undefined] = [0, undefined];
  for (; !stop.aborted; await pause(systemClock, intervalMs, stop)) {
    const node = nodes[at % nodes.length] as LocalNode;
    const url = `http://127.0.0.1:${node.httpPort}/api/v1/status/runtimeinfo`;
    const { data } = (await getJson(url).catch(() => ({}))) as { data?: Reload };
    if (data === undefined) {
      [at, before] = [at + 1, undefined];
      continue;
    }
    const outcome = data.reloadConfigSuccess ? data.lastConfigTime : await failureOf(node);
    if (outcome === undefined || outcome === before) continue;
    if (!data.reloadConfigSuccess) print(`Your edit is not applied: ${outcome}`);
    else if (before !== undefined) print('Applied the new configuration.');
    before = outcome;
  }
}
