/**
 * Whether added nodes relieve the others. Recorded writes saturate 3, 6 and 12 nodes, and each load of `support/growth/loads.ts` meets
 * them at a fixed rate. Those loads also meet 3 and 6 nodes at a quarter and half of their size, so that they grow with the cluster.
 * The run fails if a sample is missing, or if the same writes keep the busiest of 12 nodes as busy as the busiest of 3.
 * bench/README.md describes the variables.
 */
import { writeFile } from 'node:fs/promises';
import type { Figure } from '../figure.ts';
import { chosen, numberIn, variable } from '../peers/variables.ts';
import { type Curve, chartOf } from './support/growth/chart.ts';
import { loads } from './support/growth/loads.ts';
import { atFixedRate, type Case, type NodeCost, type Setup } from './support/growth/measure.ts';
import { writes } from './support/growth/writes.ts';

const cases: Readonly<Record<string, Case>> = {
  writes,
  ...Object.fromEntries(Object.entries(loads).map(([name, load]) => [name, atFixedRate(load)])),
};

const clusters: Readonly<Record<string, Omit<Setup, 'workers'>>> = {
  '3 nodes': { nodes: 3, share: 1 },
  '6 nodes': { nodes: 6, share: 1 },
  '12 nodes': { nodes: 12, share: 1 },
  '3 nodes at a quarter': { nodes: 3, share: 1 / 4 },
  '6 nodes at half': { nodes: 6, share: 1 / 2 },
};

const columns: readonly (readonly [field: keyof NodeCost, name: string])[] = [
  ['cpu', 'CPU'],
  ['megabytes', 'memory'],
  ['requests', 'RPCs'],
  ['commits', 'commits'],
];

export default async function* growth(): AsyncGenerator<Figure> {
  const workers = numberIn('WORKERS', 1, 1);
  const curves: Curve[] = [];
  for (const [name, one] of chosen(cases, 'ROWS')) {
    const busiest = new Map<number, number>();
    for (const [cluster, { nodes, share }] of chosen(clusters, 'ONLY')) {
      if (share < 1 && !one.hasFixedRate) continue;
      const costs = await one.measure({ nodes, workers, share });
      yield* figuresOf(`${name}, ${cluster}`, costs, one.units);
      if (share === 1) busiest.set(nodes, Math.max(...costs.map(({ cpu }) => cpu)));
    }
    curves.push({ title: one.title, unit: one.units.cpu, busiest });
    const value = (busiest.get(12) ?? Number.NaN) / (busiest.get(3) ?? Number.NaN);
    if (Number.isNaN(value)) continue;
    const limit = one === writes && { max: 1 };
    yield { figure: `${name}: the busiest of 12 nodes`, value, unit: 'times the busiest of 3', ...limit };
  }
  const chartFile = variable('CHART');
  if (chartFile !== undefined) await writeFile(chartFile, chartOf(curves));
}

function* figuresOf(title: string, costs: readonly NodeCost[], units: Case['units']): Generator<Figure> {
  for (const [field, name] of columns) {
    const values = costs.map((cost) => cost[field]);
    yield {
      figure: `${title}: most ${name}`,
      value: Math.max(...values),
      unit: units[field],
      peer: 'all nodes',
      peerValue: values.reduce((sum, value) => sum + value),
    };
  }
}
