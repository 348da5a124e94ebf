export { HealthMonitor } from './health_monitor.ts';
export { type ResourceUse, systemUse } from './resource_use.ts';
export { serveWorkerHealth } from './worker_health.ts';
