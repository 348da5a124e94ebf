/**
 * Whether added nodes relieve the others. Each load of `support/growth/loads.ts` meets 3, 6 and 12 nodes with one worker, and three
 * with four workers. It also meets 3 and 6 nodes at a quarter and half of its size, so that it grows with the cluster.
 * The run fails if a sample is missing, or if the same writes keep the busiest of 12 nodes as busy as the busiest of 3.
 *
 * TORCHRING_BENCH_ROWS chooses the loads, and TORCHRING_BENCH_ONLY the clusters. TORCHRING_BENCH_CHART names a file for the curve.
 */
import { writeFile } from 'node:fs/promises';
import type { Figure } from '../figure.ts';
import { chosen } from '../peers/variables.ts';
import { chartOf } from './support/growth/chart.ts';
import { loads } from './support/growth/loads.ts';
import { measure, type NodeCost, type Setup } from './support/growth/measure.ts';

const setups: Readonly<Record<string, Setup>> = {
  '3 nodes': { nodes: 3, workers: 1, share: 1 },
  '6 nodes': { nodes: 6, workers: 1, share: 1 },
  '12 nodes': { nodes: 12, workers: 1, share: 1 },
  '3 nodes at a quarter': { nodes: 3, workers: 1, share: 1 / 4 },
  '6 nodes at half': { nodes: 6, workers: 1, share: 1 / 2 },
  '3 nodes of 4 workers': { nodes: 3, workers: 4, share: 1 },
};

const columns: readonly (readonly [field: keyof NodeCost, name: string, unit: string])[] = [
  ['cpuSeconds', 'CPU', 's/min'],
  ['megabytes', 'memory', 'MB'],
  ['requests', 'RPCs', '/s'],
  ['commits', 'commits', '/s'],
];

export default async function* growth(): AsyncGenerator<Figure> {
  const curves = new Map<string, Map<number, number>>();
  for (const [name, load] of chosen(loads, 'ROWS')) {
    const busiest = new Map<number, number>();
    for (const [cluster, setup] of chosen(setups, 'ONLY')) {
      const costs = await measure(load, setup);
      yield* figuresOf(`${name}, ${cluster}`, costs);
      if (setup.workers === 1 && setup.share === 1)
        busiest.set(setup.nodes, Math.max(...costs.map(({ cpuSeconds }) => cpuSeconds)));
    }
    curves.set(load.title, busiest);
    const value = (busiest.get(12) ?? Number.NaN) / (busiest.get(3) ?? Number.NaN);
    if (Number.isNaN(value)) continue;
    const limit = name === 'writes' && { max: 1 };
    yield { figure: `${name}: the busiest of 12 nodes`, value, unit: 'times the busiest of 3', ...limit };
  }
  const chartFile = process.env['TORCHRING_BENCH_CHART'];
  if (chartFile !== undefined) await writeFile(chartFile, chartOf(curves));
}

function* figuresOf(title: string, costs: readonly NodeCost[]): Generator<Figure> {
  for (const [field, name, unit] of columns) {
    const values = costs.map((cost) => cost[field]);
    const mean = values.reduce((sum, value) => sum + value) / values.length;
    yield {
      figure: `${title}: most ${name}`,
      value: Math.max(...values),
      unit,
      peer: 'mean',
      peerValue: mean,
    };
    for (const [index, value] of values.entries())
      yield { figure: `${title}: ${name} of node ${index + 1}`, value, unit };
  }
}
