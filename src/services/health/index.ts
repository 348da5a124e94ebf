export { HealthMonitor } from './health_monitor.ts';
export { type ResourceUse, systemUse } from './resource_use.ts';
export { SecondOpinions, suspectsOf, type WorkByKind } from './second_opinions.ts';
export { Trials, trialCall } from './trials.ts';
export { serveWorkerHealth, workerCpuCall, workerTrialCall } from './worker_health.ts';
