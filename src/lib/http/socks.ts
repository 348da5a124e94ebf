/** Imported with `import()`, when a SOCKS proxy is configured. */
export { SocksClient } from 'socks';
