export { handleDashboardCall, jsonBytesMax, packCall } from './calls.ts';
export {
  dashboardKind,
  jsonOf,
  type OwnerView,
  type SavedDashboard,
  StoredDashboards,
} from './stored_dashboards.ts';
