export { AlertSender } from './alert_sender.ts';
export { AlertmanagerEndpoints } from './alertmanager_endpoints.ts';
export type { AlertmanagerEndpointConfig } from './endpoint_config.ts';
export { UnsentAlerts } from './unsent_alerts.ts';
