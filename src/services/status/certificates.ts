/** Reports when the certificates that this node presents expire. Open connections outlive them, so nothing else shows it in time. */
import { X509Certificate } from 'node:crypto';
import { type Clock, Gauge, type Problem, Problems, type Registry, repeat } from '../../lib/base/index.ts';

export interface CertificateSource {
  readonly use: 'cluster' | 'web' | 'client';
  /** The file, or the place in the configuration. */
  readonly source: string;
  /** PEM texts: the chain, and the authorities that peers check it with. After a rejection, the previous ones count. */
  readonly read: () => Promise<{ readonly cert: string | Buffer; readonly ca?: string | Buffer }>;
}

interface Expiry extends Omit<CertificateSource, 'read'> {
  readonly subject: string;
  readonly warnsFromMs: number;
  readonly endMs: number;
}

const checkMs = 30_000;
const warningMsMax = 30 * 86_400_000;
/** Automatic renewal usually comes with a third of the lifetime left. */
const warningShare = 1 / 5;

const endOf = ({ validToDate }: X509Certificate): number => validToDate.getTime();

const certificatesIn = (pem: string | Buffer): X509Certificate[] =>
  Array.from(
    String(pem).matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g),
    ([text]) => new X509Certificate(text),
  );

async function expiriesOf({ use, source, read }: CertificateSource): Promise<Expiry[]> {
  const { cert, ca = '' } = await read();
  const [chain, authorities] = [certificatesIn(cert), certificatesIn(ca).sort((a, b) => endOf(b) - endOf(a))];
  // A bundle may keep former authorities, so only the issuers count, each in its latest edition.
  for (const one of chain) {
    const issuer = authorities.find((authority) => one.checkIssued(authority));
    if (issuer !== undefined && !chain.some(({ raw }) => raw.equals(issuer.raw))) chain.push(issuer);
  }
  return chain.map((one) => {
    const endMs = endOf(one);
    const warningMs = Math.min(warningMsMax, (endMs - one.validFromDate.getTime()) * warningShare);
    const subject = (one.subject || one.subjectAltName || '').replaceAll('\n', ', ');
    return { use, source, subject, warnsFromMs: endMs - warningMs, endMs };
  });
}

function problemsOf({ use, source, subject, warnsFromMs, endMs }: Expiry, nowMs: number): Problem[] {
  if (nowMs < warnsFromMs) return [];
  const [what, time] = [
    `The ${use} certificate of ${source}`,
    `${new Date(endMs).toISOString()} (${subject})`,
  ];
  if (nowMs <= endMs)
    return [{ code: 'certificate_expiring', severity: 'warning', message: `${what} expires at ${time}` }];
  return [
    {
      code: 'certificate_expired',
      severity: 'error',
      message: `${what} expired at ${time}, so new connections fail`,
    },
  ];
}

export class CertificateWatch {
  readonly stop: () => void;
  readonly #sources: () => readonly CertificateSource[];
  #expiries = new Map<string, readonly Expiry[]>();

  constructor(
    sources: () => readonly CertificateSource[],
    { clock, registry }: { readonly clock: Clock; readonly registry: Registry },
  ) {
    this.#sources = sources;
    const gauge: Gauge<'use' | 'source'> = new Gauge({
      name: 'torchring_certificate_expiry_timestamp_seconds',
      help: 'When a certificate that this node presents, or one in its chain, expires.',
      labelNames: ['use', 'source'],
      registers: [registry],
      collect: () => {
        gauge.reset();
        for (const { use, source, endMs } of this.#all.sort((a, b) => b.endMs - a.endMs))
          gauge.set({ use, source }, endMs / 1000);
      },
    });
    Problems.of(registry).watch(() => this.#all.flatMap((one) => problemsOf(one, clock.nowMs())));
    const timer = repeat(clock, checkMs, () => this.check());
    this.stop = () => timer.cancel();
  }

  get #all(): Expiry[] {
    return [...this.#expiries.values()].flat();
  }

  /** Never rejects: the user of an unreadable certificate reports that. */
  async check(): Promise<void> {
    const found = new Map<string, readonly Expiry[]>();
    for (const one of this.#sources()) {
      const key = `${one.use} ${one.source}`;
      found.set(key, await expiriesOf(one).catch(() => this.#expiries.get(key) ?? []));
    }
    this.#expiries = found;
  }
}
