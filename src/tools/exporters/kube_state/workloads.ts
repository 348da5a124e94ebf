/** The families of the objects that manage pods. */
import {
  allConditions,
  type Condition,
  conditionOfType,
  type Family,
  generation,
  info,
  owner,
  type Resource,
  type StateObject,
  statusCount,
  unixSeconds,
} from './family.ts';

type Workload = StateObject<
  { replicas?: number; paused?: boolean; minReplicas?: number; maxReplicas?: number },
  { currentRevision?: string; updateRevision?: string; startTime?: string; completionTime?: string }
>;

const desiredReplicas: Family<Workload> = ['The desired number of pods.', ({ spec }) => spec.replicas];
const generations = {
  metadata_generation: generation,
  status_observed_generation: statusCount('observedGeneration'),
};
const replicaCounts = {
  status_replicas: statusCount('replicas'),
  status_replicas_ready: statusCount('readyReplicas'),
  status_replicas_available: statusCount('availableReplicas'),
  status_replicas_updated: statusCount('updatedReplicas'),
};

const deploymentReasons = new Set([
  '',
  'MinimumReplicasAvailable',
  'MinimumReplicasUnavailable',
  'NewReplicaSetAvailable',
  'ReplicaSetUpdated',
  'ReplicaSetCreateError',
  'NewReplicaSetCreated',
  'FoundNewReplicaSet',
  'ProgressDeadlineExceeded',
  'DeploymentPaused',
  'DeploymentResumed',
]);
const deploymentReason = ({ reason = '' }: Condition) => ({
  reason: deploymentReasons.has(reason) ? reason : 'unknown',
});

export const workloads: Readonly<Record<string, Resource<Workload>>> = {
  deployments: {
    apiVersion: 'apps/v1',
    kind: 'deployment',
    families: {
      ...generations,
      ...replicaCounts,
      spec_replicas: desiredReplicas,
      spec_paused: ['Whether the rollout is paused.', ({ spec }) => Number(spec.paused === true)],
      status_replicas_unavailable: statusCount('unavailableReplicas'),
      status_condition: [
        'The conditions of the deployment.',
        (each) => allConditions(each, deploymentReason),
      ],
    },
  },
  replicasets: {
    apiVersion: 'apps/v1',
    kind: 'replicaset',
    families: { owner, spec_replicas: desiredReplicas, status_ready_replicas: statusCount('readyReplicas') },
  },
  statefulsets: {
    apiVersion: 'apps/v1',
    kind: 'statefulset',
    families: {
      ...generations,
      ...replicaCounts,
      replicas: desiredReplicas,
      status_replicas_current: statusCount('currentReplicas'),
      status_current_revision: [
        'The revision that is being replaced.',
        ({ status }) => info({ revision: status.currentRevision }),
      ],
      status_update_revision: [
        'The revision that is being rolled out.',
        ({ status }) => info({ revision: status.updateRevision }),
      ],
    },
  },
  daemonsets: {
    apiVersion: 'apps/v1',
    kind: 'daemonset',
    families: {
      ...generations,
      status_current_number_scheduled: statusCount('currentNumberScheduled'),
      status_desired_number_scheduled: statusCount('desiredNumberScheduled'),
      status_updated_number_scheduled: statusCount('updatedNumberScheduled'),
      status_number_available: statusCount('numberAvailable'),
      status_number_unavailable: statusCount('numberUnavailable'),
      status_number_misscheduled: statusCount('numberMisscheduled'),
      status_number_ready: statusCount('numberReady'),
    },
  },
  jobs: {
    apiVersion: 'batch/v1',
    kind: 'job',
    nameLabel: 'job_name',
    families: {
      info: ['Information about the job.', () => 1],
      owner,
      complete: ['Whether the job has completed.', (job) => conditionOfType(job, 'Complete')],
      failed: ['Whether the job has failed.', (job) => conditionOfType(job, 'Failed')],
      status_active: statusCount('active'),
      status_succeeded: statusCount('succeeded'),
      status_start_time: ['Start of the job, in Unix time.', ({ status }) => unixSeconds(status.startTime)],
      status_completion_time: [
        'End of the job, in Unix time.',
        ({ status }) => unixSeconds(status.completionTime),
      ],
    },
  },
  horizontalpodautoscalers: {
    apiVersion: 'autoscaling/v2',
    kind: 'horizontalpodautoscaler',
    families: {
      spec_min_replicas: ['The minimum number of pods.', ({ spec }) => spec.minReplicas ?? 1],
      spec_max_replicas: ['The maximum number of pods.', ({ spec }) => spec.maxReplicas],
      status_current_replicas: statusCount('currentReplicas'),
      status_desired_replicas: statusCount('desiredReplicas'),
      status_condition: ['The conditions of the autoscaler.', allConditions],
    },
  },
  poddisruptionbudgets: {
    apiVersion: 'policy/v1',
    kind: 'poddisruptionbudget',
    families: {
      status_current_healthy: statusCount('currentHealthy'),
      status_desired_healthy: statusCount('desiredHealthy'),
      status_expected_pods: statusCount('expectedPods'),
      status_pod_disruptions_allowed: statusCount('disruptionsAllowed'),
    },
  },
};
