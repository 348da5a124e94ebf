/** A worker's part in each round of measurements: its WAL writes, its streams, its CPU time and its failures outside. */
import type { Clock } from '../../lib/base/index.ts';
import {
  type CallHandlers,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import type {
  ClusterView,
  HostedShards,
  PeerChannel,
  WorkerConnections,
} from '../../storage/shards/index.ts';
import { LinkProbes, type Path, probeDeadlineMs, sampleDisk } from './probes.ts';
import type { ResourceUse } from './resource_use.ts';
import { type Suspect, suspectsOf, type WorkByKind } from './second_opinions.ts';
import { type Trial, trialCall } from './trials.ts';

export interface Round {
  /** Whether to probe a link although nothing waits on it. */
  readonly takesTurn: boolean;
  /** The node is known to be sick. */
  readonly isWatched: boolean;
  readonly isShortOfCpu: boolean;
}

export interface WorkerReading {
  readonly cpuMs: number;
  readonly cpuWaitMs: number;
  /** One for each store that has written. */
  readonly walMs: readonly number[];
  readonly links: readonly (readonly [node: string, waitMs: number])[];
  readonly suspects: readonly Suspect[];
}

export const measureCall: LocalCall<Round, WorkerReading> = localCall('measureHealth', {
  deadlineMs: 60_000,
});

/** The CPU time of each worker so far, in milliseconds. */
export const workerCpuCall: WorkerCall<void, number> = workerCall('workerCpu');

export const workerTrialCall: LocalCall<Trial, boolean> = localCall('tryDestinationHere', {
  deadlineMs: trialCall.deadlineMs,
});

interface Deps {
  readonly outside: WorkByKind;
  readonly calls: CallHandlers;
  readonly view: ClusterView;
  readonly hosted: HostedShards;
  readonly connections: WorkerConnections;
  readonly peers: PeerChannel;
  readonly clock: Clock;
}

export function serveWorkerHealth(use: ResourceUse, deps: Deps): void {
  const { calls, view, hosted, connections, peers, clock } = deps;
  const links = new LinkProbes(clock);
  const pathsTo = (node: string): Path[] => {
    const ports = node === view.self ? [] : (view.listenersOf(node)?.ports ?? []);
    return [...new Set(ports)].map((port, worker) => ({
      node,
      key: `${node} ${port}`,
      // One stream to each node stays open for probes. The others are probed when work waits in them.
      isInTurn: worker === 0,
      traffic: connections.trafficTo(node, port),
      probe: () => peers.echo(node, ports.indexOf(port), probeDeadlineMs),
    }));
  };
  calls.handle(measureCall, ({ takesTurn, isWatched, isShortOfCpu }) => ({
    cpuMs: use.cpuMs(),
    cpuWaitMs: use.cpuWaitMs(),
    walMs: hosted.damage.stores.flatMap(({ directory }) => sampleDisk(directory.writes, isWatched) ?? []),
    links: links.round(view.live.flatMap(pathsTo), takesTurn, isShortOfCpu),
    suspects: suspectsOf(deps.outside),
  }));
  calls.handle(workerCpuCall, () => [use.cpuMs()]);
  calls.handle(
    workerTrialCall,
    ({ kind, name }, { signal }) => deps.outside[kind]?.reaches(name, signal) ?? false,
  );
}
