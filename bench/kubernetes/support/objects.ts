/** The machines, workloads and pods of the simulated Kubernetes cluster. */
import { noise, randomText } from './series.ts';

export const podsPerMachine = 40;
export const coresPerMachine = 16;
export const bytesPerMachine: number = 64 * 2 ** 30;
const podsPerWorkload = 12;
const nameAlphabet = 'bcdfghjklmnpqrstvwxz2456789';
const teams = 'checkout search identity catalog billing shipping analytics messaging media platform'.split(
  ' ',
);
const stages = ['production', 'staging', 'canary'];
const components = 'api-gateway worker frontend indexer scheduler cache consumer'.split(' ');

export interface Workload {
  readonly kind: 'Deployment' | 'StatefulSet' | 'DaemonSet' | 'CronJob';
  readonly namespace: string;
  readonly name: string;
  readonly container: string;
  /** The object that owns its pods. */
  readonly ownerKind: string;
  readonly ownerName: string;
}

export interface Pod {
  readonly seed: number;
  readonly machine: number;
  readonly workload: Workload;
  readonly name: string;
  readonly uid: string;
  readonly isCrashing: boolean;
}

export const addressOf = (machine: number): string => `10.0.${machine >> 7}.${(machine & 127) + 10}`;
export const nodeNameOf = (machine: number): string =>
  `ip-${addressOf(machine).replaceAll('.', '-')}.eu-west-1.compute.internal`;

const nodeExporter: Workload = {
  kind: 'DaemonSet',
  namespace: 'monitoring',
  name: 'node-exporter',
  container: 'node-exporter',
  ownerKind: 'DaemonSet',
  ownerName: 'node-exporter',
};

/** The first is the node exporter. */
export function workloadsOf(machines: number): Workload[] {
  const length = Math.ceil((machines * podsPerMachine) / podsPerWorkload);
  const others = Array.from({ length }, (_, i): Workload => {
    const team = teams[i % teams.length] as string;
    const container = components[i % components.length] as string;
    const name = `${team}-${container}-${i}`;
    const common = { namespace: `${team}-${stages[i % stages.length]}`, name, container };
    if (i % 11 === 1) return { ...common, kind: 'StatefulSet', ownerKind: 'StatefulSet', ownerName: name };
    if (i % 31 === 2) return { ...common, kind: 'CronJob', ownerKind: 'Job', ownerName: `${name}-29114520` };
    const ownerName = `${name}-${randomText(i, 10, nameAlphabet)}`;
    return { ...common, kind: 'Deployment', ownerKind: 'ReplicaSet', ownerName };
  });
  return [nodeExporter, ...others];
}

/** A slot holds one pod after another. The first slot of each machine holds its node exporter. */
export function podOf(workloads: readonly Workload[], slot: number, generation: number): Pod {
  const seed = Math.floor(noise(slot + 1, generation) * 2 ** 32);
  const workload = workloads[
    slot % podsPerMachine === 0 ? 0 : 1 + (slot % (workloads.length - 1))
  ] as Workload;
  return {
    seed,
    machine: Math.floor(slot / podsPerMachine),
    workload,
    name: `${workload.ownerName}-${randomText(seed, 6, nameAlphabet)}`,
    uid: randomText(seed + 1, 32).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
    isCrashing: slot % 400 === 7,
  };
}
