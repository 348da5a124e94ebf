export { type CatalogEntry, catalogOrder, DashboardCatalog } from './dashboard_catalog.ts';
export { type HttpListener, hostAndPort, listen, routePrefix } from './http_server.ts';
export { registerUi } from './ui_routes.ts';
export { loadWebConfig } from './web_config.ts';
export { alternativeNames, checkAccess, credentialsOf, WebSettings, webServer } from './web_server.ts';
