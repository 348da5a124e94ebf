export { type AccessControl, controlAccess } from './access_control.ts';
export { type Access, loadAccess } from './access_file.ts';
export { accessRoutes } from './access_routes.ts';
export { AuditLog } from './audit_log.ts';
export { Authenticator } from './authenticator.ts';
export { Denial } from './denial.ts';
export { Sessions } from './sessions.ts';
export type { SharedRecords } from './shared_records.ts';
export { newToken, sha256 } from './tokens.ts';
