/** Tokens are 256 random bits, so an unsalted hash is enough to store them. */
import { hash, randomBytes } from 'node:crypto';

export const newToken = (): string => `torchring_${randomBytes(32).toString('base64url')}`;

export const sha256 = (text: string): string => hash('sha256', text);
