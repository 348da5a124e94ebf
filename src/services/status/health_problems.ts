/** Puts the leader's records of sick nodes into words. Pure. */
import { type HealthRecord, isFailing, isOneLink } from '../../cluster/index.ts';
import type { Problem } from '../../lib/base/index.ts';
import { formatDuration } from '../../lib/model/index.ts';

const peersNamedMax = 4;

const codes = {
  wal: 'disk_slow',
  raftLog: 'disk_slow',
  worker: 'node_slow',
  flapping: 'node_slow',
  link: 'network_slow',
} as const;

export const isHealthCode = (code: string): boolean => Object.values<string>(codes).includes(code);

const exemptions = {
  disabled: 'the leader runs with --no-cluster.demotion',
  needed: 'some of its shards have too few other replicas',
  load: 'the delay came with the work of another node, which suggests a huge target or rule',
  outnumbered: 'too many nodes are slow',
  divided: 'no healthy node reaches all destinations either',
} as const;

const timeText = (ms: number): string => (ms < 1_000 ? `${ms} ms` : `${(ms / 1_000).toFixed(1)} s`);

export function healthProblem(record: HealthRecord): (Problem & { readonly member: string }) | undefined {
  const { node, symptom, state, probationMs } = record;
  if (state === 'recovered') return undefined;
  const consequence =
    state === 'demoted'
      ? `${node} is demoted, and gets its work back after ${formatDuration(probationMs)} of good health`
      : `${node} keeps its work, because ${symptom === 'egress' && state === 'outnumbered' ? 'only a minority can be demoted' : exemptions[state]}`;
  return {
    code: symptom === 'egress' ? 'node_egress_failing' : codes[symptom],
    severity: 'error',
    message: `${evidenceOf(record)}. ${consequence}`,
    member: node,
  };
}

function evidenceOf(record: HealthRecord): string {
  const { node, symptom, peers, waitMs, usualMs } = record;
  const time = `${isFailing(record) ? 'over ' : ''}${timeText(waitMs)}`;
  const usual = timeText(usualMs);
  switch (symptom) {
    case 'wal':
      return `WAL writes take ${time} on ${node}; ${usual} on the others`;
    case 'raftLog':
      return `Raft log writes take ${time} on ${node}; ${usual} on the others`;
    case 'worker':
      return `A worker of ${node} takes ${time} to respond; ${usual} on the others`;
    case 'flapping':
      return `${node} stopped responding twice within a minute, without a restart`;
    case 'egress': {
      const others = new Set(record.unreached?.flatMap(({ reachedBy }) => reachedBy));
      return `${node} cannot reach destinations that respond to ${[...others].sort().join(', ')}`;
    }
    case 'link': {
      const ends = `${node} and ${peers.length > peersNamedMax ? `${peers.length} nodes` : peers.join(', ')}`;
      if (!isFailing(record))
        return `A round trip between ${ends} takes ${time}; ${usual} between the others`;
      const hint = isOneLink(record) ? '' : `. ${node} is running, so large packets may be lost (MTU)`;
      return `Requests between ${ends} get no response; they take ${usual} between the others${hint}`;
    }
  }
}
