/** The operating system's certificate authorities. Node.js trusts only its own list unless it is told otherwise. */
import { readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { pemCertificate } from './certificates.ts';

/** Where distributions keep their bundle. The first one that exists is used. */
const bundleFiles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const certificateDirectories = ['/etc/ssl/certs', '/etc/pki/tls/certs'];

let isLoaded = false;

/** Makes every TLS client of this thread trust them, libraries included. Reads the files once, as Go does. */
export function trustSystemRoots(): void {
  if (isLoaded) return;
  isLoaded = true;
  const tls = process.getBuiltinModule('node:tls');
  const { X509Certificate } = process.getBuiltinModule('node:crypto');
  const keychain = process.platform === 'linux' ? [] : tls.getCACertificates('system');
  const bundled = byContent(tls.getCACertificates('default'));
  const added = [...byContent([...keychain, ...certificatesInFiles()])]
    .filter(
      ([content, pem]) => !bundled.has(content) && attempt(() => new X509Certificate(pem)) !== undefined,
    )
    .map(([, pem]) => pem);
  if (added.length > 0) tls.setDefaultCACertificates([...bundled.values(), ...added]);
}

const byContent = (pems: readonly string[]): Map<string, string> =>
  new Map(pems.map((pem) => [pem.replace(/\s/g, ''), pem]));

function certificatesInFiles(): string[] {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories } = process.env;
  const read = (path: string): string[] =>
    attempt(() => readFileSync(path, 'latin1'))?.match(pemCertificate) ?? [];
  const bundle = (file ? [file] : bundleFiles).map(read).find((found) => found.length > 0) ?? [];
  const single = (directories ? directories.split(delimiter) : certificateDirectories).flatMap(
    (directory) =>
      attempt(() => readdirSync(directory))?.flatMap((name) => read(join(directory, name))) ?? [],
  );
  return [...bundle, ...single];
}

/** Most of the locations do not exist on a given system, and one damaged certificate must not hide the others. */
function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
