/** A team's secrets are stored apart from its configuration, which has a placeholder for each. */
import { createHmac } from 'node:crypto';

/** By placeholder. */
export type Secrets = Readonly<Record<string, string>>;

/** Shorter parts of a URL are ordinary words. */
const partLengthMin = 8;

export const isPlaceholder = (text: string): boolean => /^<secret(:\w*)?>$/.test(text);

/**
 * It names the secret and not its position, so that receivers can be renamed, reordered and deleted. The salt is never
 * returned, so a guess cannot be checked offline.
 */
export function placeholderOf(salt: string, field: string, secret: string): string {
  const hmac = createHmac('sha256', salt).update(`${field.replace(/\[\d+\]/g, '')}\n${secret}`);
  return `<secret:${hmac.digest('hex').slice(0, 12)}>`;
}

export const withSecrets = (config: object, secrets: Secrets): object =>
  JSON.parse(JSON.stringify(config), (_, value) =>
    typeof value === 'string' && isPlaceholder(value) ? secrets[value] : value,
  );

/** amtool, mimirtool and Grafana accept only a URL in place of one. The domain is reserved, so it never resolves. */
export const withUrlPlaceholders = (config: object, secrets: Secrets): object =>
  JSON.parse(JSON.stringify(config), (field, value) =>
    field.endsWith('url') && typeof value === 'string' && Object.hasOwn(secrets, value)
      ? value.replace(/^<secret:(\w+)>$/, 'https://secret.invalid/$1')
      : value,
  );

/** Undoes `withUrlPlaceholders`, also after a parser has appended a slash. */
export const storedPlaceholder = (text: string): string =>
  text.replace(/^https:\/\/secret\.invalid\/(\w+)\/?$/, '<secret:$1>');

function partsOf(secret: string): string[] {
  const url = URL.parse(secret);
  if (url === null) return [secret];
  const words = `${url.pathname}${url.search}`
    .split(/[/?&=]/)
    .filter(({ length }) => length >= partLengthMin);
  return [secret, ...[url.pathname, url.search, url.password, ...words].filter(({ length }) => length > 1)];
}

export function withoutSecrets(text: string, secrets: readonly string[]): string {
  const parts = secrets.flatMap(partsOf).sort((a, b) => b.length - a.length);
  let pieces = text.split(/(?<=Basic )[\w+/=]{8,}/);
  for (const part of parts) pieces = pieces.flatMap((piece) => piece.split(part));
  return pieces.join('<secret>');
}
