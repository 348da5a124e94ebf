/** The connection of one scrape. Each scrape logs in anew, so `mysql_up` shows whether the server accepts clients. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import type { RowDataPacket, SslOptions } from 'mysql2';
import { withServerTrust } from '../../../lib/http/index.ts';
import type { Query } from './collector.ts';
import type { Section } from './my_cnf.ts';

// An import would also load Node's CommonJS lexer, which costs memory.
const require = createRequire(import.meta.url);
const mysql: typeof import('mysql2') = require('mysql2');
const closeTimeoutMs = 1_000;

function tlsSettings(section: Section): SslOptions | undefined {
  if (!section['ssl-ca'] && !section['ssl-cert'] && (section['tls'] ?? 'false') === 'false') return undefined;
  // The original spells the key this way.
  const verifies = section['tls'] !== 'skip-verify' && section['ssl-skip-verfication'] !== 'true';
  const ssl: SslOptions = { rejectUnauthorized: verifies, verifyIdentity: verifies };
  for (const name of ['ca', 'cert', 'key'] as const) {
    const file = section[`ssl-${name}`];
    if (file) ssl[name] = name === 'ca' ? withServerTrust(readFileSync(file, 'latin1')) : readFileSync(file);
  }
  return ssl;
}

export function openConnection(section: Section): { query: Query; close: () => void } {
  const { host = 'localhost', port, socket, user = '', password = '' } = section;
  const ssl = tlsSettings(section);
  const stream = socket ? connect(socket) : connect({ host, port: Number(port), noDelay: true });
  // mysql2 gives TLS no name for an IP address, and Node.js would then verify the certificate against "localhost".
  Object.assign(stream, { _host: host });
  const connection = mysql.createConnection({
    stream,
    host,
    user,
    password,
    ...(ssl && { ssl }),
    flags: ['-LOCAL_FILES'],
    rowsAsArray: true,
    dateStrings: true,
  });
  // Pending queries receive the error too.
  connection.on('error', () => stream.destroy());
  return {
    query: (sql) =>
      new Promise((resolve, reject) => {
        connection.query<RowDataPacket[]>(sql, (error, rows, fields) => {
          if (error) return reject(error);
          if (!Array.isArray(rows)) return resolve([]);
          const names = fields.map(({ name }) => name.toLowerCase());
          resolve(
            rows.map((values) => {
              const row: Record<string, string> = {};
              for (const [column, name] of names.entries()) row[name] = String(values[column] ?? '');
              return row;
            }),
          );
        });
      }),
    close() {
      // Quitting properly keeps the server's Aborted_clients from growing.
      connection.end(() => {});
      const timer = setTimeout(() => stream.destroy(), closeTimeoutMs).unref();
      stream.once('close', () => clearTimeout(timer));
    },
  };
}
