/** The faults of one real node. Each returns the function that heals it. */
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestNode } from '../../../../test/harness/node.ts';
import type { Outside } from './outside.ts';

type Fault = (node: TestNode, others: readonly TestNode[], outside: Outside) => () => unknown;

/** Returns the path of the library to preload. */
export function buildSlowDisk(directory: string): string {
  const library = join(directory, 'slow_disk.so');
  execFileSync('cc', ['-O2', '-shared', '-fPIC', '-o', library, join(import.meta.dirname, 'slow_disk.c')]);
  return library;
}

const slowDisk =
  (writeMs: number, syncMs: number): Fault =>
  ({ spec }) => {
    const file = spec.environment?.['SLOW_DISK'] ?? '';
    writeFileSync(file, `${writeMs} ${syncMs}`);
    return () => rmSync(file);
  };

/** The receivers drop the packets, so that the senders' kernels do not notice. */
function drop(node: TestNode, peers: readonly TestNode[], match: readonly string[] = []): () => void {
  const rule = (action: string, { spec }: TestNode, from: TestNode): void => {
    const [nsenter = '', ...namespace] = spec.within ?? [];
    const [source = ''] = from.clusterAddress.split(':');
    execFileSync(nsenter, [...namespace, 'iptables', action, 'INPUT', '-s', source, ...match, '-j', 'DROP']);
  };
  const change = (action: string): void => {
    for (const peer of peers) {
      rule(action, node, peer);
      rule(action, peer, node);
    }
  };
  change('-A');
  return () => change('-D');
}

function dropOutgoing({ spec }: TestNode, port: number): () => void {
  const [nsenter = '', ...namespace] = spec.within ?? [];
  const rule = ['OUTPUT', '-p', 'tcp', '--dport', String(port), '-j', 'DROP'];
  execFileSync(nsenter, [...namespace, 'iptables', '-A', ...rule]);
  return () => execFileSync(nsenter, [...namespace, 'iptables', '-D', ...rule]);
}

export const faults: Readonly<Record<string, Fault>> = {
  killed: (node) => {
    void node.kill();
    return () => node.start();
  },
  slow_disk: slowDisk(200, 1_000),
  hung_disk: slowDisk(1e9, 1e9),
  stalls: (node) => {
    let running: NodeJS.Timeout | undefined;
    const period = setInterval(() => {
      node.resume();
      running = setTimeout(() => node.pause(), 50);
    }, 800);
    return () => {
      clearInterval(period);
      clearTimeout(running);
      node.resume();
    };
  },
  mtu: (node, others) => drop(node, others, ['-m', 'length', '--length', '1401:']),
  loss: (node, others) => drop(node, others, ['-m', 'statistic', '--mode', 'random', '--probability', '0.3']),
  cut_link: (node, others) => drop(node, others.slice(0, 1)),
  no_targets: (node, _, outside) => dropOutgoing(node, outside.portOf('targets')),
  no_pager: (node, _, outside) => dropOutgoing(node, outside.portOf('pager')),
};
